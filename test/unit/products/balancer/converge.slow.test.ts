import { createHash } from 'node:crypto'
import { beforeAll, describe, expect, it } from 'vitest'
import { drainHostOps, enableHostOps } from '../../../../src/products/balancer/drain.ts'
import { haproxyPaths } from '../../../../src/products/balancer/haproxyConfig.ts'
import { nginxPaths } from '../../../../src/products/balancer/nginxConfig.ts'
import { simulateServerStatus } from '../../../../src/simulated/balancer/haproxy.ts'
import { getSimulatedBalancer } from '../../../../src/simulated/state/balancer.ts'
import { createBareSimulation, type BareHostOptions } from '../../../../src/os/bareHost.ts'
import { simulateReplicaCrash } from '../../../../src/simulated/state/dtr.ts'
import { collectFindings } from '../../../../src/compile/compile.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { stepDefaults } from '../../../../src/os/steps.ts'
import type { Op, Plan, Step } from '../../../../src/plan/step.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { example, observe, planOf, createSetup } from '../dtr/onSimulator.ts'

/** A plan of one step with these ops, run on the simulation. */
async function doing(topology: Topology, simulation: Simulation, run: readonly Op[]) {
  const setup = createSetup(topology, structuredClone(simulation))
  // Another run has another name, and so other jobs.
  for (const host of Object.values(setup.simulation.hosts)) host.jobs = {}
  const plan = planOf(topology, await observe(topology, setup))
  const step: Step = {
    ...stepDefaults,
    id: 'x',
    kind: 'x',
    title: 'x',
    section: 'x',
    host: 'd1',
    needs: [],
    run,
    goal: [],
    withinSeconds: 1,
    takes: { p50Seconds: 1, p90Seconds: 1 },
  }
  const done = await simulateRun({ ...plan, steps: [step] } satisfies Plan, setup, {})
  return { simulation: done.simulation, failure: done.run.steps.get('x')?.failure }
}
const built = async (topology: Topology) => {
  const setup = createSetup(topology)
  const done = await simulateRun(planOf(topology, await observe(topology, setup)), setup, {})
  expect([...done.run.steps].filter(([, step]) => step.failure)).toEqual([])
  return done.simulation
}

