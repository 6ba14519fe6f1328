import type { Facts } from '../../plan/fact.ts'
import { holds } from '../../plan/check.ts'
import { project } from '../../plan/project.ts'
import type { Step } from '../../plan/step.ts'
import { allowed, type Operation, type Verdict, wordFor } from './verdict.ts'
import type { Changes } from './changes.ts'
import { isObject } from '../os/text.ts'

/** A planned step that the registry's predicted state does not allow. */
export interface Forbidden {
  readonly step: Step
  readonly operation: Operation
  readonly verdict: Verdict
}

/** Simulates the members' health through the plan and returns the steps that are not allowed at their turn. */
export function forbidden(steps: readonly Step[], changes: Changes, facts: Facts): readonly Forbidden[] {
  const { census, diagnosis } = changes
  const state = new Map(census.members.map(member => [member.id, member.state]))
  const currentVerdict = (): Verdict =>
    wordFor(
      state.size,
      [...state.values()].filter(entry => entry === 'healthy').length,
      [...state.values()].filter(entry => entry === 'ghost').length,
      census.writes,
    )
  const forbiddenSteps: Forbidden[] = []
  let expected = facts
  let verdict = diagnosis.verdict
  for (const step of steps) {
    const isAlreadyDone = step.goal.length > 0 && step.goal.every(check => holds(check, expected))
    if (step.kind === 'dtr.storage' && !isAlreadyDone) {
      for (const id of changes.idsWithoutStorage) state.set(id, 'healthy')
      verdict = state.size === 0 ? verdict : currentVerdict()
    }
    const action = operationOf(step, state)
    if (action === undefined || isAlreadyDone) continue
    const { operation, id } = action
    // Skip installs and joins of healthy members. A recovery gathers too few facts to see that their goals hold.
    if ((operation === 'install' || operation === 'join') && state.get(id ?? '') === 'healthy') continue
    if (!allowed[verdict].includes(operation)) forbiddenSteps.push({ step, operation, verdict })
    expected = project(expected, step.goal)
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
    // If the members are unknown, assume that a start makes the registry healthy. The run verifies this.
    verdict = state.size === 0 && operation === 'start' ? 'healthy' : currentVerdict()
    if (verdict === 'none') verdict = diagnosis.verdict
  }
  return forbiddenSteps
}

function operationOf(
  step: Step,
  state: ReadonlyMap<string, string>,
): { readonly operation: Operation; readonly id?: string } | undefined {
  const id = step.kind === 'dtr.remove' ? step.id.split(':').at(-1) : replicaOf(step)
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

function replicaOf({ goal }: Step): string | undefined {
  const carried = goal.find(check => check.fact === 'dtr.replica')?.is
  return isObject(carried) ? Object.keys(carried)[0] : undefined
}
