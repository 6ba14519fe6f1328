import type { ClusterSpec } from '../../../compile/clusterSpec.ts'
import { diagnoseHost, getHaltReason, isActiveNode } from '../../../diagnosis/hosts.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../../plan/fact.ts'
import type { KindName } from '../../../plan/names.gen.ts'
import type { HostName, Step } from '../../../plan/step.ts'
import { getSwarmField } from '../../../products/docker/engineState.ts'
import { swarmNodeFact } from '../../../products/docker/swarmFacts.ts'
import { ucpNodeQuery } from '../../../products/ucp/facts.ts'
import { isJoinStep } from './join.ts'

const FOUNDING_STEP_KINDS: readonly KindName[] = ['ucp.install', 'swarm.init']
const SETTINGS_STEP_KINDS: readonly KindName[] = [
  'ucp.scheduling',
  'ucp.config',
  'ucp.license',
  'swarm.node',
  'swarm.autolock',
  'swarm.network',
]

/**
 * Marks a step as possibly unnecessary if its host may already be a swarm member. Such a host can rejoin by itself once
 * Docker runs and the swarm has a leader.
 */
export function withSkipIfNodeReconnectsByItself(
  step: Step,
  spec: ClusterSpec,
  primaryManager: HostName,
  facts: Facts,
): Step {
  if (!isJoinStep(step) && ![...FOUNDING_STEP_KINDS, ...SETTINGS_STEP_KINDS].includes(step.kind)) return step
  const { host } = step
  const ucpNode = lookUpAnswer(ucpNodeQuery(host), facts)
  const hasWantedUcp = ucpNode === undefined || !('version' in spec) || ucpNode?.version === spec.version
  const { is, engine } = diagnoseHost(facts, host)
  const listed = lookUpAnswer(factQuery(swarmNodeFact, primaryManager, { name: host }), facts)
  // A restarted node stays pending until the swarm has a leader.
  const isReconnecting =
    (is === 'waiting' || getHaltReason(facts, host) === 'pending') && getSwarmField(facts, host, 'nodeId')
  const mayBeMember = listed !== null && (isActiveNode(facts, host) || isReconnecting || engine === 'stopped')
  const mayBeDone = SETTINGS_STEP_KINDS.includes(step.kind) ? engine === 'stopped' : mayBeMember
  // Docker refuses to join a host that is already in the swarm.
  // For such a host, the join step just waits for the node to be ready.
  const hasJoined = isJoinStep(step) && !!listed && listed.id === getSwarmField(facts, host, 'nodeId')
  // UCP takes minutes to start on a node that an earlier run has just joined.
  const awaitsUcp = hasJoined && ucpNode === null && !!lookUpAnswer(ucpNodeQuery(primaryManager), facts)
  if (!(hasWantedUcp || awaitsUcp) || !mayBeDone) return step
  const hosts = [...new Set([host, ...spec.managers])].sort()
  const skippable = { ...step, mayFollow: { checks: step.goal, hosts } }
  if (hasJoined && listed.state !== 'ready')
    return { ...skippable, title: `Wait for ${host} to reconnect to the swarm` }
  return awaitsUcp ? { ...skippable, title: `Wait for UCP to start on ${host}` } : skippable
}
