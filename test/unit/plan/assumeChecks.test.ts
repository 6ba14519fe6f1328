import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { canonicalJson } from '../../../src/plan/canonical.ts'
import { checkHolds } from '../../../src/plan/check.ts'
import { factsAfterChecksPass } from '../../../src/plan/assumeChecks.ts'
import type { Check, Json } from '../../../src/plan/step.ts'
import { json } from '../../support/json.ts'

const check = (is: Json): Check => ({ fact: 'f', host: 'h', is })
const after = (observed: Json, ...wanted: Json[]): Json | undefined =>
  factsAfterChecksPass(new Map([['f@h', observed]]), wanted.map(check)).get('f@h')

describe('project', () => {
  it('makes every check come true, whatever was seen before', async () => {
    await fc.assert(
      fc.property(json, json, (observed, wanted) => {
        expect(
          checkHolds(check(wanted), factsAfterChecksPass(new Map([['f@h', observed]]), [check(wanted)])),
        ).toBe(true)
        expect(checkHolds(check(wanted), factsAfterChecksPass(new Map(), [check(wanted)]))).toBe(true)
      }),
    )
  })
  it('leaves the facts it was given alone', async () => {
    await fc.assert(
      fc.property(json, json, (observed, wanted) => {
        const facts = new Map([['f@h', observed]])
        const before = canonicalJson([...facts])
        factsAfterChecksPass(facts, [check(wanted)])
        expect(canonicalJson([...facts])).toBe(before)
      }),
    )
  })
  it('changes nothing when all held already', async () => {
    await fc.assert(fc.property(json, value => canonicalJson(after(value, value)) === canonicalJson(value)))
  })
  it('keeps what a check does not mention, and lets the later check win', () => {
    expect(after({ a: 1, deep: { b: 2, c: 3 } }, { deep: { b: 5 } }, { deep: { b: 6 } })).toEqual({
      a: 1,
      deep: { b: 6, c: 3 },
    })
  })
  it.each<[Json, Json]>([
    [{ a: 1 }, null],
    [{ a: 1 }, [1]],
    [null, { a: 1 }],
    [[1, 2], [3]],
  ])('replaces %j by %j as a whole', (observed, wanted) => {
    expect(after(observed, wanted)).toEqual(wanted)
  })
  it('leaves what nothing speaks of unknown', () => {
    expect([...factsAfterChecksPass(new Map(), [check(1)]).keys()]).toEqual(['f@h'])
  })
})
