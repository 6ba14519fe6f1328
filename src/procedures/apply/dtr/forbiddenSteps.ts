import type { MemberState } from '../../../diagnosis/dtrMembers.ts'
import {
  ALLOWED_OPERATIONS,
  type Operation,
  type Verdict,
  classifyHealthByCounts,
} from '../../../diagnosis/dtrVerdict.ts'
import { getProperty, objectOrEmpty } from '../../../os/text.ts'
import { factsAfterChecksPass } from '../../../plan/assumeChecks.ts'
import { checkHolds, isObject } from '../../../plan/check.ts'
import { type Facts, isFact } from '../../../plan/fact.ts'
import type { Step } from '../../../plan/step.ts'
import { listRemovedIds } from '../../../products/stepEffects.ts'
import type { DtrChanges } from './changes.ts'

export interface ForbiddenStep {
  readonly step: Step
  readonly operation: Operation
  readonly verdict: Verdict
}

/**
 * Returns the planned steps that are unsafe for DTR, such as joining a replica while DTR has no quorum.
 * To judge a step, we predict how healthy DTR will be when the step starts.
 */
export function findForbiddenSteps(
  steps: readonly Step[],
  changes: DtrChanges,
  facts: Facts,
): readonly ForbiddenStep[] {
  const { membership, diagnosis } = changes
  const stateById = new Map(membership.members.map(member => [member.id, member.state]))
  const count = (wanted: MemberState) => [...stateById.values()].filter(state => state === wanted).length
  const currentVerdict = (): Verdict =>
    classifyHealthByCounts(stateById.size, count('healthy'), count('ghost'), membership.acceptsWrites)
  const forbiddenSteps: ForbiddenStep[] = []
  let expectedFacts = facts
  let verdict = diagnosis.verdict
  for (const step of steps) {
    const isAlreadyDone = step.goal.length > 0 && step.goal.every(check => checkHolds(check, expectedFacts))
    if (step.kind === 'dtr.storage' && !isAlreadyDone) {
      for (const id of changes.idsCutOffFromStorage) stateById.set(id, 'healthy')
      verdict = stateById.size === 0 ? verdict : currentVerdict()
    }
    // Replicas are queried at different moments, so one that has just started may report itself healthy before its peers do.
    if (step.kind === 'dtr.start' && isAlreadyDone)
      for (const id of listAwaitedReplicaIds(step).filter(id => stateById.get(id) === 'failed')) {
        stateById.set(id, 'healthy')
        verdict = currentVerdict()
      }
    const id = getReplicaIdOfStep(step)
    const removedIds = step.kind === 'dtr.remove' ? listRemovedIds(step) : []
    const removesHealthy = removedIds.some(removed => stateById.get(removed) === 'healthy')
    const operation = getOperationOfStep(step, removesHealthy)
    if (operation === undefined || isAlreadyDone) continue
    // A recovery plan may include the install or join of a DTR replica that is already healthy. Ignore such a step.
    if ((operation === 'install' || operation === 'join') && stateById.get(id ?? '') === 'healthy') continue
    for (const removed of removedIds) stateById.delete(removed)
    // DTR's `remove` command fails unless all the remaining replicas are healthy.
    const leavesUnhealthyReplica = removedIds.length > 0 && count('healthy') < stateById.size
    if (leavesUnhealthyReplica || !ALLOWED_OPERATIONS[verdict].includes(operation))
      forbiddenSteps.push({ step, operation, verdict })
    expectedFacts = factsAfterChecksPass(expectedFacts, step.goal)
    if (id !== undefined) {
      // An emergency repair drops all other replicas from DTR's database.
      if (operation === 'emergency-repair') stateById.clear()
      if (['emergency-repair', 'install', 'join', 'start'].includes(operation)) stateById.set(id, 'healthy')
    }
    // If the states of DTR's replicas are unknown, assume that starting a replica makes DTR healthy. The run verifies this
    // later.
    verdict = stateById.size === 0 && operation === 'start' ? 'healthy' : currentVerdict()
    if (verdict === 'none') verdict = diagnosis.verdict
  }
  return forbiddenSteps
}

const OPERATION_BY_STEP_KIND: { readonly [kind: string]: Operation } = {
  'dtr.install': 'install',
  'dtr.start': 'start',
  'dtr.login': 'start',
  'dtr.repair': 'emergency-repair',
  'dtr.join': 'join',
  'dtr.destroy': 'destroy',
  'dtr.upgrade': 'upgrade',
  'dtr.reconfigure': 'reconfigure',
  'dtr.migrate': 'reconfigure',
}

function getOperationOfStep({ kind }: Step, removesHealthy: boolean): Operation | undefined {
  if (kind === 'dtr.remove') return removesHealthy ? 'remove-healthy' : 'remove-failed'
  return OPERATION_BY_STEP_KIND[kind]
}

function getReplicaIdOfStep({ kind, goal }: Step): string | undefined {
  if (kind === 'dtr.remove' || kind === 'dtr.login') return undefined
  const expectedReplicasById = goal.find(check => isFact(check.fact, 'dtr.replica'))?.is
  return isObject(expectedReplicasById) ? Object.keys(expectedReplicasById)[0] : undefined
}

/** Returns the replicas whose health reports a step waits for. */
function listAwaitedReplicaIds({ goal }: Step): readonly string[] {
  return goal
    .filter(check => isFact(check.fact, 'dtr.cluster'))
    .flatMap(check => Object.keys(objectOrEmpty(getProperty(check.is, 'members'))))
}
