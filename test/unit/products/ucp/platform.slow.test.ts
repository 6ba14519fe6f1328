import { describe, expect, it } from 'vitest'
import { collectFindings } from '../../../../src/compile/compile.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import { LICENSE, PASSWORD, products, runOn, planOn } from './onSimulator.ts'
import { platform } from './topology.ts'
import { rowsOf } from '../../../support/members.ts'

describe('the platform on the simulator', () => {
  it('comes up from bare hosts in the order of the manual', async () => {
    const topology = platform()
    const { setup, plan } = await planOn(topology)
    const done = await simulateRun(plan, setup, { guardProbes: true })
    expect(
      [...done.run.steps].filter(([, step]) => step.failure).map(([id, step]) => [id, step.failure]),
    ).toEqual([])
    expect(done.run.outcome).toBe('done')
    const ended = done.events.flatMap(event => (event.kind === 'step-done' ? [event.step] : []))
    const settings = ['ucp.license@m1', 'ucp.scheduling@m1']
    // The manual lets either be left out, so neither can wait for the other.
    for (const joins of [['ucp.join@m2', 'ucp.join@m3'], ['ucp.join@w1']]) {
      const order = ['docker.engine@m1', 'ucp.install@m1', ...joins, ...settings]
      expect([...order].sort((a, b) => ended.indexOf(a) - ended.indexOf(b))).toEqual(order)
    }
  })

  it('a second apply finds every goal holding and nothing to say', async () => {
    const topology = platform()
    const first = await runOn(topology)
    const { setup: again, facts, plan } = await planOn(topology, first.simulation)
    expect(forecastPlan(plan, facts).filter(({ will }) => will !== 'hold')).toEqual([])
    expect(collectFindings(topology, products, facts).filter(({ severity }) => severity === 'error')).toEqual(
      [],
    )
    const second = await simulateRun(plan, again, { guardProbes: true })
    expect(second.events.filter(({ kind }) => kind === 'op-started')).toEqual([])
    expect(rowsOf(topology, facts, /^UCP/).filter(({ state }) => state !== 'ok')).toEqual([])
  })

  it('keeps password, licence and tokens out of plan, events and argument lists', async () => {
    const topology = platform()
    const { setup, plan } = await planOn(topology)
    const done = await simulateRun(plan, setup, {})
    const observed = JSON.stringify([plan, done.events, done.argv])
    expect(observed).not.toContain(PASSWORD)
    expect(observed).not.toContain(LICENSE.slice(2, 20))
    expect(observed).not.toContain('SWMTKN')
  })

  // Every call is swept by `npm run suite sim/sweep`; here each ninth.
  it('survives single faults, and preview promises what comes', async () => {
    const topology = platform()
    const { setup, plan } = await planOn(topology)
    const report = await rehearse(plan, setup, ({ at }) => at % 9 === 0)
    expect(report.unfaithful).toEqual([])
    expect(report.unplanned).toEqual([])
    expect(report.stuck).toEqual([])
    expect(report.diverged).toEqual([])
    expect(report.cases).toBeGreaterThan(30)
  })
})
