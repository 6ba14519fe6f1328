import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { Drill } from '../../../../src/plan/drill.ts'
import type { Event } from '../../../../src/run/event.ts'
import { computeDrillMetrics, evaluateObjectives } from '../../../../src/drills/engine/metrics.ts'
import { buildDrillReport } from '../../../../src/drills/report/report.ts'

const drill: Drill = {
  name: 'd',
  title: 'D',
  controls: [],
  mode: 'rehearse',
  objectives: {
    rtoSeconds: { pull: 60 },
    rpoSeconds: { images: 0 },
    detectSeconds: 5,
    redundancySeconds: 100,
  },
  roles: {},
  excluded: [],
  require: [],
  abortWhen: [],
  maxDurationSeconds: 3600,
  canaries: { from: 'w', goodRun: 3, everySeconds: { pull: 2, push: 10 } },
  phases: [
    { id: 'fault', title: 'F', kind: 'fault', faults: [] },
    { id: 'recover', title: 'R', kind: 'recover', recipe: 'x', hosts: [], undoFaults: false },
  ],
}
const bornMs = Date.UTC(2026, 0, 1)
const at = (ms: number): string => new Date(bornMs + ms).toISOString()
const strikes = (ms: number): Event[] => [
  { at: at(ms), kind: 'phase-started', phase: 'fault', title: 'F' },
  { at: at(ms), kind: 'op-started', step: 's', op: 0, host: 'h', shown: '' },
]
const pull = (startMs: number, endMs: number, seq: number, ok: boolean | null): Event => ({
  at: at(endMs),
  kind: 'canary',
  service: 'pull',
  seq,
  startedAt: at(startMs),
  ok,
})
const inOrder = (events: readonly Event[]): Event[] =>
  events.toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at))

