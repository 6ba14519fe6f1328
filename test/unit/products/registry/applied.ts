import { listPushPullTestQueries } from '../../../../src/products/registry/client.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { secret as canary, example, observe, planOf, createSetup } from '../dtr/onSimulator.ts'
import { healthOf, rowsOf } from '../../../support/members.ts'

/** The worked example as it is, and in containers on engines that the playbook installs. */
export function contained() {
  const asPackage = example('registry-ha')
  const { registry } = asPackage
  if (!registry) throw new Error('registry-ha has a registry')
  const inContainer: Topology = {
    ...asPackage,
    docker: {
      version: '20.10',
      hosts: registry.hosts,
      install: { manager: 'apt', packages: ['docker.io'] },
    },
    registry: { ...registry, image: 'registry:2.8' },
  }
  return { asPackage, registry, inContainer }
}

/** Applies a playbook: the ids of the steps that had something to do, and what is there afterwards. */
export async function apply(topology: Topology, before: Simulation, secret = canary) {
  const setup = { ...createSetup(topology, structuredClone(before)), secret }
  for (const host of Object.values(setup.simulation.hosts)) host.jobs = {}
  const facts = await observe(topology, setup)
  const plan = planOf(topology, facts)
  const forecasts = forecastPlan(plan, facts)
  const done = await simulateRun(plan, setup, {})
  return {
    plan,
    facts,
    did: plan.steps.filter((_, i) => forecasts[i]?.will !== 'hold').map(({ id }) => id),
    failures: [...done.run.steps].flatMap(([id, { failure }]) => (failure ? [[id, failure.why]] : [])),
    simulation: done.simulation,
  }
}

/** The rows and the verdict that `status` gives of the registry. */
export async function statusOf(topology: Topology, simulation: Simulation) {
  const facts = await observe(topology, createSetup(topology, simulation), observed =>
    listPushPullTestQueries(topology, observed),
  )
  return {
    facts,
    rows: rowsOf(topology, facts, /^(registry|push and pull)$/),
    health: healthOf('registry', topology, facts),
  }
}
