import { collectFindings } from '../../../src/catalog/compile.ts'
import { createBareEstate } from '../../../src/catalog/os/bareHost.ts'
import { forecastPlan } from '../../../src/plan/preview.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import type { Estate } from '../../../src/twin/estate.ts'
import { simulateRun } from '../../../src/twin/play.ts'
import { look, planOf, products, stageOf } from '../ucp/onTwin.ts'

/** Plan, run, and look again: what would run, what failed, and what a second apply would do. */
export async function applied(topology: Topology, before: Estate) {
  const estate = { ...before, hosts: { ...createBareEstate(topology).hosts, ...before.hosts } }
  const stage = stageOf(topology, estate)
  const facts = await look(topology, stage)
  const plan = planOf(topology, facts)
  const runs = new Set(forecastPlan(plan, facts).flatMap(({ step, will }) => (will === 'hold' ? [] : [step])))
  const done = await simulateRun(plan, stage, { guardProbes: true })
  for (const host of Object.values(done.estate.hosts)) host.jobs = {}
  const after = await look(topology, stageOf(topology, done.estate))
  return {
    stage,
    plan,
    estate: done.estate,
    argv: done.argv,
    leaks: done.leaks,
    did: plan.steps.filter(({ id }) => runs.has(id)).map(({ kind, host }) => `${kind}@${host}`),
    failures: [...done.run.steps].flatMap(([id, { failure }]) => (failure ? [[id, failure]] : [])),
    second: forecastPlan(planOf(topology, after), after).filter(({ will }) => will !== 'hold'),
  }
}

/** The errors that stop a plan for this estate. */
export async function refused(topology: Topology, estate: Estate): Promise<readonly string[]> {
  return collectFindings(topology, products, await look(topology, stageOf(topology, estate)))
    .filter(({ severity }) => severity === 'error')
    .map(({ code, message }) => `${code} ${message}`)
}
