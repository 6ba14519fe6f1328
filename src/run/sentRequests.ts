/**
 * Finds out from a run's state whether it has sent an HTTP request that is unsafe to repeat, such as a POST. Has no side effects.
 */
import { isSentOnce } from '../plan/httpRequest.ts'
import type { Step } from '../plan/step.ts'
import type { Run } from './fold.ts'

export const sendsOnce = ({ run }: Step): boolean => run.some(isSentOnce)

export function hasFinishedRequest(step: Step, { steps }: Run): boolean {
  const { state, how } = steps.get(step.id) ?? {}
  return sendsOnce(step) && state === 'done' && how !== 'already'
}

/**
 * True if the step's HTTP request timed out or failed after it was sent. Unlike a command, a request leaves no result on a host
 * that a resumed run could fetch.
 */
export function hasFailedRequest(step: Step, { steps }: Run): boolean {
  const { failure } = steps.get(step.id) ?? {}
  const hasEnded = failure?.why === 'timeout' || (failure?.why === 'in-doubt' && failure.hasEnded === true)
  return sendsOnce(step) && hasEnded
}

/** True if the step has sent its HTTP request, including in an earlier attempt that the operator has chosen not to repeat. */
export const hasSentRequest = (step: Step, run: Run): boolean =>
  hasFinishedRequest(step, run) ||
  hasFailedRequest(step, run) ||
  (sendsOnce(step) && run.steps.get(step.id)?.kept === true)
