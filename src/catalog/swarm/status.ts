import { lookUpAnswer, type Facts, type Question } from '../../plan/fact.ts'
import type { HostName, Json } from '../../plan/step.ts'
import type { NodeSpec, Topology } from '../../playbook/topology.ts'
import { classifyNodeState } from '../docker/nodeState.ts'
import { getSwarmOutage, getSwarmField } from '../docker/preflight.ts'
import { askNodes } from '../docker/swarmFacts.ts'
import type { StatusRow } from '../product.ts'
import { pickPrimaryManager } from '../ucp/cluster.ts'

export function buildSwarmStatusRows({ swarm }: Topology, facts: Facts): readonly StatusRow[] {
  if (!swarm) return []
  const primary = pickPrimaryManager(swarm, facts)
  const buildRowAs = (item: string) => (host: HostName) =>
    buildNodeStatusRow(item, host, primary, facts, swarm.nodes?.[host]?.availability)
  return [
    ...swarm.managers.map(buildRowAs('Swarm manager')).map(row => degradeIfLeaderless(row, facts)),
    ...swarm.workers.map(buildRowAs('Swarm worker')),
  ]
}

/** Marks a manager that sees no leader as degraded. */
function degradeIfLeaderless(row: StatusRow, facts: Facts): StatusRow {
  const { host = '' } = row
  const isLeaderless =
    getSwarmField(facts, host, 'manager') === true && getSwarmField(facts, host, 'quorum') === false
  return isLeaderless && getSwarmOutage(facts, host) === undefined
    ? { ...row, state: 'degraded', detail: 'sees no leader' }
    : row
}

export const swarmOutageLabels = {
  locked: 'its swarm is locked',
  error: 'its swarm is in error',
  pending: 'on its way back into the swarm',
} as const

/** Returns a host's answer, or undefined if its swarm is locked, failed or pending and the answer is unreliable. */
export function lookUpUnlessSwarmDown<Answer extends Json>(
  question: Question<Answer>,
  facts: Facts,
): Answer | null | undefined {
  return getSwarmOutage(facts, question.host) ? undefined : lookUpAnswer(question, facts)
}

/** Returns the status row of a node as listed by the manager `primary`. */
export function buildNodeStatusRow(
  item: string,
  host: HostName,
  primaryManager: HostName,
  facts: Facts,
  wanted: NodeSpec['availability'] = 'active',
): StatusRow {
  const halted = getSwarmOutage(facts, host)
  if (halted) return { item, host, state: 'degraded', detail: swarmOutageLabels[halted] }
  const list = lookUpUnlessSwarmDown(askNodes(primaryManager), facts)
  const matching = list?.filter(node => node.hostname === host) ?? []
  const listed = matching.find(node => classifyNodeState(node) === 'up') ?? matching[0]
  if (list === undefined) return { item, host, state: 'unknown', detail: 'could not be told' }
  if (!listed) return { item, host, state: 'absent', detail: 'not in the swarm' }
  if (classifyNodeState(listed) === 'unknown')
    return { item, host, state: 'unknown', detail: 'the managers cannot tell yet' }
  const { state, availability } = listed
  if (state !== 'ready') return { item, host, state: 'degraded', detail: state }
  return {
    item,
    host,
    state: availability === wanted ? 'ok' : 'degraded',
    detail: availability === 'active' ? 'ready' : `ready, ${availability}`,
  }
}
