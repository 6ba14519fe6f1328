import { describe, expect, it } from 'vitest'
import type { Plan, Step } from '../../../src/plan/step.ts'
import { createRunState, type Run, type StepRun } from '../../../src/run/fold.ts'
import {
  summarizePath,
  describeWhereRunSpentMostTime,
  measureCriticalPath,
} from '../../../src/views/criticalPath.ts'
import { estimateCriticalPath } from '../../../src/views/estimate.ts'
import { plan } from './sample.ts'

const sample = plan.steps[1]
if (!sample) throw new Error('the sample has lost its steps')

const step = (id: string, host: string, needs: readonly string[] = [], more: Partial<Step> = {}): Step => ({
  ...sample,
  id,
  kind: (id.split('@')[0] ?? id) as Step['kind'],
  title: `Do ${id}`,
  host,
  needs,
  takes: { p50Seconds: 10, p90Seconds: 20 },
  ...more,
})

const at = (seconds: number): string => new Date(Date.UTC(2026, 0, 2) + seconds * 1000).toISOString()

/** Steps with the seconds at which each began and ended; one without them did not run. */
function ranAt(steps: readonly Step[], times: { readonly [id: string]: readonly [number, number] }): Run {
  const states = steps.map(({ id }): readonly [string, StepRun] => {
    const [began, ended] = times[id] ?? []
    const done = { state: 'done', attempt: 1, ended: [], touched: true } as const
    return [
      id,
      began === undefined || ended === undefined
        ? { ...done, how: 'already' }
        : { ...done, startedAt: at(began), endedAt: at(ended) },
    ]
  })
  return { ...createRunState('01RUN', plan, 'x'), steps: new Map(states), outcome: 'done' }
}

const ids = (path: readonly { readonly step: Step }[]): readonly string[] => path.map(one => one.step.id)

describe('the critical path of a plan', () => {
  it('leaves out what goes beside it, and goes through barriers', () => {
    const long = { takes: { p50Seconds: 60, p90Seconds: 90 } }
    const steps = [
      step('a', 'h1'),
      step('b', 'h2', [], long),
      step('all', 'h1', ['a', 'b'], { barrier: true, takes: { p50Seconds: 0, p90Seconds: 0 } }),
      step('c', 'h3', ['all']),
    ]
    const path = estimateCriticalPath(steps)
    expect(path.map(({ step: { id }, seconds }) => [id, seconds])).toEqual([
      ['b', 60],
      ['c', 10],
    ])
  })

  it('goes on by host and lane where steps wait for no other', () => {
    expect(ids(estimateCriticalPath([step('a', 'h1'), step('b', 'h1')]))).toEqual(['a', 'b'])
    expect(
      ids(estimateCriticalPath([step('a', 'h1', [], { lane: 'x' }), step('b', 'h2', [], { lane: 'x' })])),
    ).toEqual(['a', 'b'])
  })
})

describe('where the time of a run went', () => {
  const steps = [step('a', 'h1'), step('b', 'h2'), step('held', 'h2', ['b']), step('c', 'h3', ['a', 'held'])]
  const whole: Plan = { ...plan, steps }

  it('follows the steps that each waited for the one before, also through one that held already', () => {
    const run = ranAt(steps, { a: [0, 20], b: [0, 100], c: [130, 200] })
    const spent = measureCriticalPath(whole, run, 200)
    expect(ids(spent?.path ?? [])).toEqual(['b', 'c'])
    expect(spent?.betweenSeconds).toBe(30)
    expect(describeWhereRunSpentMostTime(whole, run, 200)).toEqual([
      'most time spent on:',
      '   1m 40s  Do b',
      '   1m 10s  Do c',
      '      30s  between steps',
    ])
  })

  it('ends where steps of no length began at the same moment', () => {
    const same = [step('a', 'h1'), step('b', 'h1'), step('c', 'h1', ['a'])]
    const run = ranAt(same, { a: [5, 5], b: [5, 5], c: [5, 5] })
    expect(measureCriticalPath({ ...plan, steps: same }, run, 1)?.path).toHaveLength(3)
  })

  it('says nothing of a run that went on after a pause, of a short one, and of one without steps', () => {
    const paused = ranAt(steps, { a: [0, 20], b: [0, 100], c: [9000, 9100] })
    expect(measureCriticalPath(whole, paused, 110)).toBeUndefined()
    expect(describeWhereRunSpentMostTime(whole, ranAt(steps, { a: [0, 20] }), 20)).toEqual([])
    expect(measureCriticalPath(whole, ranAt(steps, {}), 100)).toBeUndefined()
  })
})

it('tells of steps of one kind together, the longest first', () => {
  const path = [step('a@1', 'h1'), step('b', 'h1'), step('a@2', 'h1')].map(one => ({
    step: one,
    seconds: 70,
  }))
  expect(summarizePath(path)).toBe('Do a@1 (and 1 similar step) 2m 20s, Do b 1m 10s')
})
