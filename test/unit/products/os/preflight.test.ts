import { expect, it } from 'vitest'
import { clockFact } from '../../../../src/os/facts.ts'
import { findSkewedClocks } from '../../../../src/procedures/apply/os/findings.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'

const START = 1_800_000_000

/** What is said of hosts that were asked and answered at these seconds, and had this on their clock. */
function off(observed: {
  readonly [host: string]: { shows: number; asked?: number; answered?: number }
}): readonly string[] {
  const facts = new Map(
    Object.entries(observed).map(([host, { shows, asked, answered }]): [string, Json] => {
      const exit = { code: 0, stdout: `${START + shows}\n`, stderr: '' }
      const asking = { askedMs: (asked ?? 0) * 1000, answeredMs: (answered ?? 0) * 1000 }
      const told = clockFact.parse(answered === undefined ? exit : { ...exit, asking }, {})
      return [factKey({ fact: 'os.clock', host }), told ?? null]
    }),
  )
  return findSkewedClocks(Object.keys(observed), facts, 1).map(({ host, seconds }) => `${host} ${seconds}`)
}

it('does not take a slow answer for a slow clock', () => {
  // All share one clock; two of them came to the question 14 s after it was sent.
  expect(
    off({
      d1: { shows: 0, asked: 0, answered: 1 },
      d2: { shows: 14, asked: 0, answered: 15 },
      d3: { shows: 14, asked: 0, answered: 15 },
    }),
  ).toEqual([])
  // A login that took long: asked later, and right.
  expect(
    off({
      d1: { shows: 0, asked: 0, answered: 0 },
      d2: { shows: 0, asked: 0, answered: 0 },
      d3: { shows: 20, asked: 20, answered: 20 },
    }),
  ).toEqual([])
})

it('names a clock that is off by more than asking and answering took', () => {
  expect(
    off({
      d1: { shows: 2, asked: 2, answered: 2 },
      d2: { shows: 3, asked: 3, answered: 3 },
      d3: { shows: 95, asked: 0, answered: 10 },
    }),
  ).toEqual(['d3 90'])
})

it('compares those of a snapshot that does not say how long that took', () => {
  expect(off({ d1: { shows: 0 }, d2: { shows: 1 }, d3: { shows: -600 } })).toEqual(['d3 -600'])
})
