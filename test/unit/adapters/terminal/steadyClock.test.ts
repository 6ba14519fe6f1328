import { expect, it } from 'vitest'
import { createSteadyClock } from '../../../../src/adapters/terminal/steadyClock.ts'

const HOUR_MS = 3_600_000

/** A machine's clock, and one that nobody can set. */
function machine() {
  const time = { wallMs: 10 * HOUR_MS, passedMs: 5 }
  const clock = createSteadyClock(
    () => time.wallMs,
    () => time.passedMs,
  )
  return {
    clock,
    pass: (ms: number, setMs = 0): void => {
      time.wallMs += ms + setMs
      time.passedMs += ms
    },
  }
}

it('says what the machine says, also after it slept or its clock was put forward', () => {
  const { clock, pass } = machine()
  expect(clock.now()).toBe(10 * HOUR_MS)
  pass(500)
  expect(clock.now()).toBe(10 * HOUR_MS + 500)
  pass(500, HOUR_MS)
  expect(clock.now()).toBe(11 * HOUR_MS + 1_000)
  expect(clock.passedMs?.()).toBe(1_005)
})

it('goes on where the machine’s clock is set back, however long nobody looked', () => {
  const { clock, pass } = machine()
  pass(2_000, -HOUR_MS)
  expect(clock.now()).toBe(10 * HOUR_MS + 2_000)
  pass(HOUR_MS, -HOUR_MS)
  expect(clock.now()).toBe(11 * HOUR_MS + 2_000)
  pass(3_000)
  expect(clock.now()).toBe(11 * HOUR_MS + 5_000)
})

it('never goes back by little either, where the clock is corrected', () => {
  const { clock, pass } = machine()
  pass(10, -40)
  expect(clock.now()).toBe(10 * HOUR_MS)
  pass(100)
  expect(clock.now()).toBe(10 * HOUR_MS + 70)
})
