import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { planOn, listDueOn } from '../ucp/onSimulator.ts'
import { listDueSteps } from '../dueSteps.ts'

/** Plan, run, and look again: what would run, what failed, and what a second apply would do. */
export async function applied(topology: Topology, before: Simulation) {
  const simulation = { ...before, hosts: { ...createBareSimulation(topology).hosts, ...before.hosts } }
  const { setup, facts, plan } = await planOn(topology, simulation)
  const runs = new Set(listDueSteps(plan, facts))
  const done = await simulateRun(plan, setup, { guardProbes: true })
  for (const host of Object.values(done.simulation.hosts)) host.jobs = {}
  return {
    setup,
    plan,
    simulation: done.simulation,
    argv: done.argv,
    leaks: done.leaks,
    did: plan.steps.filter(({ id }) => runs.has(id)).map(({ kind, host }) => `${kind}@${host}`),
    failures: [...done.run.steps].flatMap(([id, { failure }]) => (failure ? [[id, failure]] : [])),
    second: await listDueOn(topology, done.simulation),
  }
}
