import { answerTo, type Facts } from '../../plan/fact.ts'
import { compareVersions } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { ProductHealth } from '../product.ts'
import { sectionOf, swarmIn } from '../swarm/swarmIn.ts'
import { seenAs } from './nodeState.ts'
import { askEngine, haltedAs, leading, swarmSays, waysBack } from './preflight.ts'
import { askNodes } from './swarmFacts.ts'

type Verdict = Pick<ProductHealth, 'state' | 'verdict' | 'recipe'>

/** Returns the installed engine versions and the version that the playbook specifies. */
export function engineVersions(topology: Topology, facts: Facts): Pick<ProductHealth, 'versions' | 'wanted'> {
  const engines = topology.docker.hosts.map(host => answerTo(askEngine(topology, host), facts))
  const versions = [...new Set(engines.flatMap(engine => engine?.version ?? []))]
  return { versions: versions.sort(compareVersions), wanted: topology.docker.version }
}

/** Reports the health of the engines. With UCP, the report also covers the swarm. */
export function health(topology: Topology, facts: Facts): ProductHealth {
  const verdict = topology.swarm ? enginesVerdict(topology, facts) : swarmVerdict(topology, facts)
  return { product: 'Docker Engine', ...engineVersions(topology, facts), ...verdict }
}

function enginesVerdict(topology: Topology, facts: Facts): Verdict {
  const engines = topology.docker.hosts.map(host => answerTo(askEngine(topology, host), facts))
  return engines.includes(undefined) ? untold : engines.includes(null) ? absent : well
}

/** Assesses swarm health. Quorum counts as lost only if the responding managers see no leader. */
export function swarmVerdict(topology: Topology, facts: Facts): Verdict {
  const { managers = [], workers = [] } = swarmIn(topology) ?? {}
  if (managers.length === 0) return enginesVerdict(topology, facts)
  const section = sectionOf(topology)
  const engines = topology.docker.hosts.map(host => answerTo(askEngine(topology, host), facts))
  const asked = managers.filter(host => swarmSays(facts, host, 'state') !== undefined)
  const members = asked.filter(host => swarmSays(facts, host, 'manager') === true)
  const halted = managers.filter(host => haltedAs(facts, host))
  if (members.length === 0 && halted.length === 0) return asked.length === managers.length ? absent : untold
  const [through] = leading(members, facts)
  if (through === undefined && halted.length > 0) {
    // A locked manager cannot see the leader, so locked managers alone do not prove that quorum is lost.
    const isLost = members.length > 0 || managers.length - halted.length <= managers.length / 2
    const recipe = `nothing is to be removed or founded anew: ${waysBack(facts, managers, section).join('; ')}`
    return { ...(isLost ? { state: 'lost', verdict: ['lost majority'] } : untold), recipe }
  }
  if (through === undefined)
    return {
      state: 'lost',
      verdict: ['lost majority'],
      recipe: `the managers have no leader: bring engines of managers back; when they are gone for good, back up /var/lib/docker/swarm of ${members[0] ?? ''} and \`runbook recover ${section}-quorum-loss\`: the swarm${section === 'ucp' ? " and UCP's databases" : ''} anew from one manager, then the others`,
    }
  const nodes = answerTo(askNodes(through), facts) ?? []
  const back = waysBack(facts, [...managers, ...workers], section)
  const bad = nodes.filter(node => seenAs(node) === 'down' && haltedAs(facts, node.hostname) === undefined)
  const isTold = nodes.length > 0 && !nodes.some(node => seenAs(node) === 'unknown')
  const even = nodes.filter(node => node.role === 'manager').length % 2 === 0 && nodes.length > 0
  if (
    bad.length === 0 &&
    back.length === 0 &&
    !even &&
    !engines.some(engine => engine === null || engine?.running === false)
  )
    return isTold ? well : untold
  const named = bad.map(node => node.hostname).join(', ')
  const isDegraded = bad.length > 0 || back.length > 0 || !even
  const others =
    bad.length > 0
      ? `bring back ${named}; what is gone for good goes by absent.nodes and apply, or by \`runbook recover ${section}-manager-loss\`${section === 'ucp' ? ' or dtr-node-loss' : ''}`
      : even
        ? 'an even number of managers tolerates no more than one fewer: add or take out one'
        : 'start the engines that do not run: apply does'
  return {
    state: 'degraded',
    verdict: [...(isDegraded ? ['degraded'] : ['healthy']), ...(even ? ['even'] : [])],
    recipe: [...back, ...(back.length > 0 && bad.length === 0 ? [] : [others])].join('; '),
  }
}

const well = { state: 'healthy', verdict: ['healthy'] } as const
const absent = { state: 'absent', verdict: ['not installed'] } as const
const untold = { state: 'unknown', verdict: ['could not tell'] } as const
