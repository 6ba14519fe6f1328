import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { ensureEngineState, findNodeOfHost } from '../../../../src/simulated/state/docker.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { checkPlaybookRules } from '../../../../src/procedures/catalog/rules.ts'
import { getSimulatedUcp } from '../../../../src/simulated/state/ucp.ts'
import { adoptCluster, type RuntimeFactory } from '../../../../src/workflow/adopt/adopt.ts'
import type { Io } from '../../../../src/adapters/terminal/io.ts'
import { observeHosts } from '../../../../src/workflow/observe/observation.ts'
import { connectReadOnly } from '../../../../src/hosts/readonly.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import { type Draft, renderDraft } from '../../../../src/playbook/draft.ts'
import { readPlaybook } from '../../../../src/playbook/read.ts'
import { createLocalFileReader } from '../../../../src/playbook/read.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { createRedact } from '../../../../src/run/redact.ts'
import { openSessions } from '../../../../src/run/runtime.ts'
import { createVirtualClock } from '../../../../src/simulator/clock.ts'
import { connectSimulator } from '../../../../src/simulator/connect.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { serializeSimulationWithoutJobsAndTimestamps } from '../../../../src/simulator/outcomes.ts'
import type { SimulationSetup } from '../../../../src/simulator/simulateRun.ts'
import { apply, contained } from '../../products/registry/applied.ts'
import { canary } from '../../../simulation/sweep/canary.ts'
import { example, installExample } from '../../../simulation/sweep/examples.ts'

const io = { env: { UCP_ADMIN_PASSWORD: 'x', MKE_ADMIN_PASSWORD: 'x' } } as unknown as Io

/** The simulator as hosts that can only be looked at. A host that is named by its address is the one that has it. */
function looking(simulation: Simulation, setup: SimulationSetup): RuntimeFactory {
  const clock = createVirtualClock(simulation.clockMs)
  const simulator = connectSimulator(simulation, setup.simulators, clock, { guardProbes: true })
  const addresses = new Map<string, string>()
  for (const [name, host] of Object.entries(simulation.hosts)) {
    const { address } = host.state['os'] as { readonly address?: string }
    addresses.set(address ?? name, name)
  }
  return topology => ({
    ...setup,
    hosts: topology.hosts,
    connect: connectReadOnly(host =>
      simulator(
        simulation.hosts[host.name] ? host : { ...host, name: addresses.get(host.address) ?? host.name },
      ),
    ),
    clock,
    ask: () => Promise.reject(new Error('adopting asks nobody')),
    redact: createRedact(),
  })
}

/** A person has copied the certificates that a draft names. */
const copied = createLocalFileReader(fileURLToPath(new URL('../../../../playbooks', import.meta.url)))

async function adopted(
  name: string,
  change: (simulation: Simulation) => void = () => undefined,
  env: NodeJS.ProcessEnv = io.env,
  balancers: { readonly [name: string]: string } = {},
): Promise<{
  draft: Draft
  text: string
  topology: Topology | undefined
  todo: readonly string[]
  run: readonly string[]
  output: string
}> {
  const { plan, setup } = await example(name)
  const simulation = await installExample(name)
  change(simulation)
  // Asked for its audit log, a pretend host makes an empty one.
  for (const host of Object.values(simulation.hosts)) host.custody ??= { leases: [], audit: [], kept: {} }
  const before = serializeSimulationWithoutJobsAndTimestamps(simulation)
  const make = looking(simulation, setup)
  const manager =
    plan.hosts[
      plan.steps.find(step => ['ucp.install', 'swarm.init', 'registry.install'].includes(step.kind))?.host ??
        ''
    ]
  const password = name === 'msr-2.9-mke-3' ? 'env:MKE_ADMIN_PASSWORD' : 'env:UCP_ADMIN_PASSWORD'
  const draft = await adoptCluster(
    {
      address: manager?.address ?? '',
      ssh: { user: 'root' },
      admin: { username: 'admin', password: { secret: password } },
      name: plan.name,
      balancers,
      folder: import.meta.dirname,
      head: ['Read by a test.'],
    },
    make,
    { ...io, env },
  )
  const text = renderDraft(draft, 'x.json')
  const { topology, digest, diagnostics } = readPlaybook(text, 'x.yml', copied, checkPlaybookRules)
  const output = diagnostics.map(({ severity, code, message }) => `${severity} ${code} ${message}`).join('\n')
  const todo = draft.remarks.filter(one => one.todo).map(one => `${one.path.join('.')}: ${one.text}`)
  if (!topology || digest === undefined) return { draft, text, topology, todo, run: [], output }
  const runtime = make(topology, setup.secret)
  const observation = await observeHosts(
    topology,
    digest,
    products,
    runtime,
    openSessions(topology.hosts, runtime.connect),
  )
  expect(serializeSimulationWithoutJobsAndTimestamps(simulation) === before).toBe(true)
  return {
    draft,
    text,
    topology,
    todo,
    output,
    run: forecastPlan(observation.plan, observation.facts)
      .filter(one => one.will !== 'hold')
      .map(one => one.step),
  }
}