describe('a balancer of ours', () => {
  const topology = example('dtr-ha')
  const [first] = topology.dtr?.replicas ?? []
  let whole: Simulation
  beforeAll(async () => {
    whole = await built(topology)
  })
  const stateOf = (simulation: Simulation, host: string) =>
    simulateServerStatus(simulation, 'lb1', 'dtr_https', { host, port: 443 })

  it('drains a host in all its pools and no other, and takes it back', async () => {
    const out = await doing(topology, whole, drainHostOps(topology, 'd2'))
    expect(out.failure).toBeUndefined()
    expect(['d1', 'd2', 'd3'].map(host => stateOf(out.simulation, host))).toEqual(['UP', 'DRAIN', 'UP'])
    const observation = await observe(topology, createSetup(topology, out.simulation))
    expect(collectFindings(topology, products, observation).map(one => one.code)).toContain('RB0875')
    const back = await doing(topology, out.simulation, enableHostOps(topology, 'd2'))
    expect(back.failure).toBeUndefined()
    expect(stateOf(back.simulation, 'd2')).toBe('UP')
  })

  it('cuts no client off from a registry that only left the playbook', async () => {
    const { dtr: _, ...without } = topology
    const refused = async (one: Topology) =>
      collectFindings(one, products, await observe(one, createSetup(one, whole)))
        .filter(({ severity }) => severity === 'error')
        .map(({ code }) => code)
    expect(await refused(without)).toEqual(['RB0876'])
    expect(await refused({ ...without, accepts: [{ code: 'RB0876', reason: 'moved away' }] })).toEqual([])
  })

  it('says beforehand which lines of others go with its configuration', async () => {
    const listFindings = async (simulation: Simulation) => {
      const observation = await observe(topology, createSetup(topology, simulation))
      return collectFindings(topology, products, observation).filter(one => one.code === 'RB0873')
    }
    expect(await listFindings(whole)).toEqual([])
    const edited = structuredClone(whole)
    const file = edited.hosts['lb1']?.files[haproxyPaths.config]
    if (file) file.content += 'frontend shop\n    bind *:8080\n'
    expect(await listFindings(edited)).toMatchObject([
      { host: 'lb1', severity: 'warning', message: expect.stringMatching(/changed by hand/) as string },
    ])
    const foreign = structuredClone(edited)
    delete foreign.hosts['lb1']?.state['loadBalancer']
    expect(await listFindings(foreign)).toMatchObject([
      {
        host: 'lb1',
        severity: 'error',
        message: expect.stringMatching(/a configuration that runbook has not written/) as string,
      },
    ])
  })

  it('has nothing to drain for a host in no pool', () => {
    expect(drainHostOps(topology, 'w1')).toEqual([])
  })

  it('follows the replicas: one that has stopped is down', () => {
    const simulation = structuredClone(whole)
    simulation.clockMs += 60_000
    simulateReplicaCrash(simulation, first?.id ?? '')
    expect(stateOf(simulation, 'd1')).toBe('DOWN')
    expect(stateOf(simulation, 'd2')).toBe('UP')
  })

  it('keeps what stood there before beside it, and never installs what fails its own test', async () => {
    const simulation = createSetup(topology).simulation
    const old = { content: 'global\n  # by hand\n', mode: '0644' }
    const files = simulation.hosts['lb1']?.files ?? {}
    files[haproxyPaths.config] = old
    const setup = createSetup(topology, simulation)
    const plan = planOf(topology, await observe(topology, setup))
    const good = await simulateRun(plan, setup, {})
    expect(good.simulation.hosts['lb1']?.files[`${haproxyPaths.config}.before-runbook`]).toEqual(old)
    const broken = {
      ...plan,
      steps: plan.steps.map(step => ({
        ...step,
        run: step.run.map(op =>
          'write' in op && op.write === haproxyPaths.candidate
            ? { ...op, content: 'backend x\n    server d1 nowhere\n' }
            : op,
        ),
      })),
    }
    const bad = await simulateRun(broken, setup, {})
    expect(bad.run.steps.get('loadBalancer.configure@lb1')?.failure).toMatchObject({ why: 'exit', op: 1 })
    expect(bad.simulation.hosts['lb1']?.files[haproxyPaths.config]).toEqual(old)
  })

  it('starts on every release that a distribution brings, and takes a text of earlier versions along', async () => {
    for (const version of ['2.0.33-0ubuntu0.1', '2.8.5-1ubuntu3', '3.0.11-1+deb13u4']) {
      const bare = createBareSimulation(topology, {
        lb1: { archive: { haproxy: { version, unit: 'haproxy' } } },
      })
      const setup = createSetup(topology, bare)
      const { run } = await simulateRun(planOf(topology, await observe(topology, setup)), setup, {})
      expect([...run.steps].filter(([, step]) => step.failure)).toEqual([])
    }
    const older = structuredClone(whole)
    for (const host of Object.values(older.hosts)) host.jobs = {}
    const earlier = (text: string) =>
      text
        .replace(/description .*/, 'description runbook 87c46d1c35ee0ff3')
        .replaceAll(
          /option tcp-check\n.*\n.*\n.*/g,
          String.raw`option httpchk GET /_ping HTTP/1.1\r\nHost:\ x`,
        )
    const lb = older.hosts['lb1']
    const file = lb?.files[haproxyPaths.config]
    const running = getSimulatedBalancer(older, 'lb1')
    if (!file || !running) throw new Error('lb1 has a balancer')
    file.content = earlier(file.content)
    running.config = file.content
    const setup = createSetup(topology, older)
    const facts = await observe(topology, setup)
    expect(collectFindings(topology, products, facts).map(one => one.code)).not.toContain('RB0873')
    const { run, simulation } = await simulateRun(planOf(topology, facts), setup, {})
    expect([...run.steps].filter(([, { touched }]) => touched).map(([id]) => id)).toEqual([
      'loadBalancer.configure@lb1',
    ])
    expect(simulation.hosts['lb1']?.files[haproxyPaths.config]?.content).not.toContain('option httpchk GET')
  })

  it('is refused beforehand where HAProxy is too old for the configuration, installed or to be installed', async () => {
    const listFindings = async (lb1: BareHostOptions, one: Topology = topology) => {
      const observation = await observe(one, createSetup(one, createBareSimulation(one, { lb1 })))
      return collectFindings(one, products, observation).filter(({ code }) => code === 'RB0816')
    }
    expect(await listFindings({ packages: { haproxy: '1.5.18-9.el7_9.1' } })).toMatchObject([
      { severity: 'error', host: 'lb1', message: expect.stringMatching(/HAProxy 1\.5\.18.* 1\.8/) as string },
    ])
    const centos = { distribution: 'centos', release: '7' }
    expect(await listFindings(centos)).toMatchObject([{ severity: 'error', host: 'lb1' }])
    expect(await listFindings({ distribution: 'ubuntu', release: '16.04' })).toHaveLength(1)
    const accepts = [{ code: 'RB0816', reason: 'our mirror has 2.6' }]
    expect(await listFindings(centos, { ...topology, accepts })).toMatchObject([{ severity: 'note' }])
    expect(await listFindings({ ...centos, packages: { haproxy: '2.6.12' } })).toEqual([])
    expect(await listFindings({})).toEqual([])
    expect(await listFindings({ distribution: 'rhel', release: '8.10' })).toEqual([])
  })

  it('puts a drained member back on the next apply', async () => {
    const out = await doing(topology, whole, drainHostOps(topology, 'd3'))
    for (const host of Object.values(out.simulation.hosts)) host.jobs = {}
    const setup = createSetup(topology, out.simulation)
    const again = await simulateRun(planOf(topology, await observe(topology, setup)), setup, {})
    expect(again.run.outcome).toBe('done')
    expect(stateOf(again.simulation, 'd3')).toBe('UP')
  })
})

