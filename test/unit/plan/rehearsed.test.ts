import { expect, test } from 'vitest'
import { isRehearsalClean, type RehearsalResult, summarizeRehearsal } from '../../../src/plan/rehearsed.ts'

const clean: RehearsalResult = {
  from: 'bare hosts',
  calls: 38,
  faults: 190,
  injected: 190,
  inDoubt: 0,
  stuck: [],
  diverged: [],
  wrong: [],
}

test('says how many failures of how many, and what became of them', () => {
  expect(summarizeRehearsal(clean)).toBe(
    'rehearsed in the simulator from bare hosts: 190 failures injected, 0 stuck',
  )
  expect(summarizeRehearsal({ ...clean, injected: 40, seed: 7, inDoubt: 2, held: 1 })).toBe(
    "rehearsed in the simulator from bare hosts: 40 of 190 failures injected (seed 7), 0 stuck, 1 of the steps had nothing to do, 2 would need an operator's decision",
  )
})

test('anything found is not clean, and is counted', () => {
  expect(isRehearsalClean(clean)).toBe(true)
  const found = { ...clean, stuck: ['a'], diverged: ['b'], wrong: ['c', 'd'] }
  expect(isRehearsalClean(found)).toBe(false)
  expect(summarizeRehearsal(found)).toContain('1 stuck, 1 ended in a different state, 2 not as planned')
})
