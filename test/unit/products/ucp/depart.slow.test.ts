import { describe, expect, it } from 'vitest'
import { ensureEngineState, findNodeOfHost } from '../../../../src/simulated/state/docker.ts'
import { collectFindings } from '../../../../src/compile/compile.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import type { Simulation, SimulatedHost } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import { setHostDown } from '../rawDamage.ts'
import {
  observe,
  planOf,
  products,
  createSetup,
  standing,
  getSwarm,
  listFindingsOn,
  planOn,
  runOn,
} from './onSimulator.ts'
import { platform } from './topology.ts'

const NODES_WITH_M4 = ['m1 manager', 'm2 manager', 'm4 manager', 'w1 worker', 'w2 worker']

const names = (simulation: Simulation): string[] =>
  Object.values(getSwarm(simulation).nodes)
    .map(({ hostname, role }) => `${hostname} ${role}`)
    .sort()

/** The platform with these managers and workers; hosts that are neither stay in the playbook. */
function changed(
  managers: readonly string[],
  workers: readonly string[],
  more: Partial<Topology> = {},
): Topology {
  const all = platform()
  const extra = [...managers, ...workers].filter(name => !all.hosts[name])
  const hosts = {
    ...all.hosts,
    ...Object.fromEntries(
      extra.map((name, i) => [
        name,
        { name, address: `10.0.1.${11 + i}`, port: 22, user: 'root', roles: [], sudo: 'no' as const },
      ]),
    ),
  }
  return platform({
    hosts,
    docker: { ...all.docker, hosts: [...managers, ...workers] },
    roles: { manager: managers, worker: workers },
    ...(all.ucp ? { ucp: { ...all.ucp, managers, workers } } : {}),
    ...more,
  })
}

function withHosts(simulation: Simulation, topology: Topology): Simulation {
  const fresh = createBareSimulation(topology)
  // What was asked of a host in an earlier run has other names; here all runs have one name.
  const hosts = Object.fromEntries(
    Object.entries(simulation.hosts).map(([name, host]): [string, SimulatedHost] => [
      name,
      { ...host, jobs: {} },
    ]),
  )
  return { ...simulation, hosts: { ...fresh.hosts, ...hosts } }
}

/** Plan, run, and look again: what a second apply would do. */
async function applied(topology: Topology, simulation: Simulation) {
  const { setup, facts, plan } = await planOn(topology, withHosts(simulation, topology))
  const forecasts = forecastPlan(plan, facts)
  const done = await simulateRun(plan, setup, { guardProbes: true })
  const failures = [...done.run.steps].flatMap(([id, { failure }]) => (failure ? [[id, failure]] : []))
  const again = createSetup(topology, done.simulation)
  const after = await observe(topology, again)
  const second = forecastPlan(planOf(topology, after), after).filter(({ will }) => will !== 'hold')
  const willRun = plan.steps.filter(step =>
    forecasts.some(one => one.step === step.id && one.will !== 'hold'),
  )
  const lowest = Math.min(
    ...forecasts
      .flatMap(one => Object.values(one.lowest).filter(({ members }) => members > 0))
      .map(m => m.spare),
  )
  return { setup, plan, facts, done, failures, second, willRun, lowest, after }
}

