import { describe, expect, it } from 'vitest'
import { ensureEngineState, startSwarm } from '../../../../src/simulated/state/docker.ts'
import { createBareSimulation, getOsState } from '../../../../src/os/bareHost.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import { standing, getSwarm, refused } from '../ucp/onSimulator.ts'
import { applied } from './onSimulator.ts'
import { plainSwarm } from './topology.ts'

const members = (simulation: Simulation): string =>
  Object.values(getSwarm(simulation).nodes)
    .map(({ hostname, role }) => `${hostname} ${role}`)
    .sort()
    .join(', ')

describe('a swarm of plain engines', () => {
  it('begins on the first manager, takes managers one by one and workers together, and is whole then', async () => {
    const topology = plainSwarm({ nodes: { w1: { labels: { disk: 'ssd', zone: 'a' } } } })
    const { plan, setup, simulation, failures, second } = await applied(
      topology,
      createBareSimulation(topology),
    )
    expect(failures).toEqual([])
    const own = plan.steps.filter(({ kind }) => kind.startsWith('swarm.'))
    expect(own.map(({ id, needs }) => [id, needs.filter(need => need.startsWith('swarm.'))])).toEqual([
      ['swarm.init@m1', []],
      ['swarm.join@m2', ['swarm.init@m1']],
      ['swarm.join@m3', ['swarm.join@m2']],
      ['swarm.join@w1', ['swarm.join@m3']],
      ['swarm.join@w2', ['swarm.join@m3']],
      ['swarm.node@w1', ['swarm.join@w1']],
    ])
    expect(members(simulation)).toBe('m1 manager, m2 manager, m3 manager, w1 worker, w2 worker')
    expect(second).toEqual([])
    const swept = await rehearse(plan, setup, ({ at }) => at % 5 === 0)
    expect([swept.stuck, swept.diverged, swept.unplanned, swept.unfaithful]).toEqual([[], [], [], []])
    expect(swept.cases).toBeGreaterThan(10)
  })

  it('is started with the interfaces, ranges and port of the playbook, which nothing changes later', async () => {
    const spec = { advertiseAddr: 'eth1', defaultAddrPool: ['10.20.0.0/16'], dataPathPort: 7789 }
    const topology = plainSwarm(spec)
    const { plan, simulation } = await applied(topology, createBareSimulation(topology))
    expect(JSON.stringify(plan.steps.find(({ id }) => id === 'swarm.init@m1')?.run)).toContain(
      JSON.stringify(
        JSON.stringify({
          ListenAddr: '0.0.0.0:2377',
          AdvertiseAddr: 'eth1',
          DataPathPort: 7789,
          DefaultAddrPool: ['10.20.0.0/16'],
          SubnetSize: 24,
        }),
      ),
    )
    expect(await refused(topology, simulation)).toEqual([])
    expect(
      await refused(plainSwarm({ ...spec, dataPathPort: 4789, defaultAddrPool: ['10.0.0.0/8'] }), simulation),
    ).toEqual([
      'RB0813 the swarm was created with the setting defaultAddrPool = [10.20.0.0/16], but the playbook says [10.0.0.0/8]',
      'RB0813 the swarm was created with the setting dataPathPort = 7789, but the playbook says 4789',
    ])
  })

  it('changes roles: promotes first, demotes while all others are there', async () => {
    const topology = plainSwarm({ managers: ['m1', 'm2', 'w1'], workers: ['m3', 'w2'] })
    const { did, failures, simulation, second } = await applied(topology, await standing(plainSwarm()))
    expect(failures).toEqual([])
    expect(did).toEqual(['swarm.promote@w1', 'swarm.demote@m1'])
    expect(members(simulation)).toBe('m1 manager, m2 manager, m3 worker, w1 manager, w2 worker')
    expect(second).toEqual([])
  })

  it('replaces a manager whose machine was built anew under its old name', async () => {
    const simulation = await standing(plainSwarm())
    const fresh = createBareSimulation(plainSwarm()).hosts['m3']
    if (fresh) simulation.hosts['m3'] = fresh
    const { did, failures, second } = await applied(plainSwarm(), simulation)
    expect(failures).toEqual([])
    expect(did).toEqual(['docker.install@m3', 'swarm.demote@m1', 'swarm.strike@m1', 'swarm.joinManager@m3'])
    expect(second).toEqual([])
  })

  it('lets go who is absent: a live manager last, and leaves nothing of UCP to be swept', async () => {
    const topology = plainSwarm({ managers: ['m1', 'm2', 'm4'] }, { absent: { replicas: [], nodes: ['m3'] } })
    const { did, plan, failures, simulation, second } = await applied(topology, await standing(plainSwarm()))
    expect(failures).toEqual([])
    expect(plan.steps.filter(({ kind }) => kind.startsWith('ucp.'))).toEqual([])
    expect(did).toEqual([
      'docker.install@m4',
      'swarm.joinManager@m4',
      'swarm.demote@m1',
      'swarm.drain@m1',
      'swarm.leave@m3',
      'swarm.strikeLeft@m3',
    ])
    expect(members(simulation)).toBe('m1 manager, m2 manager, m4 manager, w1 worker, w2 worker')
    expect(second).toEqual([])
  })

  it('takes a swarm that is there as it is, whoever of its managers began it', async () => {
    const bare = createBareSimulation(plainSwarm())
    const installed = await applied({ ...plainSwarm(), swarm: undefined } as unknown as Topology, bare)
    startSwarm(installed.simulation, 'm2', '10.0.0.12')
    const { did, failures } = await applied(plainSwarm(), installed.simulation)
    expect(failures).toEqual([])
    expect(did).toEqual([
      'swarm.joinManager@m1',
      'swarm.joinManager@m3',
      'swarm.joinWorker@w1',
      'swarm.joinWorker@w2',
    ])
  })

  it('refuses hosts of another swarm by name, and a playbook that keeps no manager', async () => {
    const simulation = await standing(plainSwarm())
    ensureEngineState(simulation, 'w2').swarm = null
    startSwarm(simulation, 'w2', '10.0.0.15')
    expect(await refused(plainSwarm(), simulation)).toEqual([
      'RB0840 host w2 belongs to another swarm (managers: 10.0.0.15:2377), not to the swarm of manager m1',
    ])
    const turned = plainSwarm({ managers: ['w1'], workers: ['m1', 'm2', 'm3'] })
    expect(await refused(turned, await standing(plainSwarm()))).toEqual([
      "RB0848 demoting m1, m2, m3 would leave the swarm without a manager, because the playbook's new managers have not joined as managers yet",
    ])
  })

  it('is refused before any change when two of its three managers were rebuilt', async () => {
    const simulation = await standing(plainSwarm())
    const { m2, m3 } = createBareSimulation(plainSwarm()).hosts
    Object.assign(simulation.hosts, { m2, m3 })
    expect(await refused(plainSwarm(), simulation)).toEqual([
      expect.stringContaining('RB0809 the swarm cannot regain its quorum: 2 of its 3 managers (m2, m3)'),
    ])
  })

  it('waits for its managers after all engines were off, and starts no second one', async () => {
    const simulation = await standing(plainSwarm())
    for (const host of ['m1', 'm2', 'm3', 'w1', 'w2'])
      getOsState(simulation, host).services['docker'] = { active: false, enabled: true }
    const { failures, simulation: after } = await applied(plainSwarm(), simulation)
    expect(failures).toEqual([])
    expect(Object.keys(after.shared['swarms'] as object)).toHaveLength(1)
  })
})
