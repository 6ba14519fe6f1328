import { describe, expect, it } from 'vitest'
import type { Step, StepId } from '../../../src/plan/step.ts'
import { trackStepsInDoubt, areHostsAndLaneFree, sortByCriticalPath } from '../../../src/run/schedule.ts'
import { join } from '../../support/toy.ts'

const on = (host: string, id: StepId, beside?: readonly StepId[]): Step => ({
  ...join(host, []),
  id,
  ...(beside && { beside }),
})

describe('a host has one step at a time', () => {
  const fetch = on('a', 'fetch')
  const enter = on('a', 'enter', ['fetch'])
  const other = on('a', 'other')

  it('but for those that a step names, whichever of them came first', () => {
    expect([areHostsAndLaneFree(enter, [fetch]), areHostsAndLaneFree(fetch, [enter])]).toEqual([true, true])
    expect([
      areHostsAndLaneFree(other, [fetch]),
      areHostsAndLaneFree(fetch, [other]),
      areHostsAndLaneFree(enter, [fetch, other]),
    ]).toEqual([false, false, false])
  })

  it('also where one may still be at work since an earlier run', () => {
    const waiting = new Map([fetch, other, enter].map(step => [step.id, step]))
    const besideOf = (inDoubt: readonly Step[]): readonly StepId[] =>
      trackStepsInDoubt(inDoubt, waiting)
        .listPossibleConflicts(enter)
        .map(({ id }) => id)
    expect(besideOf([fetch])).toEqual([])
    expect(besideOf([fetch, other])).toEqual(['other'])
  })
})

describe('where fewer steps may run than could', () => {
  const taking = (id: StepId, host: string, p50Seconds: number, more: Partial<Step> = {}): Step => ({
    ...on(host, id),
    during: [],
    takes: { p50Seconds, p90Seconds: p50Seconds },
    ...more,
  })
  const orderOf = (...steps: readonly Step[]): readonly StepId[] =>
    sortByCriticalPath(steps).map(({ id }) => id)

  it('those begin first that the longest work waits for', () => {
    const [fetchA, fetchB] = [taking('fetch a', 'a', 40), taking('fetch b', 'b', 40)]
    const install = taking('install', 'b', 60, { needs: ['fetch b'] })
    const enter = taking('enter', 'a', 30, { needs: ['fetch a', 'install'] })
    expect(orderOf(fetchA, fetchB, install, enter)).toEqual(['fetch b', 'install', 'fetch a', 'enter'])
  })

  it.each([
    ['a host', { host: 'a' }],
    ['a lane', { lane: 'one' }],
    ['a majority', { during: [{ fact: 'web.member', host: 'x', is: null }] }],
  ])('those that share %s keep the order of the plan', (_, shared) => {
    const steps = [taking('first', 'a', 1, shared), taking('second', 'b', 1, shared)]
    const long = taking('long', 'c', 100, { needs: ['second'] })
    expect(orderOf(...steps, long)).toEqual(['first', 'second', 'long'])
  })
})
