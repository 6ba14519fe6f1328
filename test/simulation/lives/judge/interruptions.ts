import type { Step } from '../../../../src/plan/step.ts'
import { stepDescriber } from '../../../../src/procedures/catalog/describeStep.ts'
import { type Request, REQUESTS } from './client.ts'

/** No plan can announce that a service answers without its rows. */
const ALL = REQUESTS.filter(request => request !== 'lookup')
const OF_STACKS = ['visit', 'query', 'download'] as const

/**
 * The requests that a step may interrupt, by its kind, if the plan has announced it. A kind that is missing here announces
 * nothing that the client would expect to notice, such as "connections to UCP".
 */
export const interruptible: { readonly [kind: string]: readonly Request[] } = {
  'backup.swarm': ALL,
  'docker.leave': ALL,
  'docker.upgrade': ALL,
  'dtr.balanceLogins': ['pull', 'push'],
  'dtr.login': ['pull', 'push'],
  'dtr.reconfigure': ['pull', 'push'],
  'dtr.repair': ['pull', 'push'],
  'dtr.upgrade': ['pull', 'push'],
  'loadBalancer.addressGone': ['pull', 'push'],
  'registry.close': ['push'],
  'registry.member': ['pull', 'push'],
  'registry.remove': ['pull', 'push'],
  'restore.leave': ALL,
  'restore.swarm': OF_STACKS,
  'stack.deploy': OF_STACKS,
  'stack.wait': OF_STACKS,
  'step.service': ALL,
  'swarm.drain': OF_STACKS,
  'swarm.joinWorker': OF_STACKS,
  'swarm.node': OF_STACKS,
  'swarm.rejoin': OF_STACKS,
  'ucp.drain': OF_STACKS,
  'ucp.joinWorker': ALL,
  'ucp.rejoin': ALL,
  'ucp.upgrade': ['pull', 'push'],
  'volume.stop': ['query', 'download'],
}

/** Lists the requests that a step may interrupt. They are none unless the plan lists the step under "interrupts". */
export function listAnnouncedRequests(step: Step): readonly Request[] {
  const isRated = step.risk === 'interrupts' || (step.inferredRisk && step.interrupts !== undefined)
  const isAnnounced = isRated || stepDescriber.interruption(step) !== undefined
  return (isAnnounced && interruptible[step.kind]) || []
}
