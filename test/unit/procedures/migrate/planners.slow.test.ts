import { describe, expect, it } from 'vitest'
import { registryPaths } from '../../../../src/products/registry/paths.ts'
import { exit } from '../../../../src/os/exit.ts'
import { planRollback } from '../../../../src/run/undo.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import type { Simulation, Simulator } from '../../../../src/simulator/simulation.ts'
import { createFaultSampler } from '../../../../src/workflow/plans/rehearsal.ts'
import { example } from '../../../simulation/sweep/examples.ts'
import { withSimulator } from '../../products/simulatedRuntime.ts'

const members = ['r1', 'r2', 'r3']
const haproxy = (simulation: Simulation): string =>
  simulation.hosts['lb1']?.files['/etc/haproxy/haproxy.cfg']?.content ?? ''
const dtrRefuses = (simulation: Simulation): boolean =>
  (simulation.shared['dtr'] as { readonly readOnly?: boolean } | undefined)?.readOnly === true
const memberRefuses = (simulation: Simulation, host: string): boolean =>
  simulation.hosts[host]?.files[registryPaths.config]?.content.includes('readonly: { enabled: true }') ===
  true

describe('over to the open registry', () => {
  it('copies, closes DTR, copies the last images, leads clients over, and opens DTR again', async () => {
    const { plan, setup } = await example('cutover dtr-ha')
    const trusted = plan.steps.filter(({ kind }) => kind === 'registry.trust')
    expect(trusted).toHaveLength(8)
    expect(plan.steps.filter(step => !trusted.includes(step)).map(({ id }) => id)).toEqual([
      'registry.copy@d1:first',
      'loadBalancer.try@lb1',
      'dtr.close@d1',
      'registry.copy@d1:last',
      'loadBalancer.install@lb1',
      'loadBalancer.configure@lb1',
      'loadBalancer.finish@lb1',
      'dtr.open@d1',
    ])
    const { run, simulation } = await simulateRun(plan, setup, {})
    expect([...run.steps].filter(([, { failure }]) => failure)).toEqual([])
    expect(haproxy(simulation)).toMatch(/backend moved_https[\s\S]*server r1 198\.51\.100\.21:5000/)
    expect(haproxy(simulation)).not.toContain('backend dtr_https')
    expect(haproxy(simulation)).toContain('backend ucp_https')
    expect(dtrRefuses(simulation)).toBe(false)
  })

  it('has a way back to a DTR that takes pushes, until a balancer has led anybody over', async () => {
    const { plan, setup } = await example('cutover dtr-ha')
    const copies = plan.steps.filter(({ kind }) => kind === 'registry.copy')
    expect(copies).toHaveLength(2)
    const failing: Simulator = line =>
      line.argv[3] === 'runbook-haproxy-activate'
        ? exit(1, '', 'Job for haproxy.service failed.\n')
        : undefined
    const { run, events, simulation } = await simulateRun(plan, withSimulator(setup, failing), {})
    expect(run.steps.get('loadBalancer.configure@lb1')?.failure).toMatchObject({ why: 'exit' })
    expect(planRollback(plan, run, events).noReturn?.id).toBe('loadBalancer.configure@lb1')
    expect(dtrRefuses(simulation)).toBe(true)

    // One step earlier.
    const kept = plan.steps.filter(({ kind }) => !kind.startsWith('loadBalancer') && kind !== 'dtr.open')
    const ids = new Set(kept.map(({ id }) => id))
    const before = {
      ...plan,
      steps: kept.map(step => ({ ...step, needs: step.needs.filter(id => ids.has(id)) })),
    }
    const closed = await simulateRun(before, setup, {})
    expect(dtrRefuses(closed.simulation)).toBe(true)
    const back = planRollback(before, closed.run, closed.events)
    expect(back.noReturn).toBeUndefined()
    const undone = await simulateRun(back.plan, { ...setup, simulation: closed.simulation }, {})
    expect(dtrRefuses(undone.simulation)).toBe(false)
  })
})

it('goes back by closing every member, and opens them at the end', async () => {
  const { plan, setup } = await example('back dtr-ha')
  expect(plan.steps.map(({ id }) => id)).toEqual([
    'registry.copy@d1:first',
    'loadBalancer.try@lb1',
    ...members.map(host => `registry.close@${host}`),
    'registry.copy@d1:last',
    'loadBalancer.install@lb1',
    'loadBalancer.configure@lb1',
    'loadBalancer.finish@lb1',
    ...members.map(host => `registry.member@${host}`),
  ])
  const seen: boolean[] = []
  const watching: Simulator = (line, _, simulation) => {
    if (line.argv[3] === 'runbook-haproxy-activate')
      seen.push(...members.map(host => memberRefuses(simulation, host)))
    return undefined
  }
  const { run, simulation } = await simulateRun(plan, withSimulator(setup, watching), {})
  expect([...run.steps].filter(([, { failure }]) => failure)).toEqual([])
  expect(seen).toEqual([true, true, true])
  expect(haproxy(simulation)).toContain('backend dtr_https')
  expect(haproxy(simulation)).not.toContain('moved_https')
  expect(members.map(host => memberRefuses(simulation, host))).toEqual([false, false, false])
})

it.each(['cutover dtr-ha', 'back dtr-ha'])('%s comes through failures of its calls', async name => {
  const { plan, setup } = await example(name)
  const { cases, stuck, diverged } = await rehearse(plan, setup, createFaultSampler(20, 1))
  expect(cases).toBeGreaterThan(15)
  expect([stuck, diverged]).toEqual([[], []])
})
