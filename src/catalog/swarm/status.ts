import { answerTo, type Facts, type Question } from '../../plan/fact.ts'
import type { HostName, Json } from '../../plan/step.ts'
import type { NodeSpec, Topology } from '../../playbook/topology.ts'
import { seenAs } from '../docker/nodeState.ts'
import { haltedAs, swarmSays } from '../docker/preflight.ts'
import { askNodes } from '../docker/swarmFacts.ts'
import type { StatusRow } from '../product.ts'
import { founder } from '../ucp/cluster.ts'

export function status({ swarm }: Topology, facts: Facts): readonly StatusRow[] {
  if (!swarm) return []
  const primary = founder(swarm, facts)
  const rowOf = (item: string) => (host: HostName) =>
    nodeRow(item, host, primary, facts, swarm.nodes?.[host]?.availability)
  return [
    ...swarm.managers.map(rowOf('Swarm manager')).map(row => withoutLeader(row, facts)),
    ...swarm.workers.map(rowOf('Swarm worker')),
  ]
}

/** Marks a manager that sees no leader as degraded. */
function withoutLeader(row: StatusRow, facts: Facts): StatusRow {
  const { host = '' } = row
  const isLeaderless =
    swarmSays(facts, host, 'manager') === true && swarmSays(facts, host, 'quorum') === false
  return isLeaderless && haltedAs(facts, host) === undefined
    ? { ...row, state: 'degraded', detail: 'sees no leader' }
    : row
}

export const haltedText = {
  locked: 'its swarm is locked',
  error: 'its swarm is in error',
  pending: 'on its way back into the swarm',
} as const

/** Returns a host's answer, or undefined if its swarm is locked, failed or pending and the answer is unreliable. */
export function heardOf<Answer extends Json>(
  question: Question<Answer>,
  facts: Facts,
): Answer | null | undefined {
  return haltedAs(facts, question.host) ? undefined : answerTo(question, facts)
}

/** Returns the status row of a node as listed by the manager `primary`. */
export function nodeRow(
  item: string,
  host: HostName,
  primary: HostName,
  facts: Facts,
  wanted: NodeSpec['availability'] = 'active',
): StatusRow {
  const halted = haltedAs(facts, host)
  if (halted) return { item, host, state: 'degraded', detail: haltedText[halted] }
  const list = heardOf(askNodes(primary), facts)
  const matching = list?.filter(node => node.hostname === host) ?? []
  const listed = matching.find(node => seenAs(node) === 'up') ?? matching[0]
  if (list === undefined) return { item, host, state: 'unknown', detail: 'could not be told' }
  if (!listed) return { item, host, state: 'absent', detail: 'not in the swarm' }
  if (seenAs(listed) === 'unknown')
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
