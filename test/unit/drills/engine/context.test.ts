import { expect, it } from 'vitest'
import { sleepUnlessStopped, pollUntil } from '../../../../src/drills/engine/context.ts'
import type { Runtime } from '../../../../src/run/runtime.ts'
import { createVirtualClock } from '../../../../src/simulator/clock.ts'

/** The machine's clock is put forward by an hour three seconds after the beginning. */
function putForward() {
  const clock = createVirtualClock(0)
  const runtime = {
    clock: {
      now: () => clock.now() + (clock.now() > 3_000 ? 3_600_000 : 0),
      passedMs: () => clock.now(),
      sleep: (ms: number) => clock.sleep(ms),
    },
  } as unknown as Runtime
  return { clock, runtime }
}

it('waits for as long as it is told to though the clock is put forward meanwhile', async () => {
  const { signal } = new AbortController()
  const one = putForward()
  await sleepUnlessStopped(60_000, one.runtime, signal)
  expect(one.clock.now()).toBe(60_000)
  const two = putForward()
  expect(await pollUntil(() => two.clock.now() >= 50_000, 60, two.runtime, signal)).toBe(true)
})
