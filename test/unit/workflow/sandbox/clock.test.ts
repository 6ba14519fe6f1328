import { expect, it, onTestFinished, vi } from 'vitest'
import { createSkippingClock } from '../../../../src/workflow/sandbox/clock.ts'

it('sets no negative timer if a sleep becomes due between two readings of the clock', async () => {
  const setTimer = vi.spyOn(globalThis, 'setTimeout')
  onTestFinished(() => setTimer.mockRestore())
  let nowMs = 0
  await createSkippingClock({ now: () => (nowMs += 10) }, 0).sleep(15)
  expect(setTimer.mock.calls.map(([, delayMs]) => delayMs)).toEqual([0])
})
