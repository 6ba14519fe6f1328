import { expect, it } from 'vitest'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { example, observe, planOf, createSetup } from '../dtr/onSimulator.ts'

it('waits for an installation that goes on without its bootstrapper, and begins no second one', async () => {
  const topology = example('dtr-ha')
  const setup = createSetup(topology)
  const plan = planOf(topology, await observe(topology, setup))
  setup.simulation.shared['ucpTrouble'] = 'leaves'
  const broken = await simulateRun(plan, setup, { guardProbes: true })
  expect(broken.run.steps.get('ucp.install@m1')?.failure?.why).toBe('exit')

  const simulation = structuredClone(broken.simulation)
  for (const host of Object.values(simulation.hosts)) host.jobs = {}
  const done = await simulateRun(plan, createSetup(topology, simulation), { guardProbes: true })
  expect(done.run.outcome).toBe('done')
  const ran = done.events.filter(one => one.kind === 'op-started' && one.step === 'ucp.install@m1')
  expect(ran).toEqual([])
})
