import { withRunningUcpVersion, withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import type { Finding } from '../../findings/finding.ts'
import { filterStepsByKind } from '../../plan/dependencies.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { parseFactKey } from '../../plan/factChanges.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { swarmNodesQuery } from '../../products/docker/swarmFacts.ts'
import { products } from '../catalog/products.ts'
import type { RecipePart } from './defineRecipe.ts'

/** Codes of the errors that a recovery ignores, such as pending upgrades, changed settings, or members missing from the playbook. */
const IGNORED_FINDING_CODES = [
  ...['RB0822', 'RB0823', 'RB0824', 'RB0830', 'RB0831', 'RB0832', 'RB0833', 'RB0841', 'RB0846', 'RB0849'],
  ...['RB0851', 'RB0855', 'RB0858', 'RB0880', 'RB0881', 'RB0882', 'RB0883', 'RB0886', 'RB0887', 'RB0889'],
  // Ignore errors about locked, failed or reconnecting swarm nodes, which must not block a registry repair.
  ...['RB0810', 'RB0811', 'RB0812'],
  // Ignore a lost swarm quorum here, because each recovery procedure checks the quorum itself.
  'RB0809',
  // Ignore stopped Docker Engines here, because each recovery procedure checks for them itself, and some must leave them stopped.
  ...['RB1101', 'RB1102'],
  // Ignore errors about settings and image storage. The error for a storage that unknown hosts also use is not ignored.
  ...['RB0826', 'RB0829', 'RB0872', 'RB0879', 'RB0898', 'RB0899'],
  // Ignore the warning that a registry host has left the playbook, since a lost host would trigger it.
  'RB1054',
]

/** Marks lost hosts as down in the swarm's node lists, because Docker still reports a dead node as ready for about 15 seconds. */
function markLostNodesDown(facts: Facts, lostHosts: readonly HostName[]): Facts {
  if (lostHosts.length === 0) return facts
  return new Map(
    [...facts].map(([key, value]) => {
      const { question: factName, host } = parseFactKey(key)
      const nodes = factName === 'docker.nodes' && lookUpAnswer(swarmNodesQuery(host), facts)
      if (!nodes) return [key, value]
      return [key, nodes.map(node => (lostHosts.includes(node.hostname) ? { ...node, state: 'down' } : node))]
    }),
  )
}

/** Reuses the steps of `runbook apply`, limited to the given step kinds and to the hosts that are not lost. */
export function reuseApplySteps(
  kinds: { readonly [product: string]: readonly string[] },
  lostHosts: readonly HostName[],
  adjustTopology: (topology: Topology, facts: Facts) => Topology = topology => topology,
): readonly RecipePart[] {
  const withoutLost = (topology: Topology): Topology => withoutLostHosts(topology, lostHosts)
  const effectiveTopology = (topology: Topology, facts: Facts): Topology =>
    adjustTopology(withRunningUcpVersion(withoutLost(topology), facts), facts)
  return products.flatMap((product): readonly RecipePart[] => {
    const allowedKinds = kinds[product.name]
    if (!allowedKinds) return []
    // RB0827 forbids the join of a manager, so it does not concern a recovery that joins none.
    const joinsManagers = allowedKinds.some(kind => kind.endsWith('.joinManager'))
    const ignoredCodes = [...IGNORED_FINDING_CODES, ...(joinsManagers ? [] : ['RB0827'])]
    const isWanted = (topology: Topology): boolean => product.wanted(topology)
    // A recovery must not upgrade Docker, so prefer the planner 'present', which starts whatever version is installed.
    const play = product.plays['present'] ?? product.plays.converge
    return [
      {
        productName: product.name,
        listQueries: topology =>
          isWanted(withoutLost(topology)) ? product.listPlanningQueries(withoutLost(topology)) : [],
        play: context => {
          const topology = effectiveTopology(context.topology, context.facts)
          const facts = markLostNodesDown(context.facts, lostHosts)
          return isWanted(topology)
            ? filterStepsByKind(play({ ...context, topology, facts }), allowedKinds)
            : []
        },
        quorums: (topology, facts) =>
          isWanted(withoutLost(topology)) ? product.quorums(effectiveTopology(topology, facts), facts) : [],
        findings: (topology, facts): readonly Finding[] =>
          isWanted(withoutLost(topology))
            ? product
                .findings(effectiveTopology(topology, facts), markLostNodesDown(facts, lostHosts))
                .filter(({ code }) => !ignoredCodes.includes(code))
            : [],
      },
    ]
  })
}

/** Step kinds that prepare a freshly installed host for joining the cluster. */
export const hostSetupKinds = {
  os: [],
  docker: ['docker.install', 'docker.start'],
  images: ['images.pull', 'images.load'],
} as const
export const dtrMembershipKinds = [
  'dtr.clear',
  'dtr.start',
  'dtr.login',
  'dtr.remove',
  'dtr.destroy',
  'dtr.join',
  'dtr.whole',
] as const
