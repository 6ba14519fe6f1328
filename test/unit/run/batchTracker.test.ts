import { expect, it } from 'vitest'
import { BatchTracker } from '../../../src/run/batchTracker.ts'
import { join } from '../../support/toy.ts'
import { stopped } from './scripted.ts'

const context = { cache: { store: () => new Map(), invalidate: () => 0 }, record: () => 0 }
const track = () => new BatchTracker([join('a', [])], () => 0, context as never)

it.each(['already', 'done'] as const)("a host's '%s' does not count if the parser sees no goal", report => {
  const tracker = track()
  tracker.listener[report](0, [], false)
  expect(() => tracker.stop()).toThrow('its parser does not')
})

it('a command of a batch that passes its time limit is a timeout, and no known failure', () => {
  const tracker = track()
  tracker.listener.ended(0, 0, stopped)
  expect(tracker.failure).toMatchObject({ why: 'timeout', afterSeconds: 30 })
})