describe('the figures of a drill', () => {
  it('a known outage is measured to within one period of the canary, and never too short', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 500, max: 30_000 }),
        fc.integer({ min: 10, max: 900 }),
        fc.integer({ min: 0, max: 100_000 }),
        fc.integer({ min: 0, max: 600_000 }),
        (periodMs, tookMs, faultMs, lastsMs) => {
          // A try that is at work while the service is out for any of its time fails.
          const tries = Array.from({ length: Math.ceil((faultMs + lastsMs) / periodMs) + 6 }, (_, i) => {
            const start = i * periodMs
            const isOut = start < faultMs + lastsMs && start + tookMs > faultMs
            return pull(start, start + Math.min(tookMs, periodMs), i, !isOut)
          })
          const canaries = { ...drill.canaries, everySeconds: { pull: periodMs / 1000 } }
          const { services } = computeDrillMetrics(inOrder([...strikes(faultMs), ...tries]), {
            ...drill,
            canaries,
          })
          const seconds = services[0]?.rtoSeconds ?? -1
          if (services[0]?.failed === 0) return seconds === 0 && lastsMs < periodMs
          return seconds * 1000 >= lastsMs && seconds * 1000 <= lastsMs + periodMs + tookMs
        },
      ),
      { numRuns: 300, seed: 1 },
    )
  })

  it('known lost writes give the exact loss', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 40 }),
        fc.integer({ min: 0, max: 40 }),
        fc.integer({ min: 1, max: 9_999 }),
        (kept, lost, gapMs) => {
          const writes = Array.from({ length: kept + lost }, (_, i): Event => ({
            ...{
              at: at(i * 10_000),
              kind: 'canary',
              service: 'push',
              seq: i,
              startedAt: at(i * 10_000),
              ok: true,
            },
            tag: `t${i}`,
          }))
          const faultMs = (kept + lost - 1) * 10_000 + gapMs
          const looks = writes.map((_, i): Event => ({
            ...{ at: at(faultMs + 1000), kind: 'found', service: 'push', tag: `t${i}`, there: i < kept },
          }))
          const [images] = computeDrillMetrics([...writes, ...strikes(faultMs), ...looks], drill).losses
          const wanted = lost === 0 ? 0 : (faultMs - (kept - 1) * 10_000) / 1000
          return images?.rpoSeconds === wanted && images.lost.length === lost && images.unknown === 0
        },
      ),
      { numRuns: 200, seed: 1 },
    )
  })

  it('a write of which nothing could be told is no loss and no proof', () => {
    const write: Event = {
      at: at(0),
      kind: 'canary',
      service: 'push',
      seq: 0,
      startedAt: at(0),
      ok: true,
      tag: 't',
    }
    const observe = (there: boolean | null): Event => ({
      at: at(9000),
      kind: 'found',
      service: 'push',
      tag: 't',
      there,
    })
    const of = (there: boolean | null) =>
      computeDrillMetrics([write, ...strikes(5000), observe(there)], drill).losses[0]
    expect(of(null)).toMatchObject({ rpoSeconds: null, lost: [], unknown: 1 })
    expect(of(false)).toMatchObject({ rpoSeconds: 5, lost: ['t'], atLeast: true })
    expect(of(true)).toMatchObject({ rpoSeconds: 0, lost: [] })
    expect(computeDrillMetrics([write, ...strikes(5000)], drill).losses[0]?.rpoSeconds).toBeNull()
  })

  it('good tries between two strikes are no return when the second one breaks it again', () => {
    const on = (ms: number): Event => ({
      at: at(ms),
      kind: 'fault',
      fault: 'f',
      host: 'h',
      state: 'on',
      by: 'drill',
    })
    const tries = [false, true, true, true, false, false, true, true, true].map((ok, i) =>
      pull(1_000 + i * 2_000, 1_500 + i * 2_000, i, ok),
    )
    const twice = [...strikes(1_000), on(2_000), ...tries, on(8_200)]
    expect(computeDrillMetrics(inOrder(twice), drill).services[0]?.rtoSeconds).toBe(12.5)
    // Where the second strike breaks nothing, the return before it counts.
    const once = [...strikes(1_000), on(2_000), ...tries.slice(0, 4), on(8_200), ...tries.slice(6)]
    expect(computeDrillMetrics(inOrder(once), drill).services[0]?.rtoSeconds).toBe(2.5)
  })

  it('flapping shows in the outage, tries that could not be made in neither', () => {
    const tries = [true, false, true, null, false, true, true, true].map((ok, i) =>
      pull(i * 2000 + 100, i * 2000 + 200, i, ok),
    )
    const [own] = computeDrillMetrics(inOrder([...strikes(1000), ...tries]), drill).services
    expect(own).toMatchObject({ tries: 8, failed: 2, unknown: 1, rtoSeconds: 9.2, outageSeconds: 4.2 })
  })

  it('a service that does not come back has no recovery time, and its objective is missed', () => {
    const tries = [true, false, false, true].map((ok, i) => pull(i * 2000, i * 2000 + 100, i, ok))
    const figures = computeDrillMetrics(inOrder([...strikes(1000), ...tries]), drill)
    expect(figures.services[0]?.rtoSeconds).toBeNull()
    expect(evaluateObjectives(figures, drill)).toContainEqual({
      ...{ objective: 'RTO pull', targetSeconds: 60, seconds: null, met: false },
    })
    expect(evaluateObjectives(figures, drill).find(one => one.objective === 'detection')?.met).toBeNull()
  })

  it('full redundancy is as many members as before, not as many as are left', () => {
    const observe = (ms: number, up: number, members: number): Event => ({
      ...{ at: at(ms), kind: 'quorums', groups: { db: { up, members } } },
    })
    const figures = computeDrillMetrics(
      inOrder([
        observe(0, 3, 3),
        ...strikes(1000),
        observe(2000, 2, 3),
        observe(3000, 2, 2),
        observe(9000, 3, 3),
      ]),
      drill,
    )
    expect(figures).toMatchObject({ fullAt: at(9000), redundancySeconds: 8, withoutSpareSeconds: 8 })
  })

  it('what nobody tried after the fault is no service without an outage', () => {
    const rto = (events: readonly Event[]) => {
      const figures = computeDrillMetrics(inOrder(events), drill)
      return [figures.services[0]?.rtoSeconds, evaluateObjectives(figures, drill)[0]?.met]
    }
    const good = (ms: number, seq: number): Event => pull(ms, ms + 100, seq, true)
    const before = [good(0, 0), ...strikes(1000)]
    expect(rto([...before, good(2000, 1), good(4000, 2)])).toEqual([0, true])
    expect(rto(before)).toEqual([null, null])
    expect(rto([...before, pull(2000, 2100, 1, null), good(4000, 2)])).toEqual([0, true])
    expect(rto([...before, pull(2000, 9000, 1, null), good(9000, 2)])).toEqual([null, null])
    // While nobody carries the drill on, nobody tries either.
    expect(rto([...before, good(2000, 1), good(901_000, 2)])).toEqual([null, null])
  })

  it('nothing written before the fault is no proof that nothing is lost', () => {
    const write: Event = {
      ...{ at: at(6000), kind: 'canary', service: 'push', seq: 0, startedAt: at(6000), ok: true, tag: 't' },
    }
    const found: Event = { at: at(9000), kind: 'found', service: 'push', tag: 't', there: true }
    const [images] = computeDrillMetrics([...strikes(5000), write, found], drill).losses
    expect(images).toMatchObject({ before: 0, after: 1, rpoSeconds: null })
  })

  it('members that are still missing at the end are an objective missed, not one that cannot be told', () => {
    const observe = (ms: number, up: number): Event => ({
      ...{ at: at(ms), kind: 'quorums', groups: { db: { up, members: 3 } } },
    })
    const redundancy = (events: readonly Event[]) =>
      evaluateObjectives(computeDrillMetrics(inOrder(events), drill), drill).find(
        one => one.objective === 'RTO redundancy',
      )?.met
    expect(redundancy([observe(0, 3), ...strikes(1000), observe(2000, 2), observe(9000, 2)])).toBe(false)
    expect(redundancy([observe(0, 3), ...strikes(1000), observe(2000, 2), observe(9000, 3)])).toBe(true)
    expect(redundancy([observe(0, 3), ...strikes(1000)])).toBeNull()
  })

  it('a service that is tried seldom is back with its last try, and no work is done before the recovery begins', () => {
    const tries = [true, false, true].map((ok, i) => pull(i * 2000, i * 2000 + 100, i, ok))
    const pushes = tries.map((one): Event => ({ ...one, service: 'push' }) as Event)
    const recovers: Event = { at: at(9000), kind: 'phase-started', phase: 'recover', title: 'R' }
    const figures = computeDrillMetrics(inOrder([...strikes(1000), ...pushes, recovers]), drill)
    expect(figures.services).toMatchObject([{ service: 'push', rtoSeconds: 3.1 }])
    expect(figures.workSeconds).toBeNull()
  })
})