describe('a standing cluster', () => {
  it('takes two more managers and a worker, one manager at a time, through a healthy one', async () => {
    const simulation = await standing(platform())
    const topology = changed(['m1', 'm2', 'm3', 'm4', 'm5'], ['w1', 'w2', 'w3'])
    const first = simulation.hosts['m1']
    if (first) (first.state['docker'] as { containers: object }).containers = {}
    const { done, failures, second, willRun } = await applied(topology, simulation)
    expect(failures).toEqual([])
    expect(names(done.simulation)).toHaveLength(8)
    expect(willRun.map(({ id }) => id).filter(id => id.startsWith('ucp.'))).toEqual([
      'ucp.join@m4',
      'ucp.join@m5',
      'ucp.join@w3',
    ])
    expect(second).toEqual([])
  })

  it('names strangers and removes none of them unasked', async () => {
    const simulation = await standing(platform())
    const topology = changed(['m1', 'm2', 'm3'], ['w1'])
    const { done, willRun, after } = await applied(topology, simulation)
    expect(names(done.simulation)).toContain('w2 worker')
    expect(willRun).toEqual([])
    expect(collectFindings(topology, products, after).map(({ code }) => code)).toContain('RB0846')
  })

  it('counts a dead manager that the playbook does not name any more: it votes on', async () => {
    const simulation = await standing(platform())
    setHostDown(simulation, 'm3')
    const topology = changed(['m1', 'm2', 'm4'], ['w1', 'w2'])
    const { facts, plan } = await applied(topology, simulation)
    const joined = forecastPlan(plan, facts).find(({ step }) => step === 'ucp.join@m4')
    expect(joined?.margins['swarm raft']).toEqual({ up: 3, members: 4, spare: 0 })
    expect(joined?.margins['UCP etcd']).toEqual({ up: 3, members: 4, spare: 0 })
  })

  it('promotes the workers that the playbook names as managers', async () => {
    const topology = changed(['m1', 'm2', 'm3', 'w1', 'w2'], [])
    const { facts, willRun, failures, second } = await applied(topology, await standing(platform()))
    expect(collectFindings(topology, products, facts).filter(({ severity }) => severity === 'error')).toEqual(
      [],
    )
    expect(willRun.map(step => step.title)).toContain(
      'Promote the worker w2 to a manager and wait until its UCP is healthy',
    )
    expect([...failures, ...second]).toEqual([])
  })

  it('refuses to make a worker of a manager by joining it again, and names the way', async () => {
    const simulation = await standing(platform())
    const topology = changed(['m1', 'm2', 'w1'], ['m3', 'w2'])
    const facts = await observe(topology, createSetup(topology, simulation))
    const output = collectFindings(topology, products, facts).filter(({ severity }) => severity === 'error')
    const id = (host: string): string => findNodeOfHost(simulation, host)?.id ?? ''
    expect(output.map(({ code, help }) => `${code} ${help?.split(';')[0] ?? ''}`)).toEqual([
      `RB0844 once all other managers are healthy, run on m1: docker node demote ${id('m3')}`,
      `RB0844 on m1: docker node promote ${id('w1')}`,
    ])
  })

  it('takes no registry along of which the playbook says nothing', async () => {
    const simulation = await standing(platform())
    ensureEngineState(simulation, 'w2').containers['dtr-registry-5f3a0c9d1e27'] = {
      image: 'docker/dtr-registry:2.7.6',
      startsMs: 0,
      healthyMs: null,
      exitCode: null,
      labels: {},
    }
    const { dtr: _, ...topology } = changed(['m1', 'm2', 'm3'], ['w1'], { prune: true })
    const facts = await observe(topology, createSetup(topology, simulation))
    const refused = (one: Topology) =>
      collectFindings(one, products, facts)
        .filter(({ severity }) => severity === 'error')
        .map(({ code }) => code)
    expect(refused(topology)).toEqual(['RB0834'])
    expect(refused({ ...topology, accepts: [{ code: 'RB0834', reason: 'backed up' }] })).toEqual([])
  })

  it('takes no registry along whose hosts were taken out of the playbook together with it', async () => {
    const simulation = await standing(platform())
    const { dtr: _, ...without } = changed(['m1', 'm2', 'm3'], ['w1'], { prune: true })
    const { w2: __, ...hosts } = without.hosts
    const topology = { ...without, hosts }
    const refused = async () =>
      (await listFindingsOn(topology, simulation))
        .filter(({ severity }) => severity === 'error')
        .map(({ code, message }) => `${code} ${message.split(',')[0] ?? ''}`)
    expect(await refused()).toEqual([])
    getSwarm(simulation).networks = ['dtr-ol']
    expect(await refused()).toEqual(['RB0834 apply would remove w2 from the swarm'])
  })

  it('lets a worker go: drained, out by its own word, removed, its host clean', async () => {
    const simulation = await standing(platform())
    const w2 = Object.values(getSwarm(simulation).nodes).find(({ hostname }) => hostname === 'w2')
    if (w2) w2.tasks = ['web.1', 'ucp-worker-agent-x.1']
    const topology = changed(['m1', 'm2', 'm3'], ['w1'], { absent: { replicas: [], nodes: ['w2'] } })
    const { done, failures, second, willRun, setup, plan } = await applied(topology, simulation)
    expect(failures).toEqual([])
    expect(willRun.map(({ title, risk }) => `${risk}: ${title}`)).toEqual([
      'interrupts: Drain w2 and wait until no task runs on it',
      'irreversible: Make w2 leave the swarm',
      "irreversible: Remove w2 from the swarm's node list",
      "irreversible: Delete UCP's containers and volumes on w2",
    ])
    expect(names(done.simulation)).not.toContain('w2 worker')
    expect((done.simulation.hosts['w2']?.state['docker'] as { containers: object }).containers).toEqual({})
    expect(second).toEqual([])
    const swept = await rehearse(plan, setup, ({ at }) => at % 3 === 0)
    expect([swept.stuck, swept.diverged, swept.unplanned, swept.unfaithful]).toEqual([[], [], [], []])
    expect(swept.cases).toBeGreaterThan(10)
  })

  it('may take a host back that left', async () => {
    const simulation = await standing(platform())
    const out = changed(['m1', 'm2', 'm3'], ['w1'], { absent: { replicas: [], nodes: ['w2'] } })
    const { done } = await applied(out, simulation)
    const back = await applied(platform(), done.simulation)
    expect(back.failures).toEqual([])
    expect(names(back.done.simulation)).toContain('w2 worker')
  })

  it('swaps a live manager for a new one: the new one first, then demote, reconcile, drain, leave', async () => {
    const simulation = await standing(platform())
    const topology = changed(['m1', 'm2', 'm4'], ['w1', 'w2'], { absent: { replicas: [], nodes: ['m3'] } })
    const { done, failures, second, willRun, lowest, setup, plan } = await applied(topology, simulation)
    expect(failures).toEqual([])
    expect(willRun.map(({ kind }) => kind).filter(kind => kind.startsWith('ucp.'))).toEqual([
      'ucp.joinManager',
      'ucp.demote',
      'ucp.drain',
      'ucp.leave',
      'ucp.strikeLeft',
      'ucp.sweep',
    ])
    expect(names(done.simulation)).toEqual(NODES_WITH_M4)
    expect(lowest).toBe(1)
    expect(second).toEqual([])
    const swept = await rehearse(plan, setup, ({ at }) => at % 7 === 0)
    expect([swept.stuck, swept.diverged, swept.unplanned, swept.unfaithful]).toEqual([[], [], [], []])
  })

  it('replaces a manager that died: removed first, then the new one joins', async () => {
    const simulation = await standing(platform())
    setHostDown(simulation, 'm3')
    const topology = changed(['m1', 'm2', 'm4'], ['w1', 'w2'], { absent: { replicas: [], nodes: ['m3'] } })
    const { done, failures, second, willRun, lowest } = await applied(topology, simulation)
    expect(failures).toEqual([])
    expect(willRun.filter(({ id }) => id.startsWith('ucp.')).map(({ title }) => title)).toEqual([
      'Demote m3, which is down',
      "Remove m3 from the swarm's node list; its host is not touched, and keeps its swarm state",
      'Join m4 as a manager and wait until its UCP is healthy',
    ])
    expect(names(done.simulation)).toEqual(NODES_WITH_M4)
    expect(lowest).toBe(0)
    expect(second).toEqual([])
  })

  it('replaces a manager whose machine was built anew under its old name', async () => {
    const simulation = await standing(platform())
    const fresh = createBareSimulation(platform()).hosts['m3']
    if (fresh) simulation.hosts['m3'] = fresh
    const { done, failures, second, willRun } = await applied(platform(), simulation)
    expect(failures).toEqual([])
    expect(willRun.map(({ kind }) => kind)).toEqual([
      'docker.install',
      'images.pull',
      'ucp.demote',
      'ucp.strike',
      'ucp.joinManager',
    ])
    expect(names(done.simulation).filter(name => name.startsWith('m3'))).toEqual(['m3 manager'])
    expect(second).toEqual([])
  })

  it('with --prune takes out what the playbook does not name, an unknown host too', async () => {
    const simulation = await standing(platform())
    const topology = changed(['m1', 'm2', 'm3'], ['w1'], { prune: true })
    const { hosts } = topology
    const without = Object.fromEntries(Object.entries(hosts).filter(([name]) => name !== 'w2'))
    const { done, failures, willRun } = await applied({ ...topology, hosts: without }, simulation)
    expect(failures).toEqual([])
    expect(willRun.map(({ kind }) => kind)).toEqual(['ucp.drain', 'ucp.strike'])
    expect(names(done.simulation)).not.toContain('w2 worker')
  })

  it('does not give up a live manager while another is down', async () => {
    const simulation = await standing(platform())
    const topology = changed(['m1', 'm2'], ['w1', 'w2'], { absent: { replicas: [], nodes: ['m3'] } })
    setHostDown(simulation, 'm2')
    const done = await runOn(topology, simulation)
    expect(done.run.outcome).not.toBe('done')
    expect(names(done.simulation)).toContain('m3 manager')
  })

  it('refuses to lose the last manager it could work through', async () => {
    const simulation = await standing(platform())
    const topology = changed(['m4', 'm5', 'm6'], ['w1', 'w2'], {
      absent: { replicas: [], nodes: ['m1', 'm2', 'm3'] },
    })
    const facts = await observe(topology, createSetup(topology, withHosts(simulation, topology)))
    expect(collectFindings(topology, products, facts).map(({ code }) => code)).toContain('RB0848')
  })
})
