import { listClusterManagers } from '../compile/clusterSpec.ts'
import { factKey, type Facts } from '../plan/fact.ts'
import type { KindName } from '../plan/names.gen.ts'
import { comesFromPlaybook } from '../plan/only.ts'
import { forecastPlan } from '../plan/forecast.ts'
import type { FactRef, HostName, Plan } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { swarmQuery } from '../products/docker/swarmFacts.ts'
import { dtrReplicaQuery } from '../products/dtr/queries.ts'
import { registryMemberQuery } from '../products/registry/facts.ts'
import { ucpNodeQuery } from '../products/ucp/facts.ts'
import { isEngineStopped, reportsNoSwarm } from './hosts.ts'

interface ClusterPart {
  readonly name: string
  /** The queries that tell whether this component is installed. */
  readonly queries: readonly FactRef[]
  /** The kinds of steps that install the part. */
  readonly kinds: readonly KindName[]
}

function listParts(topology: Topology, facts: Facts): readonly ClusterPart[] {
  const { ucp, dtr, registry } = topology
  const managers = listClusterManagers(topology).filter(host => !reportsNoSwarm(facts, host))
  const members = registry?.hosts.map(host => registryMemberQuery(registry, host)) ?? []
  return [
    { name: 'the swarm', queries: managers.map(swarmQuery), kinds: ['swarm.init'] },
    { name: 'UCP', queries: ucp?.managers.map(ucpNodeQuery) ?? [], kinds: ['ucp.install'] },
    { name: 'DTR', queries: dtr?.replicas.map(dtrReplicaQuery) ?? [], kinds: ['dtr.install'] },
    { name: 'the registry', queries: members, kinds: ['registry.install', 'registry.member'] },
  ]
}

/**
 * Finds components, such as UCP, that the plan would install although they may already exist.
 * This happens when the queries about a component fail. Each component is returned with its failed queries.
 * @param skipped the hosts that were not queried, or were unreachable
 */
export function findUnseenParts(
  topology: Topology,
  { plan, facts, refs }: { readonly plan: Plan; readonly facts: Facts; readonly refs: readonly FactRef[] },
  skipped: readonly HostName[],
): readonly Omit<ClusterPart, 'kinds'>[] {
  const canAnswer = ({ host }: FactRef): boolean => !skipped.includes(host) && !isEngineStopped(facts, host)
  const unanswered = new Set(refs.filter(ref => !facts.has(factKey(ref)) && canAnswer(ref)).map(factKey))
  if (unanswered.size === 0) return []
  const isUnanswered = (query: FactRef): boolean => unanswered.has(factKey(query))
  const forecast = forecastPlan(plan, facts)
  return listParts(topology, facts).flatMap(({ name, queries, kinds }) => {
    const index = plan.steps.findIndex(({ kind }, i) => kinds.includes(kind) && forecast[i]?.will !== 'hold')
    const install = plan.steps[index]
    const earlierWork = plan.steps.slice(0, index).filter((_, i) => forecast[i]?.will === 'run')
    // An earlier user-defined step may fix the failing queries, for example by restarting Docker. Report nothing in that case.
    if (!install || queries.length === 0 || earlierWork.some(comesFromPlaybook)) return []
    const isSeen = queries.some(query => !!facts.get(factKey(query)))
    const isStuck = forecast[index]?.will === 'depend' && earlierWork.length === 0
    if (isSeen && !isStuck) return []
    const missing = (isSeen ? install.goal : queries).filter(isUnanswered)
    return missing.length === 0 ? [] : { name, queries: missing }
  })
}