it('a service with an RPO of 0 misses it by a write that is lost after the fault', () => {
  const events = [1000, 9000].flatMap((ms): Event[] => [
    { ...pull(ms, ms, 0, true), service: 'write', tag: `t${ms}` } as Event,
    { at: at(20_000), kind: 'found', service: 'write', tag: `t${ms}`, there: ms < 5000 },
  ])
  const strict = { ...drill, objectives: { rtoSeconds: {}, rpoSeconds: { data: 0 } } }
  const figures = computeDrillMetrics(inOrder([...events, ...strikes(5000)]), strict)
  expect(evaluateObjectives(figures, strict)).toMatchObject([{ seconds: 0, met: false }])
})

it.each([
  ['missed', [{ at: at(6000), kind: 'detected', by: 'monitor' }], false],
  ['not measured', [], null],
])('a drill that ends well has not passed if an objective was %s', (_, detection, passed) => {
  const objectives = { rtoSeconds: {}, rpoSeconds: {}, detectSeconds: 5 }
  const source = { drill: { ...drill, objectives }, identity: {}, hosts: {} }
  const events = [...strikes(0), ...detection, { at: at(9000), kind: 'drill-ended', outcome: 'done' }]
  expect(buildDrillReport(source as never, events as Event[]).passed).toBe(passed)
})

it("counts a volume's RPO from the set that was restored, also after a resume", () => {
  const planned = { at: at(9000), kind: 'planned', phase: 'recover', plan: 'p', steps: [] } as const
  const events: Event[] = [
    ...strikes(5000),
    { ...planned, restores: { set: 'night', madeAt: at(-60_000) } },
    planned,
    { at: at(9000), kind: 'step-done', step: 'volume.restore@w1:orders', how: 'changed' },
  ]
  expect(computeDrillMetrics(events, drill).dataRpoSeconds).toBe(65)
})
