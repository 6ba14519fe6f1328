import { describe, expect, it } from 'vitest'
import { stoppedEngineFact } from '../../../../src/products/docker/stoppedEngine.ts'
import { clusterFact } from '../../../../src/products/dtr/facts.ts'
import { getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { powerCut } from '../../../../src/procedures/recover/powerCut.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { setEngineInactive } from '../../products/rawDamage.ts'
import { built, errors } from './onSimulator.ts'

const cluster = await built('dtr-ha')

function stopEngines(from: Simulation): Simulation {
  const simulation = structuredClone(from)
  for (const host of Object.keys(simulation.hosts)) setEngineInactive(simulation, host)
  return simulation
}

function change(more: (topology: Required<Pick<Topology, 'ucp' | 'dtr'>>) => Partial<Topology>): Topology {
  const { topology } = cluster
  const { ucp = expect.fail(), dtr = expect.fail() } = topology
  return { ...topology, ...more({ ucp, dtr }) }
}

const changes: readonly (readonly [string, Parameters<typeof change>[0]])[] = [
  [
    'd1 has replica',
    ({ dtr }) => ({
      dtr: {
        ...dtr,
        replicas: dtr.replicas.map(one =>
          one.host === 'd1' ? { ...one, host: 'w1', id: 'a'.repeat(12) } : one,
        ),
      },
    }),
  ],
  ['d1 has DTR 2.7.6', ({ dtr }) => ({ dtr: { ...dtr, version: '2.7.8' } })],
  ['m1 has UCP 3.2.6', ({ ucp }) => ({ ucp: { ...ucp, version: '3.2.7' } })],
  [
    'w1 has a different role',
    ({ ucp }) => ({ ucp: { ...ucp, managers: ['w1', 'm2', 'm3'], workers: ['w2'] } }),
  ],
  ['some members must be removed', () => ({ prune: true })],
]

describe('every engine is off', () => {
  it('allows the plan of the playbook that the disks show, with a warning', async () => {
    const observation = await cluster.observe(stopEngines(cluster.setup.simulation), products)
    expect(errors(observation)).toEqual([])
    expect(observation.findings.map(({ code }) => code)).toContain('RB1102')
  })

  it.each(changes)(
    'refuses a plan where %s, and the recipe starts what is there',
    async (difference, more) => {
      const simulation = stopEngines(cluster.setup.simulation)
      const topology = change(more)
      const refused = await cluster.observe(simulation, products, [], topology)
      expect(errors(refused).join('\n')).toMatch(new RegExp(`RB1101 .*, and ${difference}`))
      const waking = await cluster.observe(simulation, powerCut.products([]), [], topology)
      expect(errors(waking)).toEqual([])
      const { run, simulation: after } = await simulateRun(waking.plan, { ...cluster.setup, simulation }, {})
      expect(run.outcome).toBe('done')
      expect(getSimulatedDtr(after)).toEqual(getSimulatedDtr(simulation))
      expect(errors(await cluster.observe(after, products))).toEqual([])
    },
  )

  it('says nothing of engines that never were in a swarm', async () => {
    const simulation = createBareSimulation(cluster.topology)
    const { plan } = await cluster.observe(simulation, products)
    const steps = plan.steps.slice(0, plan.steps.findLastIndex(({ kind }) => kind === 'docker.install') + 1)
    const installed = await simulateRun({ ...plan, steps }, { ...cluster.setup, simulation }, {})
    const observation = await cluster.observe(stopEngines(installed.simulation), products)
    expect(observation.findings.filter(({ code }) => code.startsWith('RB110'))).toEqual([])
  })
})

it.each([
  [600, []],
  [180, ['d1', 'd2']],
])('waits at most %i s for started replicas, with %j lost', async (withinSeconds, lost) => {
  const { plan } = await cluster.observe(stopEngines(cluster.setup.simulation), powerCut.products(lost), lost)
  expect(plan.steps.find(({ kind }) => kind === 'dtr.awake')?.run).toMatchObject([{ withinSeconds }])
})

it('takes a data folder that was not read to its end for one that may hold anything', () => {
  const read = (stdout: string) => stoppedEngineFact.parse({ code: 0, stdout, stderr: '' }, undefined)
  expect(read('member\ncontainer dtr-nginx-0123456789ab mirror:5000/dtr-nginx:2.7.6 4443\nend\n')).toEqual({
    readable: true,
    member: true,
    manager: false,
    containers: { 'dtr-nginx-0123456789ab': { version: '2.7.6', httpsPort: 4443 } },
  })
  expect(read('member\n')).toMatchObject({ readable: false })
  expect(read('unreadable\nend\n')).toMatchObject({ readable: false })
})

it('takes a published port with nothing behind it for a replica that can be started', () => {
  const read = (stderr: string) => clusterFact.parse({ code: 35, stdout: '', stderr }, undefined)
  expect(read('curl: (35) OpenSSL SSL_connect: SSL_ERROR_SYSCALL in connection to 127.0.0.1:443')).toBeNull()
  expect(read('curl: (35) error:0A000410:SSL routines::sslv3 alert handshake failure')).toBeUndefined()
})
