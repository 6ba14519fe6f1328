import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { SwarmNode, SwarmSection } from '../../playbook/schema.gen.ts'
import { askNodes, askSwarm, nodeLabels } from '../docker/swarmFacts.ts'
import { textOf } from '../os/text.ts'
import { askSettings, defaults } from '../swarm/facts.ts'
import { askNode } from '../ucp/facts.ts'

/** Returns the first host that is a swarm manager with a quorum. */
function managerOf(hosts: readonly HostName[], facts: Facts): HostName | undefined {
  return hosts.find(host => answerTo(askSwarm(host), facts)?.quorum === true)
}

/** Returns the queries for the settings and node labels of a swarm without UCP; none if any node runs UCP. */
export function plainQuestions(hosts: readonly HostName[], facts: Facts): readonly FactRef[] {
  const manager = managerOf(hosts, facts)
  if (manager === undefined || hosts.some(host => answerTo(askNode(host), facts))) return []
  return [askSettings(manager), askNodes(manager), ...hosts.map(name => ask(nodeLabels, manager, { name }))]
}

/** Builds the `swarm` section from the nodes and from the settings that differ from the defaults. */
export function plainSwarm(
  managers: readonly HostName[],
  workers: readonly HostName[],
  facts: Facts,
): SwarmSection {
  const manager = managerOf(managers, facts) ?? ''
  const settings = answerTo(askSettings(manager), facts)
  const nodes = [...managers, ...workers].flatMap((host): readonly (readonly [HostName, SwarmNode])[] => {
    const labels = Object.entries(answerTo(ask(nodeLabels, manager, { name: host }), facts)?.labels ?? {})
    const { availability } =
      (answerTo(askNodes(manager), facts) ?? []).find(node => node.hostname === host) ?? {}
    const found: SwarmNode = {
      ...(labels.length > 0 && {
        labels: Object.fromEntries(labels.map(([name, value]) => [name, textOf(value)])),
      }),
      ...((availability === 'drain' || availability === 'pause') && { availability }),
    }
    return Object.keys(found).length > 0 ? [[host, found]] : []
  })
  const isDefaultPool = settings?.pools.join() === defaults.pools.join()
  return {
    managers: [...managers],
    ...(workers.length > 0 && { workers: [...workers] }),
    ...(settings &&
      settings.dataPathPort !== defaults.dataPathPort && { dataPathPort: settings.dataPathPort }),
    ...(settings && !isDefaultPool && { defaultAddrPool: [...settings.pools] }),
    ...(settings &&
      settings.subnetSize !== defaults.subnetSize && { defaultAddrPoolMaskLength: settings.subnetSize }),
    ...(settings?.autolock === true && { autolock: true }),
    ...(nodes.length > 0 && { nodes: Object.fromEntries(nodes) }),
  }
}
