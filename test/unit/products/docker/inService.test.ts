import { beforeAll, expect, it } from 'vitest'
import { getEngineVersion } from '../../../../src/simulated/state/docker.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { getSimulatedBalancer } from '../../../../src/simulated/state/balancer.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { exit } from '../../../../src/os/exit.ts'
import type { Plan } from '../../../../src/plan/step.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import type { Simulation, Simulator } from '../../../../src/simulator/simulation.ts'
import { type Built, built } from '../../procedures/recover/onSimulator.ts'

let cluster: Built
let plan: Plan
/** After an engine upgrade of m1 that failed when the balancer was to take it back. */
let failed: Simulation

const refusesReturns: Simulator = ({ argv }) =>
  argv[3] === 'runbook-haproxy-set' && argv[4] === 'ready' ? exit(1, '', 'refused\n') : undefined

async function run(steps: Plan, from: Simulation, more: readonly Simulator[] = []) {
  const simulation = structuredClone(from)
  for (const host of Object.values(simulation.hosts)) host.jobs = {}
  return simulateRun(
    steps,
    { ...cluster.setup, simulation, simulators: [...more, ...cluster.setup.simulators] },
    {},
  )
}

function listDrained(simulation: Simulation): readonly string[] {
  return Object.entries(getSimulatedBalancer(simulation, 'lb1')?.admin ?? {})
    .filter(([server, state]) => state === 'drain' && server.startsWith('ucp_https'))
    .map(([server]) => server)
}

beforeAll(async () => {
  cluster = await built('dtr-ha')
  const simulation = structuredClone(cluster.setup.simulation)
  for (const host of ['m1', 'm2', 'm3'])
    getOsState(simulation, host).packages['docker-ee'] = '5:18.09.9~3-0~ubuntu-bionic'
  ;({ plan } = await cluster.observe(simulation, products))
  failed = (await run(plan, simulation, [refusesReturns])).simulation
  expect(listDrained(failed)).toEqual(['ucp_https/m1'])
})

it.each(['the same plan', 'a new plan'])(
  'touches no second manager by %s while the first stays out',
  async by => {
    const next = by === 'a new plan' ? (await cluster.observe(failed, products)).plan : plan
    const stuck = await run(next, failed, [refusesReturns])
    expect(stuck.run.outcome).toBe('failed')
    expect(listDrained(stuck.simulation)).toEqual(['ucp_https/m1'])
    expect(getEngineVersion(stuck.simulation, 'm2')).toBe('18.09.9')

    const mended = await run(next, failed)
    expect(mended.run.outcome).toBe('done')
    expect(listDrained(mended.simulation)).toEqual([])
  },
)