describe('adopt', () => {
  it.each(['dtr-ha', 'minimal', 'dtr-5-s3', 'multi-site', 'msr-2.9-mke-3', 'steps'])(
    'of a cluster as %s makes it writes a playbook with an empty plan',
    async name => {
      const { text, run, output, todo } = await adopted(name)
      expect(output).not.toMatch(/^error/m)
      expect(run, text).toEqual([])
      expect(text).toMatch(/^# yaml-language-server: \$schema=x\.json\n# Read by a test\.\nrunbook: 1\n/)
      // What no node tells is said, and nothing else is left open.
      expect(todo.filter(one => !/^(loadBalancer|storage):/.test(one))).toEqual([])
      expect(todo.join('\n')).toContain('loadBalancer')
    },
  )

  it('of a swarm without UCP writes one with an empty plan: its ranges, labels and availability too', async () => {
    const { text, topology, run, output, todo } = await adopted('swarm-ha', undefined, {})
    expect(output).not.toMatch(/^error/m)
    expect(run, text).toEqual([])
    expect(todo).toEqual([])
    expect(topology?.swarm).toEqual({
      managers: ['m1', 'm2', 'm3'],
      workers: ['w1', 'w2'],
      defaultAddrPool: ['10.20.0.0/16'],
      nodes: {
        m1: { availability: 'drain' },
        m2: { availability: 'drain' },
        m3: { availability: 'drain' },
        w1: { labels: { disk: 'ssd' } },
      },
    })
  })

  it('keeps what is not the default: ports, names in the certificate, replica ids', async () => {
    const { topology } = await adopted('msr-2.9-mke-3')
    expect(topology?.dtr?.replicas[0]).toMatchObject({ httpPort: 8000, httpsPort: 4443 })
    expect(topology?.ucp).toMatchObject({ version: '3.5.5', repository: 'mirantis' })
    const { topology: other } = await adopted('dtr-ha')
    expect(other?.ucp?.sans).toContain('ucp.example.com')
    expect(other?.dtr?.replicas.map(one => one.id)).toEqual(['00782d09c72f', 'df4b9961c4fb', '128f0a04acc7'])
  })

  it('writes the range that the pods have, of which the plan would say else that it is another one', async () => {
    const { topology, run } = await adopted('dtr-ha', simulation => {
      const found = getSimulatedUcp(simulation)
      if (found) found.toml = found.toml.replace('192.168.0.0/16', '172.20.0.0/16')
    })
    expect(topology?.ucp?.podCidr).toBe('172.20.0.0/16')
    expect(run).toEqual([])
  })

  it('reads balancers that it is told of, so that the plan is empty with them too', async () => {
    const given = { lb1: '198.51.100.10' }
    const { topology, run, todo } = await adopted('dtr-ha', undefined, io.env, given)
    expect(topology?.loadBalancer).toEqual({
      kind: 'haproxy',
      hosts: ['lb1'],
      ucp: { name: 'ucp.example.com', port: 8443, bind: '*' },
      dtr: { name: 'dtr.example.com', port: 443, bind: '*' },
    })
    expect(run).toEqual([])
    expect(todo).toEqual([])
    const foreign = await adopted(
      'dtr-ha',
      simulation => {
        const file = simulation.hosts['lb1']?.files['/etc/haproxy/haproxy.cfg']
        if (file) file.content = 'global\n'
      },
      io.env,
      given,
    )
    expect(foreign.topology?.loadBalancer).toBeUndefined()
    expect(foreign.todo.join()).toContain('no HAProxy configuration written by runbook was found on lb1')
  })

  it('of an open registry starts from one member; its balancers name the others', async () => {
    const given = { lb1: '198.51.100.8', lb2: '198.51.100.9' }
    const { topology, run, output, text } = await adopted('registry-ha', undefined, {}, given)
    expect(output).not.toMatch(/^error/m)
    expect(topology?.registry).toMatchObject({ hosts: ['r1', 'r2', 'r3'], version: '2.8', port: 5000 })
    expect(topology?.storage).toMatchObject({ kind: 'nfs', url: 'nfs://198.51.100.40/export/registry' })
    expect(topology?.loadBalancer).toMatchObject({ hosts: ['lb1', 'lb2'], registry: { port: 443 } })
    expect(run, text).toEqual([])
  })

  it('of an open registry in containers names their image', async () => {
    const { inContainer } = contained()
    const { simulation: other } = await apply(inContainer, createBareSimulation(inContainer), canary)
    const { topology, run, text } = await adopted(
      'registry-ha',
      simulation => Object.assign(simulation, structuredClone(other)),
      {},
      { lb1: '198.51.100.8', lb2: '198.51.100.9' },
    )
    expect(topology?.registry).toMatchObject({ hosts: ['r1', 'r2', 'r3'], image: 'registry:2.8', uid: 5000 })
    expect(run, text).toEqual([])
  })

  it('says of a registry whose configuration cannot be read that there is one', async () => {
    const broken = adopted('registry-ha', simulation => {
      const config = simulation.hosts['r1']?.files['/etc/docker/registry/config.yml']
      if (config) config.content = 'storage: {\n'
    })
    await expect(broken).rejects.toMatchObject({
      message: expect.stringContaining('could not be read') as string,
    })
  })

  it('says of a host that cannot be asked that nothing is known of it, and does not leave it out', async () => {
    const { text, todo } = await adopted('dtr-ha', simulation => {
      const host = simulation.hosts['d3']
      if (host) host.up = false
    })
    expect(text).toContain('d3: { address: 198.51.100.23 }')
    expect(todo.join('\n')).toMatch(
      /hosts\.d3: d3 could not be reached[^]*dtr\.replicas: DTR's database lists replica 128f0a04acc7/,
    )
  })

  it('without the password writes what needs none, and says what that leaves open', async () => {
    const { text, todo } = await adopted('dtr-ha', undefined, {})
    expect(text).toContain('externalUrl: https://dtr.example.com')
    expect(todo.join('\n')).toMatch(
      /dtr\.externalUrl: [^]*env:UCP_ADMIN_PASSWORD could not be read[^]*storage: /,
    )
  })

  it('of a host that is no manager says so', async () => {
    const { plan, setup } = await example('minimal')
    const seed = { address: '198.51.100.21', ssh: {}, folder: import.meta.dirname, head: [] }
    const admin = { username: 'admin', password: { secret: 'env:UCP_ADMIN_PASSWORD' } }
    await expect(
      adoptCluster({ ...seed, admin }, looking(setup.simulation, setup), io),
    ).rejects.toMatchObject({
      exit: 'usage',
      message: expect.stringMatching(/not a swarm manager/) as string,
    })
    expect(Object.keys(plan.hosts)).toContain('d1')
  })

  it('of a manager that is locked says so, and what to type', async () => {
    const lock = (simulation: Simulation): void => {
      for (const host of Object.keys(simulation.hosts))
        if (findNodeOfHost(simulation, host))
          ensureEngineState(simulation, host).halted = { state: 'locked', said: 'locked' }
    }
    await expect(adopted('minimal', lock)).rejects.toMatchObject({
      message: expect.stringMatching(/^the swarm on .* is locked/) as string,
      help: expect.stringContaining('docker swarm unlock') as string,
    })
  })
})
