import type { Facts } from '../../plan/fact.ts'
import { checkHolds } from '../../plan/check.ts'
import { assumeChecks } from '../../plan/project.ts'
import type { Step } from '../../plan/step.ts'
import { ALLOWED_OPERATIONS, type Operation, type Verdict, classifyHealthByCounts } from './verdict.ts'
import type { DtrChanges } from './changes.ts'
import { isObject } from '../os/text.ts'

/** A planned step that the registry's predicted state does not allow. */
export interface ForbiddenStep {
  readonly step: Step
  readonly operation: Operation
  readonly verdict: Verdict
}

/** Predicts the replicas' health after each planned step, and returns the steps that would be unsafe when they start. */
export function findForbiddenSteps(
  steps: readonly Step[],
  changes: DtrChanges,
  facts: Facts,
): readonly ForbiddenStep[] {
  const { membership, diagnosis } = changes
  const state = new Map(membership.members.map(member => [member.id, member.state]))
  const currentVerdict = (): Verdict =>
    classifyHealthByCounts(
      state.size,
      [...state.values()].filter(entry => entry === 'healthy').length,
      [...state.values()].filter(entry => entry === 'ghost').length,
      membership.acceptsWrites,
    )
  const forbiddenSteps: ForbiddenStep[] = []
  let expected = facts
  let verdict = diagnosis.verdict
  for (const step of steps) {
    const isAlreadyDone = step.goal.length > 0 && step.goal.every(check => checkHolds(check, expected))
    if (step.kind === 'dtr.storage' && !isAlreadyDone) {
      for (const id of changes.idsWithoutStorage) state.set(id, 'healthy')
      verdict = state.size === 0 ? verdict : currentVerdict()
    }
    const action = classifyStep(step, state)
    if (action === undefined || isAlreadyDone) continue
    const { operation, id } = action
    // Skip installs and joins of replicas that are already healthy.
    // A recovery reads too little from the hosts to mark them as done.
    if ((operation === 'install' || operation === 'join') && state.get(id ?? '') === 'healthy') continue
    if (!ALLOWED_OPERATIONS[verdict].includes(operation)) forbiddenSteps.push({ step, operation, verdict })
    expected = assumeChecks(expected, step.goal)
    if (id !== undefined) {
      // An emergency repair drops all other members.
      if (operation === 'emergency-repair') state.clear()
      if (
        operation === 'emergency-repair' ||
        operation === 'install' ||
        operation === 'join' ||
        operation === 'start'
      )
        state.set(id, 'healthy')
      if (operation === 'remove-failed' || operation === 'remove-healthy') state.delete(id)
    }
    // If the members are unknown, assume that starting a replica makes the registry healthy.
    // This is verified at run time.
    verdict = state.size === 0 && operation === 'start' ? 'healthy' : currentVerdict()
    if (verdict === 'none') verdict = diagnosis.verdict
  }
  return forbiddenSteps
}

function classifyStep(
  step: Step,
  state: ReadonlyMap<string, string>,
): { readonly operation: Operation; readonly id?: string } | undefined {
  const id = step.kind === 'dtr.remove' ? step.id.split(':').at(-1) : replicaIdFromGoal(step)
  const named = id === undefined ? {} : { id }
  switch (step.kind) {
    case 'dtr.install':
      return { operation: 'install', ...named }
    case 'dtr.start':
      return { operation: 'start', ...named }
    case 'dtr.login':
      return { operation: 'start' }
    case 'dtr.repair':
      return { operation: 'emergency-repair', ...named }
    case 'dtr.join':
      return { operation: 'join', ...named }
    case 'dtr.remove':
      return { operation: state.get(id ?? '') === 'healthy' ? 'remove-healthy' : 'remove-failed', ...named }
    case 'dtr.destroy':
      return { operation: 'destroy' }
    case 'dtr.upgrade':
      return { operation: 'upgrade' }
    case 'dtr.reconfigure':
    case 'dtr.migrate':
      return { operation: 'reconfigure' }
  }
  return undefined
}

function replicaIdFromGoal({ goal }: Step): string | undefined {
  const carried = goal.find(check => check.fact === 'dtr.replica')?.is
  return isObject(carried) ? Object.keys(carried)[0] : undefined
}
