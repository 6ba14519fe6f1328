import { beforeAll, describe, expect, it } from 'vitest'
import { collectFindings } from '../../../../src/compile/compile.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { checkPlaybookRules } from '../../../../src/procedures/catalog/rules.ts'
import { simulateReplicaCrash, getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { findContainerOnHost, ensureEngineState } from '../../../../src/simulated/state/docker.ts'
import { updateStorageHost } from '../../../../src/simulated/state/storage.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { countQuorum } from '../../../../src/plan/quorum.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Facts } from '../../../../src/plan/fact.ts'
import type { Plan, Step } from '../../../../src/plan/step.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { type SimulatedRun, simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { CANARY, example, observe, planOf, createSetup } from './onSimulator.ts'
import { rowsOf } from '../../../support/members.ts'

const topology = example('dtr-ha')
const [r1, r2, r3] = topology.dtr?.replicas ?? []
if (!r1 || !r2 || !r3) throw new Error('dtr-ha has three replicas')
const ids = [r1.id, r2.id, r3.id]

const failuresOf = (done: SimulatedRun) =>
  [...done.run.steps].flatMap(([id, step]) => (step.failure ? [[id, step.failure] as const] : []))
async function apply(simulation: Simulation): Promise<{ done: SimulatedRun; plan: Plan; facts: Facts }> {
  const setup = createSetup(topology, structuredClone(simulation))
  // Another run has another name, and so other jobs.
  for (const host of Object.values(setup.simulation.hosts)) host.jobs = {}
  const facts = await observe(topology, setup)
  const plan = planOf(topology, facts)
  return { plan, facts, done: await simulateRun(plan, setup, { guardProbes: true }) }
}
const codes = (facts: Facts) =>
  collectFindings(topology, products, facts)
    .filter(one => one.severity !== 'note')
    .map(one => one.code)

