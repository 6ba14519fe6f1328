import { describe, expect, it } from 'vitest'
import { estimateTotalDurationOfSteps } from '../../../src/views/estimate.ts'
import { plan } from './sample.ts'

const [first, second] = plan.steps.slice(1, 3)
const free = { needs: [], takes: { p50Seconds: 10, p90Seconds: 20 } }

describe('estimate', () => {
  it('adds up what waits for each other', () =>
    expect(estimateTotalDurationOfSteps(plan.steps)).toEqual({ p50Seconds: 205, p90Seconds: 520 }))

  it('counts what goes side by side once, unless host or lane is shared', () => {
    if (!first || !second) throw new Error('the sample has lost its steps')
    expect(
      estimateTotalDurationOfSteps([
        { ...first, ...free },
        { ...second, ...free },
      ]).p50Seconds,
    ).toBe(10)
    expect(
      estimateTotalDurationOfSteps([
        { ...first, ...free },
        { ...second, ...free, host: first.host },
      ]).p50Seconds,
    ).toBe(20)
    expect(
      estimateTotalDurationOfSteps([
        { ...first, ...free, lane: 'x' },
        { ...second, ...free, lane: 'x' },
      ]).p90Seconds,
    ).toBe(40)
  })

  it('counts a host that a step touches besides its own as taken', () => {
    if (!first || !second) throw new Error('the sample has lost its steps')
    const elsewhere = { exec: { argv: ['drain'] }, on: first.host, timeoutSeconds: 1 }
    const steps = [
      { ...first, ...free },
      { ...second, ...free, host: 'another', run: [elsewhere] },
    ]
    expect(estimateTotalDurationOfSteps(steps).p50Seconds).toBe(20)
  })

  it('lets steps of one host go side by side that may, and what follows waits for both', () => {
    if (!first || !second) throw new Error('the sample has lost its steps')
    const long = { ...first, ...free, takes: { p50Seconds: 30, p90Seconds: 30 } }
    const beside = { ...second, ...free, host: first.host, beside: [first.id] }
    expect(estimateTotalDurationOfSteps([long, beside]).p50Seconds).toBe(30)
    expect(
      estimateTotalDurationOfSteps([long, beside, { ...beside, id: 'next', beside: [] }]).p50Seconds,
    ).toBe(40)
  })

  it('is nothing for no steps', () =>
    expect(estimateTotalDurationOfSteps([])).toEqual({ p50Seconds: 0, p90Seconds: 0 }))
})
