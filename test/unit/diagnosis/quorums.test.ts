import { beforeAll, describe, expect, it } from 'vitest'
import { createBareSimulation, getOsState } from '../../../src/os/bareHost.ts'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import { computeQuorumMargins } from '../../../src/plan/quorum.ts'
import type { Json } from '../../../src/plan/step.ts'
import { dtr } from '../../../src/procedures/catalog/dtr.ts'
import { products } from '../../../src/procedures/catalog/products.ts'
import { majorityLoss } from '../../../src/procedures/recover/majorityLoss.ts'
import { quorumLoss } from '../../../src/procedures/recover/quorumLoss.ts'
import { siteRejoin } from '../../../src/procedures/recover/siteRejoin.ts'
import { simulateRun } from '../../../src/simulator/simulateRun.ts'
import type { Simulation } from '../../../src/simulator/simulation.ts'
import { formatQuorumRow } from '../../../src/views/quorumText.ts'
import type { Observation } from '../../../src/workflow/observe/observation.ts'
import { type Built, built, recovered } from '../procedures/recover/onSimulator.ts'

let cluster: Built
beforeAll(async () => {
  cluster = await built('dtr-ha')
})

function switchPower(simulation: Simulation, up: boolean, ...hosts: readonly string[]): Simulation {
  const changed = structuredClone(simulation)
  for (const host of hosts) Object.assign(changed.hosts[host] ?? {}, { up })
  changed.clockMs += 300_000
  return changed
}

const toLines = (margins: ReturnType<typeof computeQuorumMargins> = {}) =>
  Object.entries(margins).map(entry => formatQuorumRow(entry).join(' ').trim())
const countNow = ({ plan, facts }: Pick<Observation, 'plan' | 'facts'>) =>
  toLines(computeQuorumMargins(plan.quorums, facts))
const countAtEnd = ({ plan, facts }: Observation) => toLines(forecastPlan(plan, facts).at(-1)?.margins)
const forManagers = (count: string) =>
  expect.arrayContaining(
    ['swarm managers', "UCP's settings database (etcd)", "UCP's user database"].map(
      group => `${group} ${count}`,
    ),
  ) as unknown

describe('two of three managers are lost', () => {
  const lost = ['m1', 'm2']
  const damage = () => switchPower(cluster.setup.simulation, false, ...lost)

  it('counts them as members that are down until each group is repaired', async () => {
    const observation = await cluster.observe(damage(), quorumLoss.products(lost), lost)
    expect(countNow(observation)).toEqual([
      'swarm managers 0/3 up majority is lost',
      "UCP's settings database (etcd) 1/3 up majority is lost",
      "UCP's user database 1/3 up majority is lost",
    ])
    expect(countAtEnd(observation)).toEqual(forManagers('1/1 up tolerates no failure'))
  })

  it('counts them too if they were rebuilt', async () => {
    const simulation = structuredClone(cluster.setup.simulation)
    const bare = createBareSimulation(cluster.topology)
    for (const host of lost) Object.assign(simulation.hosts, { [host]: bare.hosts[host] })
    const observation = await cluster.observe(simulation, quorumLoss.products([]))
    expect(countNow(observation)).toContain("UCP's settings database (etcd) 1/3 up majority is lost")
    expect(countAtEnd(observation)).toEqual(forManagers('3/3 up tolerates 1 failure'))
  })

  it('does not give its majority to an etcd that could not be read', async () => {
    const simulation = damage()
    const { plan } = await cluster.observe(simulation, quorumLoss.products(lost), lost)
    const steps = plan.steps.slice(0, plan.steps.findIndex(({ kind }) => kind === 'docker.refound') + 1)
    const cut = await simulateRun({ ...plan, steps }, { ...cluster.setup, simulation }, {})
    const { facts } = await cluster.observe(cut.simulation, quorumLoss.products(lost), lost)
    const unread = new Map([...facts].filter(([key]) => !key.startsWith('ucp.etcd@')))
    expect(countNow({ plan, facts: unread }).slice(0, 2)).toEqual([
      'swarm managers 1/1 up tolerates no failure',
      "UCP's settings database (etcd) 1/3 up 2 in an unknown state",
    ])
  })

  it.each(['running', 'stopped'])(
    'counts none of them after the recovery, when one is back %s',
    async engine => {
      const { simulation } = await recovered(cluster, damage(), quorumLoss, lost)
      const back = switchPower(simulation, true, 'm1')
      Object.assign(getOsState(back, 'm1').services['docker'] ?? {}, { active: engine === 'running' })
      expect(countNow(await cluster.observe(back, products))).toEqual(
        forManagers('1/1 up tolerates no failure'),
      )
      const rejoin = await cluster.observe(back, siteRejoin.products(['m2']), ['m2'])
      expect(countNow(rejoin)).toEqual(forManagers('1/1 up tolerates no failure'))
      expect(countAtEnd(rejoin)).toEqual(forManagers('2/2 up tolerates no failure'))
    },
  )
})

it('does not count replicas that an emergency repair has dropped', async () => {
  const lost = ['d1', 'd2']
  const damaged = switchPower(cluster.setup.simulation, false, ...lost)
  const { simulation } = await recovered(cluster, damaged, majorityLoss, lost)
  expect(countNow(await cluster.observe(simulation, products))).toContain(
    'DTR database 1/1 up tolerates no failure',
  )
  const rejoin = await cluster.observe(switchPower(simulation, true, ...lost), siteRejoin.products([]))
  expect(countNow(rejoin)).toContain('DTR database 1/1 up tolerates no failure')
  expect(countAtEnd(rejoin)).toContain('DTR database 3/3 up tolerates 1 failure')
})

it("does not call the majority of DTR's database lost while it accepts writes", async () => {
  const { facts } = await cluster.observe(cluster.setup.simulation, products)
  const withoutWebServers = new Map(
    [...facts].map(([key, answer]): [string, Json] => {
      if (/^dtr\.ping@d[12]/.test(key)) return [key, null]
      const isAboutContainers = /^dtr\.replica@d[12]/.test(key)
      return [
        key,
        isAboutContainers
          ? (JSON.parse(JSON.stringify(answer).replace('"running":true', '"running":false')) as Json)
          : answer,
      ]
    }),
  )
  const margins = computeQuorumMargins(dtr.quorums(cluster.topology, withoutWebServers), withoutWebServers)
  expect(toLines(margins)).toEqual(['DTR database 3/3 up tolerates 1 failure'])
})