describe('NGINX', () => {
  const topology = example('msr-2.9-mke-3')
  it('takes a server out by its configuration, and back to the very same file', async () => {
    const whole = await built(topology)
    const sum = (simulation: Simulation) =>
      createHash('sha256')
        .update(simulation.hosts['lb1']?.files[nginxPaths.config]?.content ?? '')
        .digest('hex')
    const replica = topology.dtr?.replicas[1]?.host ?? ''
    const out = await doing(
      { ...topology },
      whole,
      drainHostOps(topology, replica).map(op => op),
    )
    expect(out.failure).toBeUndefined()
    expect(out.simulation.hosts['lb1']?.files[nginxPaths.config]?.content).toMatch(/ down;/)
    const back = await doing(topology, out.simulation, enableHostOps(topology, replica))
    expect(sum(back.simulation)).toBe(sum(whole))
  })
})

describe('somebody else’s balancer', () => {
  const topology = example('multi-site')
  it('gets its members by the playbook’s commands', async () => {
    const whole = await built(topology)
    expect(whole.shared['balancer']).toEqual({
      dtr: topology.dtr?.replicas.map(one => one.host).sort(),
      ucp: [...(topology.ucp?.managers ?? [])].sort(),
    })
    const host = topology.dtr?.replicas[0]?.host ?? ''
    const out = await doing(
      { ...topology },
      whole,
      drainHostOps(topology, host).map(op => ({ ...op })),
    )
    expect((out.simulation.shared['balancer'] as { dtr: string[] }).dtr).not.toContain(host)
  })
})
