import type { StatusRow } from '../../compile/product.ts'
import { diagnoseHost, getHaltReason } from '../../diagnosis/hosts.ts'
import { pickPrimaryManager } from '../../diagnosis/primaryManager.ts'
import { lookUpAnswer, type Facts, type TypedQuery } from '../../plan/fact.ts'
import type { HostName, Json } from '../../plan/step.ts'
import type { NodeSpec, Topology } from '../../playbook/topology.ts'
import { classifyNodeState } from '../../products/docker/nodeState.ts'
import { swarmNodesQuery } from '../../products/docker/swarmFacts.ts'

export function buildSwarmStatusRows({ swarm }: Topology, facts: Facts): readonly StatusRow[] {
  if (!swarm) return []
  const primary = pickPrimaryManager(swarm, facts)
  const buildRow = (label: string, host: HostName) =>
    buildNodeStatusRow(label, host, primary, facts, swarm.nodes?.[host]?.availability)
  return [
    ...swarm.managers.map(host => degradeIfLeaderless(buildRow('Swarm manager', host), facts)),
    ...swarm.workers.map(host => buildRow('Swarm worker', host)),
  ]
}

function degradeIfLeaderless(row: StatusRow, facts: Facts): StatusRow {
  const { host = '' } = row
  const { is, runsAsManager, seesLeader } = diagnoseHost(facts, host)
  return runsAsManager && !seesLeader && is !== 'halted'
    ? { ...row, state: 'degraded', detail: 'sees no leader' }
    : row
}

export const swarmOutageLabels = {
  locked: 'its swarm is locked',
  error: 'its swarm is in error',
  pending: 'on its way back into the swarm',
} as const

/** Returns a host's answer to a query, or undefined while its swarm is locked, failed or pending, which makes answers unreliable. */
export function lookUpAnswerUnlessSwarmDown<Answer extends Json>(
  query: TypedQuery<Answer>,
  facts: Facts,
): Answer | null | undefined {
  return getHaltReason(facts, query.host) ? undefined : lookUpAnswer(query, facts)
}

/** @param refineReadyRow adds to the row of a node that the swarm lists as ready */
export function buildNodeStatusRow(
  item: string,
  host: HostName,
  primaryManager: HostName,
  facts: Facts,
  wantedAvailability: NodeSpec['availability'] = 'active',
  refineReadyRow = (row: StatusRow): StatusRow => row,
): StatusRow {
  const outage = getHaltReason(facts, host)
  if (outage) return { item, host, state: 'degraded', detail: swarmOutageLabels[outage] }
  const nodes = lookUpAnswerUnlessSwarmDown(swarmNodesQuery(primaryManager), facts)
  const matching = nodes?.filter(node => node.hostname === host) ?? []
  const listedNode = matching.find(node => classifyNodeState(node) === 'up') ?? matching[0]
  if (nodes === undefined) return { item, host, state: 'unknown', detail: 'could not be determined' }
  if (!listedNode) return { item, host, state: 'absent', detail: 'not in the swarm' }
  if (classifyNodeState(listedNode) === 'unknown')
    return { item, host, state: 'unknown', detail: 'the managers cannot tell yet' }
  const { state, availability } = listedNode
  if (state !== 'ready') return { item, host, state: 'degraded', detail: state }
  const detail = availability === 'active' ? 'ready' : `ready, ${availability}`
  const isAsWanted = availability === wantedAvailability
  return refineReadyRow({ item, host, state: isAsWanted ? 'ok' : 'degraded', detail })
}
