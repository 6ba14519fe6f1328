import { describe, expect, it } from 'vitest'
import { findNodeOfHost, readEngineState, findSwarmOfHost } from '../../../../src/simulated/state/docker.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { resetProducts } from '../../../../src/procedures/reset/index.ts'
import { compilePlan } from '../../../../src/compile/compile.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { sayRemedies } from '../../../support/remedies.ts'
import { observe, createSetup, standing } from '../ucp/onSimulator.ts'
import { applied } from './onSimulator.ts'
import { plainSwarm } from './topology.ts'
import { healthOf, rowsOf } from '../../../support/members.ts'

const off = (simulation: Simulation, ...hosts: readonly string[]): Simulation => {
  for (const name of hosts) Object.assign(simulation.hosts[name] ?? {}, { up: false })
  simulation.clockMs += 60_000
  return simulation
}

async function readActual(simulation: Simulation, topology = plainSwarm()) {
  const facts = await observe(topology, createSetup(topology, simulation))
  const remedies = sayRemedies({ topology, facts, lost: [] })
  return { remedies, health: healthOf('Swarm', topology, facts), rows: rowsOf(topology, facts, /^Swarm/) }
}

describe('a swarm without UCP, as status tells it', () => {
  it('is well, short of a manager, or without a leader, and each names the way on', async () => {
    const well = await readActual(await standing(plainSwarm()))
    expect(well.health).toMatchObject({ product: 'Swarm', state: 'healthy', verdict: ['healthy'] })
    expect(well.rows.map(({ item, host, detail }) => `${item} ${host ?? ''}: ${detail}`)).toEqual([
      'Swarm manager m1: ready',
      'Swarm manager m2: ready',
      'Swarm manager m3: ready',
      'Swarm worker w1: ready',
      'Swarm worker w2: ready',
    ])
    const short = await readActual(off(await standing(plainSwarm()), 'm3'))
    expect(short.health).toMatchObject({ state: 'degraded' })
    expect(short.remedies).toContain('recover swarm-manager-loss')
    const lost = await readActual(off(await standing(plainSwarm()), 'm2', 'm3'))
    expect(lost.health).toMatchObject({ state: 'lost' })
    expect(lost.remedies).toContain('recover swarm-quorum-loss')
    expect(lost.rows[0]).toMatchObject({ host: 'm1', state: 'degraded', detail: 'sees no swarm leader' })
  })

  it('is drained without a word where the playbook says so', async () => {
    const topology = plainSwarm({ nodes: { m1: { availability: 'drain' } } })
    const { rows } = await readActual(await standing(topology), topology)
    expect(rows[0]).toMatchObject({ host: 'm1', state: 'ok', detail: 'ready, drain' })
  })
})

describe('autolock', () => {
  it('is turned on and off, its key in no word and no leak', async () => {
    const on = await applied(plainSwarm({ autolock: true }), await standing(plainSwarm()))
    expect([on.failures, on.did, on.second]).toEqual([[], ['swarm.autolock@m1'], []])
    const key = findSwarmOfHost(on.simulation, 'm1')?.swarm.unlockKey ?? ''
    expect(key).toMatch(/^SWMKEY-1-/)
    expect(on.argv.join('\n')).not.toContain(key)
    expect(on.leaks).toEqual([])
    const back = await applied(plainSwarm({ autolock: false }), on.simulation)
    expect([back.failures, back.did, back.second]).toEqual([[], ['swarm.autolock@m1'], []])
    expect(findSwarmOfHost(back.simulation, 'm1')?.swarm.unlockKey).toBeUndefined()
  })
})

describe('an upgrade of engines', () => {
  it('takes managers first, one at a time, and leaves each unlocked and as available as the playbook wants it', async () => {
    const topology = plainSwarm({ autolock: true, nodes: { m1: { availability: 'drain' } } })
    const simulation = await standing(topology)
    for (const host of ['w1', 'm1', 'm2', 'm3'])
      getOsState(simulation, host).packages['docker-ee'] = '5:18.09.9~3-0~ubuntu-bionic'
    const { did, failures, second, simulation: after, plan } = await applied(topology, simulation)
    expect(failures).toEqual([])
    expect(did).toEqual(['m1', 'm2', 'm3', 'w1'].map(host => `docker.upgrade@${host}`))
    expect(JSON.stringify(plan)).not.toContain('ucp')
    const m1 = plan.steps.find(({ id }) => id === 'docker.upgrade@m1')
    expect(JSON.stringify(m1?.run.at(-1))).toContain('"--availability","drain"')
    expect(['m1', 'm2', 'm3'].filter(host => readEngineState(after, host).halted)).toEqual([])
    expect(['m1', 'm2'].map(host => findNodeOfHost(after, host)?.node.availability)).toEqual([
      'drain',
      'active',
    ])
    expect(second).toEqual([])
  })
})

describe('reset', () => {
  it('makes every node leave, managers last, and looks for nothing of UCP', async () => {
    const topology = plainSwarm()
    const setup = createSetup(topology, await standing(topology))
    const plan = compilePlan(topology, 'f'.repeat(64), resetProducts, await observe(topology, setup))
    expect(plan.steps.map(({ id }) => id)).toEqual(
      ['w1', 'w2', 'm2', 'm3', 'm1'].map(host => `docker.leave@${host}`),
    )
    const done = await simulateRun(plan, setup, { guardProbes: true })
    expect(done.run.outcome).toBe('done')
    expect(findSwarmOfHost(done.simulation, 'm1')).toBeUndefined()
  })
})