describe('a registry on the simulator', () => {
  let bare: Awaited<ReturnType<typeof apply>>
  let whole: Simulation
  beforeAll(async () => {
    bare = await apply(createSetup(topology).simulation)
    whole = bare.done.simulation
  })
  const changed = (change: (simulation: Simulation) => void): Simulation => {
    const simulation = structuredClone(whole)
    change(simulation)
    return simulation
  }

  it('begins UCP on a host that has its images, while others still get theirs', () => {
    const needsOf = (id: string): readonly string[] =>
      bare.plan.steps.find(step => step.id === id)?.needs.filter(need => need.startsWith('images.')) ?? []
    expect(needsOf('ucp.install@m1')).toEqual(['images.pull@m1:ucp-3.2.6'])
    expect(needsOf('ucp.join@m2')).toEqual(['images.pull@m2:ucp-3.2.6'])
    expect(needsOf('ucp.join@d1')).toEqual(['images.pull@d1:ucp-3.2.6'])
    // Those of the registry may still be on their way there.
    expect(bare.plan.steps.find(({ id }) => id === 'ucp.join@d1')?.beside).toEqual([
      'images.pull@d1:dtr-2.7.6',
    ])
  })

  it.each([
    ['a manager', 'm2', 'ucp-controller', 'ucp.join@m2'],
    ['the first manager', 'm1', 'ucp-controller', 'ucp.install@m1'],
    ['a replica', 'd2', `dtr-nginx-${ids[1] ?? ''}`, 'dtr.join@d2'],
    ['the first replica', 'd1', `dtr-nginx-${ids[0] ?? ''}`, 'dtr.install@d1'],
  ])(
    'waits for %s that was well when the plan was made and is not for a moment',
    async (_, host, name, step) => {
      const setup = createSetup(
        topology,
        changed(() => undefined),
      )
      for (const one of Object.values(setup.simulation.hosts)) one.jobs = {}
      const plan = planOf(topology, await observe(topology, setup))
      const { clockMs } = setup.simulation
      const container = findContainerOnHost(setup.simulation, host, name)
      if (!container) throw new Error(`${host} has no ${name}`)
      const restarted = container.healthyMs === null ? { startsMs: clockMs } : { healthyMs: clockMs + 20_000 }
      ensureEngineState(setup.simulation, host).containers[name] = { ...container, ...restarted }
      const done = await simulateRun(plan, setup, { guardProbes: true })
      expect(failuresOf(done)).toEqual([])
      expect(done.events.filter(event => event.kind === 'op-started')).toEqual([])
      expect(done.run.steps.get(step)).toMatchObject({ state: 'done' })
    },
  )

  it('comes up from bare hosts, replica by replica, balancer and push at the end', () => {
    expect(failuresOf(bare.done)).toEqual([])
    const ended = bare.done.events.flatMap(event => (event.kind === 'step-done' ? [event.step] : []))
    const order = [
      'ucp.scheduling@m1',
      'storage.prove@d3',
      'dtr.install@d1',
      'dtr.join@d2',
      'dtr.join@d3',
      'dtr.whole@d1',
      'loadBalancer.configure@lb1',
      'acceptance.push@w1',
    ]
    expect([...order].sort((a, b) => ended.indexOf(a) - ended.indexOf(b))).toEqual(order)
    // All is certain but for one file, which UCP may bring to its nodes itself.
    const unsure = forecastPlan(bare.plan, bare.facts).filter(one => one.will === 'depend')
    expect(unsure.map(one => one.step)).toEqual(['acceptance.trust@w1'])
    expect(unsure[0]?.after).toContain('dtr.install@d1')
  })

  it('comes up on a manager where the playbook accepts that, by ports that UCP leaves free', async () => {
    const small = example('minimal')
    const [host = ''] = small.ucp?.managers ?? []
    const { dtr } = small
    const [replica] = dtr?.replicas ?? []
    if (!dtr || !replica) throw new Error('minimal has a replica')
    const on = (httpsPort: number): Topology => ({
      ...small,
      accepts: [{ code: 'RB0315', reason: 'there is one machine' }],
      dtr: { ...dtr, replicas: [{ ...replica, host, httpsPort }] },
    })
    const errors = (port: number) => checkPlaybookRules(on(port)).filter(one => one.code === 'RB0709')
    expect(errors(443).map(one => one.message)).toEqual([
      `port 443 of '${host}' is reserved by UCP (its controller)`,
    ])
    expect(errors(4443)).toEqual([])
    const setup = createSetup(on(4443))
    const done = await simulateRun(planOf(on(4443), await observe(on(4443), setup)), setup, {})
    expect(failuresOf(done)).toEqual([])
  })

  it('takes its images from a mirror that has a port of its own', async () => {
    const small = example('minimal')
    const { ucp, dtr } = small
    if (!ucp || !dtr) throw new Error('minimal has both')
    const repository = 'mirror.example.com:5000/docker'
    const own: Topology = {
      ...small,
      ucp: { ...ucp, repository, image: `${repository}/ucp:${ucp.version}` },
      dtr: { ...dtr, repository, image: `${repository}/dtr:${dtr.version}` },
    }
    const setup = createSetup(own)
    expect(failuresOf(await simulateRun(planOf(own, await observe(own, setup)), setup, {}))).toEqual([])
  })

  it('finds everything in place a second time', async () => {
    const again = await apply(whole)
    expect(forecastPlan(again.plan, again.facts).filter(one => one.will !== 'hold')).toEqual([])
    expect(again.done.events.filter(event => event.kind === 'op-started')).toEqual([])
    expect(codes(again.facts)).toEqual([])
    const rows = rowsOf(topology, again.facts)
    // Only `status` itself tries a client's pull.
    expect(rows.filter(row => row.state !== 'ok').map(({ item }) => item)).toEqual(['client: pull'])
    expect(rows.map(row => row.detail)).toContain('3 of 3 replicas healthy')
    const database = again.plan.quorums.find(one => one.name === 'DTR database')
    expect(database && countQuorum(database, again.facts)).toEqual({ members: 3, up: 3, spare: 1 })
  })

  it('keeps every secret out of plan, events, argument lists and the simulation', () => {
    const { plan, done } = bare
    expect(
      JSON.stringify([plan, done.events, done.argv, done.simulation.shared, done.simulation.hosts]),
    ).not.toContain(CANARY)
  })

  it('never has two bootstrappers at work', () => {
    let running = 0
    for (const event of bare.done.events) {
      if (event.kind === 'op-started' && /runbook-dtr-(install|join)/.test(event.shown)) running += 1
      if (event.kind === 'op-ended' && /^dtr\.(install|join)@/.test(event.step)) running = 0
      expect(running).toBeLessThan(2)
    }
  })

  it('starts a replica that has stopped, and joins nothing', async () => {
    const { done, plan, facts } = await apply(
      changed(simulation => {
        simulateReplicaCrash(simulation, r2.id)
      }),
    )
    expect(plan.steps.map(step => step.kind)).toContain('dtr.start')
    const ran = forecastPlan(plan, facts)
      .filter(one => one.will === 'run')
      .map(one => one.step)
    expect(ran).toContain('dtr.start@d2')
    expect(ran.filter(id => /dtr\.(install|join)/.test(id))).toEqual([])
    expect(failuresOf(done)).toEqual([])
  })

  it('starts the first one too, and never installs a second registry', async () => {
    const { done, plan } = await apply(
      changed(simulation => {
        simulateReplicaCrash(simulation, r1.id)
      }),
    )
    expect(plan.steps.filter(step => step.kind === 'dtr.install')).toEqual([])
    expect(failuresOf(done)).toEqual([])
  })

  it('joins a lost first replica through another member after a person removed it', async () => {
    const lost = changed(simulation => {
      ensureEngineState(simulation, r1.host).containers = {}
      ensureEngineState(simulation, r1.host).volumes = {}
      Reflect.deleteProperty(getSimulatedDtr(simulation)?.members ?? {}, r1.id)
    })
    const { done, plan } = await apply(lost)
    const join = plan.steps.find((step): step is Step => step.id === `dtr.join@${r1.host}`)
    expect(JSON.stringify(join?.run)).toContain(r2.id)
    expect(failuresOf(done)).toEqual([])
    expect(Object.keys(getSimulatedDtr(done.simulation)?.members ?? {}).sort()).toEqual([...ids].sort())
  })

  it('names a ghost, takes it out through a healthy replica before anything joins, and joins it anew', async () => {
    const { done, facts, plan } = await apply(
      changed(simulation => {
        ensureEngineState(simulation, r3.host).containers = {}
        ensureEngineState(simulation, r3.host).volumes = {}
      }),
    )
    expect(codes(facts)).toEqual(['RB0856'])
    expect(plan.steps.find(step => step.kind === 'dtr.remove')).toMatchObject({
      id: `dtr.remove@d1:${r3.id}`,
      risk: 'irreversible',
    })
    expect(failuresOf(done)).toEqual([])
    const ran = done.events.flatMap(event => (event.kind === 'step-started' ? [event.step] : []))
    expect(ran.indexOf(`dtr.remove@d1:${r3.id}`)).toBeLessThan(ran.indexOf('dtr.join@d3'))
    expect(Object.keys(getSimulatedDtr(done.simulation)?.members ?? {}).sort()).toEqual([...ids].sort())
  })

  it('names members and storage the playbook does not mean', async () => {
    const { facts } = await apply(
      changed(simulation => {
        const dtr = getSimulatedDtr(simulation)
        if (!dtr) throw new Error('no registry')
        dtr.storage = { kind: 'nfs', url: 'nfs://elsewhere/x' }
        dtr.members['ffffffffffff'] = { host: 'w2', httpPort: 80, httpsPort: 443, joinedMs: 0 }
      }),
    )
    expect(codes(facts)).toEqual(expect.arrayContaining(['RB0855', 'RB0858']))
  })

  it('finishes an upgrade that stopped half way, and asks for a backup first', async () => {
    const { facts, done } = await apply(
      changed(simulation => {
        for (const one of Object.values(ensureEngineState(simulation, r2.host).containers))
          if (one.labels['com.docker.dtr.version'] !== undefined)
            one.labels['com.docker.dtr.version'] = '2.7.5'
      }),
    )
    expect(codes(facts)).toEqual(['RB0851', 'RB0882'])
    expect(failuresOf(done)).toEqual([])
    expect(
      Object.values(ensureEngineState(done.simulation, r2.host).containers).map(
        one => one.labels['com.docker.dtr.version'],
      ),
    ).not.toContain('2.7.5')
  })
})

