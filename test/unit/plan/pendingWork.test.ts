import { expect, it } from 'vitest'
import { comparePendingWork } from '../../../src/plan/pendingWork.ts'
import type { Plan } from '../../../src/plan/step.ts'
import { join, toyPlan } from '../../support/toy.ts'

const withNotes = (...notes: string[]): Plan => ({ ...toyPlan(['a']), steps: [{ ...join('a', []), notes }] })

it('a note that no longer applies leaves an approved step the same, and a new note does not', () => {
  const compare = (approved: Plan, current: Plan) =>
    comparePendingWork(approved, [], current, new Map()).map(({ how }) => how)
  expect(compare(withNotes('restarts', 'still updating'), withNotes('restarts'))).toEqual([])
  expect(compare(withNotes('restarts'), withNotes('restarts', 'still updating'))).toEqual(['changed'])
})
