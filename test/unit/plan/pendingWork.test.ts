import { expect, it } from 'vitest'
import { comparePendingWork } from '../../../src/plan/pendingWork.ts'
import type { Plan, Step } from '../../../src/plan/step.ts'
import { join, toyPlan } from '../../support/toy.ts'

const withNotes = (...notes: string[]): Plan => ({ ...toyPlan(['a']), steps: [{ ...join('a', []), notes }] })

it('a note that no longer applies leaves an approved step the same, and a new note does not', () => {
  const compare = (approved: Plan, current: Plan) =>
    comparePendingWork(approved, [], current, new Map()).map(({ how }) => how)
  expect(compare(withNotes('restarts', 'still updating'), withNotes('restarts'))).toEqual([])
  expect(compare(withNotes('restarts'), withNotes('restarts', 'still updating'))).toEqual(['changed'])
})

const [a, b] = [join('a', []), join('b', [])]

it.each<[string, string, Step[], Step[]]>([
  ['has another command', 'changed', [a], [{ ...a, run: [] }]],
  ['is no longer planned', 'dropped', [a, b], [a]],
  ['has to wait for another', 'reordered', [a, b], [a, { ...b, needs: [a.id] }]],
  ['may no longer run beside another', 'reordered', [a, { ...b, beside: [a.id] }], [a, b]],
])('an approved step that %s counts as %s', (_, how, approved, current) => {
  const planOf = (steps: Step[]): Plan => ({ ...toyPlan(['a', 'b']), steps })
  expect(comparePendingWork(planOf(approved), [], planOf(current), new Map())).toMatchObject([{ how }])
})
