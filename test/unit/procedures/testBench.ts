import { onTestFinished } from 'vitest'
import { type Bench, bench } from './sh.ts'

/** A bench that is removed when the running test ends, also if it fails. Not in sh.ts, which the lab uses without Vitest. */
export function testBench(programs?: Parameters<typeof bench>[0]): Bench {
  const made = bench(programs)
  onTestFinished(() => made.done())
  return made
}
