import { expect, it } from 'vitest'
import { SequenceTracker } from '../../../src/run/sequenceTracker.ts'
import { join } from '../../support/toy.ts'

const context = { cache: { store: () => new Map(), invalidate: () => 0 }, record: () => 0 }
const track = () => new SequenceTracker([join('a', [])], () => 0, context as never)

it.each(['already', 'done'] as const)("a host's '%s' does not count if the parser sees no goal", report => {
  const tracker = track()
  tracker.listener[report](0, [])
  expect(() => tracker.stop()).toThrow('failed when runbook parsed')
})
