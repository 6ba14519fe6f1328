import { describe, expect, it } from 'vitest'
import { collectFindings } from '../../../../src/compile/compile.ts'
import {
  addNode,
  ensureEngineState,
  findNodeOfHost,
  startSwarm,
  findSwarmOfHost,
} from '../../../../src/simulated/state/docker.ts'
import { createBareSimulation, type BareHostOptions, getOsState } from '../../../../src/os/bareHost.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { observe, products, createSetup, listFindingsOn, runOn } from './onSimulator.ts'
import { platform, withEngines } from './topology.ts'

/** Codes, severities and hosts of what is said about a simulation. */
async function listFindings(topology: Topology, simulation: Simulation): Promise<readonly string[]> {
  const preflight = (await listFindingsOn(topology, simulation)).filter(({ code }) => code.startsWith('RB08'))
  return preflight.map(({ code, host, severity }) => `${code} ${severity} ${host ?? ''}`)
}

const bare = (options: { readonly [host: string]: BareHostOptions } = {}): Simulation =>
  createBareSimulation(platform(), options)

describe('preflight', () => {
  it('has nothing to say of good bare hosts', async () => {
    expect(await listFindings(platform(), bare())).toEqual([])
  })

  it.each([
    ['no curl', { w1: { curl: false } }, ['RB0801 error w1']],
    ['one hostname twice', { m2: { hostname: 'm1' } }, ['RB0802 error m2', 'RB0803 error m2']],
    ['another hostname', { w2: { hostname: 'ip-10-0-0-15' } }, ['RB0803 error w2']],
    ['a clock ahead', { m3: { skewMs: 90_000 } }, ['RB0804 warning m3']],
    ['no root', { w1: { root: false } }, ['RB0805 warning w1']],
    ['a small manager', { m1: { memoryMb: 4_000, cpus: 1 } }, ['RB0843 error m1', 'RB0843 error m1']],
    ['a host too small for its replica', { w1: { memoryMb: 4_000 } }, ['RB0843 warning w1']],
    ['what 8 GB show as', { m1: { memoryMb: 7_800 } }, []],
    [
      'a full disk',
      { m1: { freeDiskMb: 900 }, w1: { freeDiskMb: 100 } },
      ['RB0843 error m1', 'RB0843 error w1'],
    ],
    ['little room', { m1: { freeDiskMb: 8_000 } }, ['RB0843 warning m1']],
    ['a newer engine', { w1: { engine: '20.10.7' } }, ['RB0822 error w1']],
    ['an older engine, which is upgraded', { w1: { engine: '18.09.9' } }, []],
    [
      'engines of one series',
      { w1: { engine: '19.03.5' }, w2: { engine: '19.03.9' } },
      ['RB0823 warning w2'],
    ],
    [
      'one engine that differs from those before and after it',
      { m1: { engine: '19.03.5' }, m2: { engine: '19.03.9' }, m3: { engine: '19.03.5' } },
      ['RB0823 warning m2'],
    ],
  ] as const)('sees %s', async (_, options, expected) => {
    expect(await listFindings(platform(), bare(options))).toEqual(expected)
  })

  it('tells that newer packages bring no engine there while its version is left as it was', async () => {
    const topology = platform()
    const install = { manager: 'apt', packages: ['docker-ee=5:19.03.15~3-0~ubuntu-bionic'] } as const
    const given = { ...topology, docker: { ...topology.docker, version: '19.03', install } }
    const all = (engine: string) =>
      bare(Object.fromEntries(topology.docker.hosts.map(host => [host, { engine }])))
    expect(await listFindings(given, all('19.03.5'))).toEqual(['RB0823 warning m1'])
    expect(await listFindings(given, all('19.03.15'))).toEqual([])
  })

  it('takes --force-minimums for what it says', async () => {
    const topology = platform()
    const { ucp } = topology
    if (!ucp) throw new Error('the platform has UCP')
    const forced = { ...topology, ucp: { ...ucp, extraFlags: ['--force-minimums'] } }
    expect(await listFindings(forced, bare({ m1: { memoryMb: 4_000 } }))).toEqual(['RB0843 warning m1'])
  })

  it.each([
    ['what an installation asks for', { freeDiskMb: 5_500, memoryMb: 7_000 }, []],
    ['what kubelet wants', { freeDiskMb: 3_000 }, ['RB0808 warning m2']],
    ['anything', { freeDiskMb: 0 }, ['RB0808 error m2']],
  ])('holds a running manager to what it needs: less than %s', async (_, machine, expected) => {
    const topology = platform()
    const { simulation } = await runOn(topology)
    Object.assign(getOsState(simulation, 'm2'), machine)
    expect(await listFindings(topology, simulation)).toEqual(expected)
  })

  it('says that there is no engine and no way to get one', async () => {
    const topology = withEngines()
    const simulation = createBareSimulation(topology)
    getOsState(simulation, 'w2').packages = {}
    expect(await listFindings(topology, simulation)).toEqual(['RB0821 error w2'])
  })

  it('names a host of another swarm, and the plan stops before it does anything to it', async () => {
    const topology = platform()
    const simulation = bare({ w1: { engine: '19.03.15' } })
    startSwarm(simulation, 'w1', '10.0.0.14')
    expect(await listFindings(topology, simulation)).toEqual(['RB0840 error w1'])
    const done = await runOn(topology, simulation)
    expect(done.run.steps.get('ucp.join@w1')).toMatchObject({ state: 'failed', failure: { why: 'diverged' } })
    expect(ensureEngineState(done.simulation, 'w1').swarm).toBe(ensureEngineState(simulation, 'w1').swarm)
  })

  it('knows another swarm also beside one of ours, from its worker too', async () => {
    const topology = platform()
    const { simulation } = await runOn(topology)
    expect(await listFindings(topology, simulation)).toEqual([])
    const own = ensureEngineState(simulation, 'w2').swarm
    startSwarm(simulation, 'w2', '10.0.0.15')
    expect(ensureEngineState(simulation, 'w2').swarm).not.toBe(own)
    expect(await listFindings(topology, simulation)).toContain('RB0840 error w2')
  })

  it('knows a node that was removed from the swarm while it was away, and names the way back', async () => {
    const topology = platform()
    const { simulation } = await runOn(topology)
    const own = findNodeOfHost(simulation, 'w2')
    const nodes = findSwarmOfHost(simulation, 'w2')?.swarm.nodes
    if (!own || !nodes) throw new Error('w2 is a node')
    Reflect.deleteProperty(nodes, own.id)
    const found = await listFindingsOn(topology, simulation)
    expect(found.find(({ code }) => code === 'RB0840')).toMatchObject({
      host: 'w2',
      help: expect.stringContaining('recover site-rejoin') as string,
    })
  })

  it('does not advise to clear what is left of a cluster whose managers were built anew', async () => {
    const topology = platform()
    const { simulation } = await runOn(topology)
    const anew = bare()
    for (const host of ['m1', 'm2']) simulation.hosts[host] = anew.hosts[host] as Simulation['hosts'][string]
    const found = await listFindingsOn(topology, simulation)
    const foreign = found.filter(({ code }) => code === 'RB0840')
    expect(foreign.map(({ host }) => host)).toEqual(['m3', 'w1', 'w2'])
    expect(foreign[0]).toMatchObject({
      message: expect.stringMatching(
        /^host m3 is already in a swarm \(managers: .*\), but the playbook's first manager, m1, is not in any swarm$/,
      ) as string,
      help: expect.stringMatching(
        /^if that swarm is this cluster .*, do not wipe anything: `runbook recover FILE`/,
      ) as string,
    })
  })

  it('refuses to install UCP on nodes that nobody named', async () => {
    const topology = platform()
    const simulation = bare({ m1: { engine: '19.03.15' } })
    simulation.hosts['other'] = structuredClone(
      bare({ w1: { engine: '19.03.15', hostname: 'other' } }).hosts['w1'],
    ) as Simulation['hosts'][string]
    const id = startSwarm(simulation, 'm1', '10.0.0.11')
    addNode(simulation, 'other', id, 'worker', '10.0.0.99')
    expect(await listFindings(topology, simulation)).toEqual(['RB0846 error m1'])
  })

  it('names a leftover bootstrapper, and the plan stops before a second one', async () => {
    const topology = platform()
    const simulation = bare({ m1: { engine: '19.03.15' } })
    ensureEngineState(simulation, 'm1').containers['ucp'] = {
      image: 'docker/ucp:3.2.6',
      startsMs: 0,
      healthyMs: null,
      exitCode: 1,
      labels: {},
    }
    expect(await listFindings(topology, simulation)).toEqual(['RB0842 error m1'])
    const done = await runOn(topology, simulation)
    expect(done.run.steps.get('ucp.install@m1')).toMatchObject({ failure: { why: 'diverged' } })
  })

  it('names another version of UCP and a password that is not taken', async () => {
    const topology = platform()
    const { simulation } = await runOn(topology)
    const { ucp } = topology
    if (!ucp) throw new Error('the platform has UCP')
    expect(
      await listFindings(
        { ...topology, ucp: { ...ucp, version: '3.2.5', image: 'docker/ucp:3.2.5' } },
        simulation,
      ),
    ).toHaveLength(5)
    const facts = await observe(topology, { ...createSetup(topology, simulation), secret: () => 'another' })
    expect(collectFindings(topology, products, facts).map(({ code }) => code)).toContain('RB0845')
  })

  it('wants an address for UCP, not a name', async () => {
    const topology = platform()
    const m1 = topology.hosts['m1']
    if (!m1) throw new Error('no m1')
    expect(
      await listFindings(
        { ...topology, hosts: { ...topology.hosts, m1: { ...m1, address: 'm1.example.com' } } },
        bare(),
      ),
    ).toEqual(['RB0847 error m1'])
  })
})
