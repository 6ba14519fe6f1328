import { beforeAll, expect, it } from 'vitest'
import { getEngineVersion } from '../../../src/catalog/docker/estate.ts'
import { products } from '../../../src/catalog/index.ts'
import { getSimulatedBalancer } from '../../../src/catalog/loadBalancer/state.ts'
import { getOsState } from '../../../src/catalog/os/bareHost.ts'
import { exit } from '../../../src/catalog/os/model.ts'
import type { Plan } from '../../../src/plan/step.ts'
import type { Estate, CommandModel } from '../../../src/twin/estate.ts'
import { simulateRun } from '../../../src/twin/play.ts'
import { type Built, built } from '../recover/onTwin.ts'

let cluster: Built
let plan: Plan
/** After an engine upgrade of m1 that failed when the balancer was to take it back. */
let failed: Estate

const refusesReturns: CommandModel = ({ argv }) =>
  argv[3] === 'runbook-haproxy-set' && argv[4] === 'ready' ? exit(1, '', 'refused\n') : undefined

async function run(steps: Plan, from: Estate, more: readonly CommandModel[] = []) {
  const estate = structuredClone(from)
  for (const host of Object.values(estate.hosts)) host.jobs = {}
  return simulateRun(steps, { ...cluster.stage, estate, models: [...more, ...cluster.stage.models] }, {})
}

function listDrained(estate: Estate): readonly string[] {
  return Object.entries(getSimulatedBalancer(estate, 'lb1')?.admin ?? {})
    .filter(([server, state]) => state === 'drain' && server.startsWith('ucp_https'))
    .map(([server]) => server)
}

beforeAll(async () => {
  cluster = await built('dtr-ha')
  const estate = structuredClone(cluster.stage.estate)
  for (const host of ['m1', 'm2', 'm3'])
    getOsState(estate, host).packages['docker-ee'] = '5:18.09.9~3-0~ubuntu-bionic'
  ;({ plan } = await cluster.look(estate, products))
  failed = (await run(plan, estate, [refusesReturns])).estate
  expect(listDrained(failed)).toEqual(['ucp_https/m1'])
})

it.each(['the same plan', 'a new plan'])(
  'touches no second manager by %s while the first stays out',
  async by => {
    const next = by === 'a new plan' ? (await cluster.look(failed, products)).plan : plan
    const stuck = await run(next, failed, [refusesReturns])
    expect(stuck.run.outcome).toBe('failed')
    expect(listDrained(stuck.estate)).toEqual(['ucp_https/m1'])
    expect(getEngineVersion(stuck.estate, 'm2')).toBe('18.09.9')

    const mended = await run(next, failed)
    expect(mended.run.outcome).toBe('done')
    expect(listDrained(mended.estate)).toEqual([])
  },
)
