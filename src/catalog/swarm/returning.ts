import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { askEngine, swarmSays } from '../docker/preflight.ts'
import { node } from '../docker/swarmFacts.ts'
import { askNode } from '../ucp/facts.ts'
import { isJoin } from './plays/join.ts'
import type { ClusterSpec } from './swarmIn.ts'

const founding = ['ucp.install', 'swarm.init']
const settings = ['ucp.scheduling', 'ucp.config', 'ucp.license', 'swarm.node', 'swarm.autolock']

/**
 * Marks a join, install or settings step as possibly unnecessary (`mayFollow`). A host that is already a member, or
 * whose engine is stopped, may meet the step's goal once the engines run and quorum is back. Hosts outside the swarm,
 * or with a missing or different UCP version, always need the step.
 */
export function returning(
  step: Step,
  topology: Topology,
  spec: ClusterSpec,
  primary: HostName,
  facts: Facts,
): Step {
  if (!isJoin(step) && ![...founding, ...settings].includes(step.kind)) return step
  const { host } = step
  const ucpNode = answerTo(askNode(host), facts)
  const hasWantedUcp = ucpNode === undefined || !('version' in spec) || ucpNode?.version === spec.version
  const state = swarmSays(facts, host, 'state')
  const isEngineStopped = answerTo(askEngine(topology, host), facts)?.running === false
  const listed = answerTo(ask(node, primary, { name: host }), facts)
  const mayBelong = settings.includes(step.kind)
    ? isEngineStopped
    : listed !== null &&
      (state === 'active' ||
        // A restarted node stays pending until the swarm has a leader.
        (state === 'pending' && swarmSays(facts, host, 'nodeId')) ||
        (state === undefined && isEngineStopped))
  if (!hasWantedUcp || !mayBelong) return step
  const hosts = [...new Set([host, ...spec.managers])].sort()
  return { ...step, mayFollow: { checks: step.goal, hosts } }
}
