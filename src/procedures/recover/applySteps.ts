import type { Product } from '../../compile/product.ts'
import { listStoppedReplicasDroppedByDtr, findGivenUpHostsAtRest } from '../../diagnosis/givenUpAtRest.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import { selectApplyFindingsRelevantTo } from '../../findings/finding.ts'
import type { BlockedCommand } from '../../findings/doc.ts'
import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { lookUpAnswer, type Facts, isFact } from '../../plan/fact.ts'
import { parseFactKey } from '../../plan/factChanges.ts'
import type { KindName } from '../../plan/names.gen.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { swarmNodesQuery } from '../../products/docker/swarmFacts.ts'
import { productsForConverge } from '../catalog/forConverge.ts'
import { products } from '../catalog/products.ts'
import type { ProductRecovery } from './defineRecipe.ts'
import { getEffects } from '../../products/stepEffects.ts'

/** Marks lost hosts as down in the swarm's node lists, because Docker still reports a dead node as ready for about 15 seconds. */
function markLostNodesDown(facts: Facts, lostHosts: readonly HostName[]): Facts {
  if (lostHosts.length === 0) return facts
  return new Map(
    [...facts].map(([key, value]) => {
      const { question: factName, host } = parseFactKey(key)
      const nodes = isFact(factName, 'docker.nodes') && lookUpAnswer(swarmNodesQuery(host), facts)
      if (!nodes) return [key, value]
      return [key, nodes.map(node => (lostHosts.includes(node.hostname) ? { ...node, state: 'down' } : node))]
    }),
  )
}

/**
 * Returns a copy of the playbook without the replicas that DTR has removed and whose Docker Engine is stopped.
 * `runbook recover site-rejoin` brings those replicas back.
 */
function withoutDroppedReplicas(topology: Topology, facts: Facts): Topology {
  const { dtr } = topology
  const dropped = listStoppedReplicasDroppedByDtr(topology, facts).map(({ id }) => id)
  if (!dtr || dropped.length === 0) return topology
  return { ...topology, dtr: { ...dtr, replicas: dtr.replicas.filter(({ id }) => !dropped.includes(id)) } }
}

/** Reuses the steps of `runbook apply`. */
export const reuseApplySteps = reuseSteps.bind(undefined, products)
/** Like `reuseApplySteps`, but without the steps that would change a healthy cluster member. */
export const reuseConvergeSteps = reuseSteps.bind(undefined, productsForConverge)

/**
 * Builds a recovery from the steps that the given plugins normally plan, keeping only the listed step kinds.
 * Skips lost hosts, and hosts that an earlier recovery has removed from the cluster.
 */
function reuseSteps(
  source: readonly Product[],
  kinds: { readonly [product: string]: readonly KindName[] },
  lostHosts: readonly HostName[],
  adjustTopology: (topology: Topology, facts: Facts) => Topology = topology => topology,
): readonly ProductRecovery[] {
  const withoutLost = (topology: Topology): Topology => withoutLostHosts(topology, lostHosts)
  const effectiveTopology = (topology: Topology, facts: Facts): Topology =>
    adjustTopology(withoutDroppedReplicas(withoutLost(topology), facts), facts)
  return source.flatMap((product): ProductRecovery | [] => {
    const allowedKinds = kinds[product.name]
    if (!allowedKinds) return []
    const work: BlockedCommand[] = ['recover']
    if (allowedKinds.length > 0) work.push('rebuild')
    if (allowedKinds.some(kind => getEffects({ kind }).joins === 'manager')) work.push('joinManager')
    const isWanted = (topology: Topology): boolean => product.wanted(withoutLost(topology))
    // Use the plugin's 'present' planner if it has one.
    // The normal planner could upgrade Docker or leave a replica drained, and a recovery must do neither.
    const planner = product.planners['present'] ?? product.planners.converge
    return {
      productName: product.name,
      listQueries: topology => (isWanted(topology) ? product.listPlanningQueries(withoutLost(topology)) : []),
      planner: context => {
        const topology = effectiveTopology(context.topology, context.facts)
        const facts = markLostNodesDown(context.facts, lostHosts)
        const givenUp = findGivenUpHostsAtRest(context.topology, facts)
        return filterStepsKeepingDependencies(
          product.wanted(topology) ? planner({ ...context, topology, facts }) : [],
          ({ kind, host }) => allowedKinds.includes(kind) && !givenUp.includes(host),
        )
      },
      quorums: (topology, facts) =>
        isWanted(topology) ? product.quorums(effectiveTopology(topology, facts), facts) : [],
      findings: (topology, facts) => {
        if (!isWanted(topology)) return []
        const currentFacts = markLostNodesDown(facts, lostHosts)
        return selectApplyFindingsRelevantTo(
          work,
          product.findings(effectiveTopology(topology, facts), currentFacts),
        )
      },
    }
  })
}

/** Step kinds that prepare a freshly installed host for joining the cluster. */
export const hostSetupKinds = {
  os: [],
  docker: ['docker.install', 'docker.start'],
  images: ['images.pull', 'images.load'],
} as const
export const replicaJoinAndRemovalKinds = [
  'dtr.clear',
  'dtr.start',
  'dtr.login',
  'dtr.remove',
  'dtr.destroy',
  'dtr.join',
  'dtr.putBack',
  'dtr.whole',
] as const