describe('what can go wrong on the way', () => {
  const from = async (change: (simulation: Simulation) => void) => {
    const { simulation } = createSetup(topology)
    change(simulation)
    return apply(simulation)
  }

  it('stops before the registry when one host takes another disk for the shared storage', async () => {
    const { done } = await from(simulation => {
      updateStorageHost(simulation, 'd3', { ownDisk: true })
    })
    expect(failuresOf(done).map(([id]) => id)).toContain('storage.prove@d3')
    expect(getSimulatedDtr(done.simulation)).toBeUndefined()
  })

  it('resumes a join that broke off half way: its remains are cleared, it is joined once', async () => {
    const { done } = await from(simulation => {
      simulation.shared['dtrTrouble'] = { d2: true }
    })
    expect(failuresOf(done).map(([id, failure]) => [id, failure.why])).toEqual([['dtr.join@d2', 'exit']])
    expect(
      Object.keys(ensureEngineState(done.simulation, 'd2').volumes).some(name => name.endsWith(r2.id)),
    ).toBe(true)
    const again = await apply(done.simulation)
    expect(failuresOf(again.done)).toEqual([])
    expect(Object.keys(getSimulatedDtr(again.done.simulation)?.members ?? {}).sort()).toEqual([...ids].sort())
  })

  it('resumes an install that broke off half way', async () => {
    const { done } = await from(simulation => {
      simulation.shared['dtrTrouble'] = { d1: true }
    })
    expect(failuresOf(done).map(([id]) => id)).toEqual(['dtr.install@d1'])
    const again = await apply(done.simulation)
    expect(failuresOf(again.done)).toEqual([])
  })

  it('refuses to touch remains that are not ours', async () => {
    const { done } = await from(simulation => {
      ensureEngineState(simulation, 'd1').volumes[`dtr-rethink-${r1.id}`] = {
        driver: 'local',
        options: {},
        files: { precious: 'data' },
      }
    })
    const [[id, failure] = []] = failuresOf(done)
    expect([id, failure?.why === 'exit' && failure.code]).toEqual(['dtr.install@d1', 3])
    expect(ensureEngineState(done.simulation, 'd1').volumes[`dtr-rethink-${r1.id}`]?.files['precious']).toBe(
      'data',
    )
  })

  it('says that a host has no curl instead of guessing', async () => {
    const { done } = await from(simulation => {
      getOsState(simulation, 'd1').curl = false
    })
    const [[, failure] = []] = failuresOf(done)
    expect(['unobservable', 'exit']).toContain(failure?.why)
  })
})
