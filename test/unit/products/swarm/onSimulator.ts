import { collectFindings } from '../../../../src/compile/compile.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { observe, planOf, products, createSetup } from '../ucp/onSimulator.ts'

/** Plan, run, and look again: what would run, what failed, and what a second apply would do. */
export async function applied(topology: Topology, before: Simulation) {
  const simulation = { ...before, hosts: { ...createBareSimulation(topology).hosts, ...before.hosts } }
  const setup = createSetup(topology, simulation)
  const facts = await observe(topology, setup)
  const plan = planOf(topology, facts)
  const runs = new Set(forecastPlan(plan, facts).flatMap(({ step, will }) => (will === 'hold' ? [] : [step])))
  const done = await simulateRun(plan, setup, { guardProbes: true })
  for (const host of Object.values(done.simulation.hosts)) host.jobs = {}
  const after = await observe(topology, createSetup(topology, done.simulation))
  return {
    setup,
    plan,
    simulation: done.simulation,
    argv: done.argv,
    leaks: done.leaks,
    did: plan.steps.filter(({ id }) => runs.has(id)).map(({ kind, host }) => `${kind}@${host}`),
    failures: [...done.run.steps].flatMap(([id, { failure }]) => (failure ? [[id, failure]] : [])),
    second: forecastPlan(planOf(topology, after), after).filter(({ will }) => will !== 'hold'),
  }
}

/** The errors that stop a plan for this simulation. */
export async function refused(topology: Topology, simulation: Simulation): Promise<readonly string[]> {
  return collectFindings(topology, products, await observe(topology, createSetup(topology, simulation)))
    .filter(({ severity }) => severity === 'error')
    .map(({ code, message }) => `${code} ${message}`)
}
