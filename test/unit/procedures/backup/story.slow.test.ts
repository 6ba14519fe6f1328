import { parseStored } from '../../../../src/plan/stored.ts'
import { describe, expect, it } from 'vitest'
import { rateNewestBackup } from '../../../../src/diagnosis/backupFreshness.ts'
import type { BackupSet } from '../../../../src/products/backupSets/backupSet.ts'
import { ensureEngineState, type SimulatedSwarm } from '../../../../src/simulated/state/docker.ts'
import { withDtrVersion } from '../../../../src/products/dtr/upgradePath.ts'
import { simulateReplicaCrash } from '../../../../src/simulated/state/dtr.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { createBareSimulation, getOsState } from '../../../../src/os/bareHost.ts'
import type { Product } from '../../../../src/compile/product.ts'
import { getSimulatedUcp, withTomlSetting } from '../../../../src/simulated/state/ucp.ts'
import { ucpSpecAtVersion } from '../../../../src/products/ucp/upgradePath.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun, type SimulationSetup } from '../../../../src/simulator/simulateRun.ts'
import { checkPlaybook } from '../../../../src/workflow/observe/load.ts'
import { example, installExample } from '../../../simulation/sweep/examples.ts'
import * as simulator from '../../products/dtr/onSimulator.ts'
import { findReplicaId, wipeReplica } from '../../products/rawDamage.ts'
import { listDueSteps } from '../../products/dueSteps.ts'
import { backedUp, creating, planned, restoring, SET, wiped } from './onSimulator.ts'

const TAGS = { 'team/app:1': { digest: `sha256:${'a'.repeat(64)}`, stores: ['elsewhere'] } }

async function standing(name: string) {
  const { topology } = await checkPlaybook(`playbooks/${name}.yml`)
  if (topology === undefined) throw new Error('no topology')
  const { setup } = await example(name)
  const simulation = await installExample(name)
  const dtr = simulation.shared['dtr'] as { repositories: string[]; tags: unknown }
  dtr.repositories = ['team/app']
  dtr.tags = TAGS
  return { topology: backedUp(topology), setup: { ...setup, simulation } satisfies SimulationSetup }
}

async function backUp(name: string) {
  const { topology, setup } = await standing(name)
  const { plan } = await planned(topology, setup, creating(name))
  const { simulation } = await simulateRun(plan, setup, {})
  return { topology, setup, simulation }
}

function loseRegistry(topology: Topology, simulation: Simulation): void {
  Reflect.deleteProperty(simulation.shared, 'dtr')
  for (const { host } of topology.dtr?.replicas ?? []) wipeReplica(simulation, host)
}

describe.each(['minimal', 'dtr-ha', 'msr-2.9-mke-3'])('backup, wipe, restore of %s', name => {
  it('ends with the same tags, and a second apply has nothing to do', async () => {
    const { topology, setup } = await standing(name)
    const { plan, findings } = await planned(topology, setup, creating(name))
    expect(findings.filter(one => one.severity === 'error')).toEqual([])
    expect(plan.steps.map(step => step.kind)).toEqual(
      ['papers', 'swarm', 'ucp', 'inventory', 'dtr', 'images', 'verify'].map(part => `backup.${part}`),
    )
    const made = await simulateRun(plan, setup, {})
    expect(made.events.filter(event => event.kind === 'step-failed')).toEqual([])
    expect(made.run.outcome).toBe('done')
    const kept = made.simulation.shared['store'] as { readonly [name: string]: string }
    expect(kept[`${SET}/SHA256SUMS`]?.split('\n').length).toBe(8)

    const gone: SimulationSetup = { ...setup, simulation: wiped(topology, made.simulation) }
    const back = restoring(made.simulation)
    const restore = await planned(topology, gone, back)
    expect(restore.findings.filter(one => one.severity === 'error')).toEqual([])
    expect(restore.plan.steps.map(step => step.kind)).not.toContain('ucp.install')
    expect(restore.plan.steps.map(step => step.kind)).not.toContain('dtr.install')
    const whole = await simulateRun(restore.plan, gone, {})
    expect(whole.events.filter(event => event.kind === 'step-failed')).toEqual([])
    expect(whole.run.outcome).toBe('done')
    // The acceptance step pushes an image of its own where there are several replicas.
    expect((whole.simulation.shared['dtr'] as { tags: unknown }).tags).toMatchObject(TAGS)

    const after: SimulationSetup = { ...setup, simulation: whole.simulation }
    const apply = await planned(topology, after, products)
    expect(listDueSteps(apply.plan, apply.facts)).toEqual([])
  })
})

it.each([
  ['17.06', '3.0.18', '2.5.14'],
  ['18.09', '3.1.14', '2.6.14'],
  ['20.10', '3.4.15', '2.9.10'],
])('engine %s, UCP %s and DTR %s come back by the flags that they know', async (engine, ucp, dtr) => {
  const small = simulator.example('minimal')
  if (!small.ucp || !small.dtr) throw new Error('minimal has both')
  const topology = backedUp({
    ...small,
    docker: { ...small.docker, version: engine },
    ucp: ucpSpecAtVersion(small.ucp, ucp),
    dtr: withDtrVersion(small.dtr, dtr),
  })
  const setup = simulator.createSetup(topology)
  const built = await simulateRun(
    simulator.planOf(topology, await simulator.observe(topology, setup)),
    setup,
    {},
  )
  const made = await simulateRun(
    (await planned(topology, { ...setup, simulation: built.simulation }, creating('minimal'))).plan,
    { ...setup, simulation: built.simulation },
    {},
  )
  const gone: SimulationSetup = { ...setup, simulation: wiped(topology, made.simulation) }
  const back = await simulateRun((await planned(topology, gone, restoring(made.simulation))).plan, gone, {})
  expect([built, made, back].map(({ run }) => run.outcome)).toEqual(['done', 'done', 'done'])
})

it('brings a registry in an object store back with the web certificate of the playbook', async () => {
  const { topology: whole, setup } = await standing('dtr-5-s3')
  const { backup, dtr } = whole
  const topology: Topology = {
    ...whole,
    ...(dtr && { dtr: { ...dtr, extraFlags: ['--replica-rethinkdb-cache-mb=4000'] } }),
    ...(backup && { backup: { ...backup, images: { kind: 'elsewhere', where: 'versions of the bucket' } } }),
  }
  const { plan } = await planned(topology, setup, creating('dtr-5-s3'))
  const { simulation } = await simulateRun(plan, setup, {})
  const gone: SimulationSetup = { ...setup, simulation: wiped(topology, simulation) }
  const restore = await planned(topology, gone, restoring(simulation))
  expect(restore.findings.filter(one => one.severity === 'error')).toEqual([])
  const back = await simulateRun(restore.plan, gone, {})
  expect(back.run.outcome).toBe('done')
  expect(back.argv.filter(line => / restore [\s\S]*--dtr-cert /.test(line))).toHaveLength(1)
  // Each replica has a cache of its own size, the one that is restored as those that join it.
  expect(back.argv.filter(line => line.includes('--replica-rethinkdb-cache-mb=4000'))).toHaveLength(5)
  const apply = await planned(topology, { ...setup, simulation: back.simulation }, products)
  expect(forecastPlan(apply.plan, apply.facts).filter(one => one.will !== 'hold')).toEqual([])
})

it('leaves the manager unlocked whose engine it stops, where autolock is on', async () => {
  const { topology, setup } = await standing('dtr-ha')
  const swarms = setup.simulation.shared['swarms'] as unknown as { [id: string]: SimulatedSwarm }
  for (const swarm of Object.values(swarms)) swarm.unlockKey = `SWMKEY-1-${'k'.repeat(43)}`
  for (const host of Object.values(setup.simulation.hosts)) host.jobs = {}
  const { plan } = await planned(topology, setup, creating('dtr-ha'))
  const made = await simulateRun(plan, setup, {})
  expect(made.events.filter(event => event.kind === 'step-failed')).toEqual([])
  expect(made.run.outcome).toBe('done')
  for (const host of topology.ucp?.managers ?? [])
    expect(ensureEngineState(made.simulation, host).halted, host).toBeUndefined()
  expect(JSON.stringify([plan, made.events])).not.toContain('kkkk')
})

it('archives the swarm on the manager that the playbook names, also while it is the leader', async () => {
  const { topology, setup } = await standing('dtr-ha')
  for (const host of Object.values(setup.simulation.hosts)) host.jobs = {}
  const named = { ...topology, ...(topology.backup && { backup: { ...topology.backup, swarmHost: 'm1' } }) }
  const { plan, facts } = await planned(named, setup, creating('dtr-ha'))
  expect(facts.get('docker.nodes@m1')).toContainEqual(
    expect.objectContaining({ hostname: 'm1', leader: true }),
  )
  expect(plan.steps.map(({ id }) => id)).toContain('backup.swarm@m1')
  expect((await simulateRun(plan, setup, {})).run.outcome).toBe('done')
})

describe('a backup of a registry that is not as it should be', () => {
  const backup = async (change: (simulation: Simulation) => void) => {
    const { topology, setup } = await standing('dtr-ha')
    for (const host of Object.values(setup.simulation.hosts)) host.jobs = {}
    change(setup.simulation)
    const { plan } = await planned(topology, setup, creating('dtr-ha'))
    const { run, simulation, events } = await simulateRun(plan, setup, {})
    const kept = simulation.shared['store'] as { readonly [name: string]: string } | undefined
    const backupSet = parseStored<BackupSet>('backupSet', kept?.[`${SET}/set.json`] ?? '').content
    const failed = events.flatMap(event => (event.kind === 'step-failed' ? [event.step] : []))
    return { outcome: run.outcome, version: backupSet?.versions.dtr, host: backupSet?.dtr?.host, failed }
  }

  it('is of the version of its replica, where an upgrade broke off', async () => {
    const ended = await backup(simulation => {
      for (const { labels } of Object.values(ensureEngineState(simulation, 'd2').containers))
        if (labels['com.docker.dtr.version'] !== undefined) labels['com.docker.dtr.version'] = '2.7.3'
    })
    expect(ended).toEqual({ outcome: 'done', version: '2.7.6', host: 'd1', failed: [] })
  })

  it('is taken through a replica that is well', async () => {
    const ended = await backup(simulation => {
      simulateReplicaCrash(simulation, findReplicaId(simulation, 'd1'))
    })
    expect(ended).toMatchObject({ outcome: 'done', host: 'd2' })
  })

  it('stops no engine while administrators may not schedule, without which the registry gives none', async () => {
    const ended = await backup(simulation => {
      const ucp = getSimulatedUcp(simulation)
      const key = 'enable_admin_ucp_scheduling'
      if (ucp) ucp.toml = withTomlSetting(ucp.toml, 'scheduling_configuration', key, 'false')
    })
    expect(ended.failed).toEqual(['backup.papers@m1'])
  })
})

it('brings the registry alone back where swarm and UCP stand, and leaves these alone', async () => {
  const { topology, setup, simulation } = await backUp('dtr-ha')
  // Every rehearsal's run has the same name: what hosts remember of jobs is the earlier one's.
  for (const host of Object.values(simulation.hosts)) host.jobs = {}
  loseRegistry(topology, simulation)
  const gone: SimulationSetup = { ...setup, simulation }
  const restore = await planned(topology, gone, restoring(simulation))
  expect(restore.findings.filter(one => one.severity === 'error')).toEqual([])
  // What the playbook says of UCP and nothing changes any more is no reason against it.
  const { ucp } = topology
  const otherPods = { ...topology, ...(ucp && { ucp: { ...ucp, podCidr: '172.20.0.0/16' } }) }
  const { findings } = await planned(otherPods, gone, restoring(simulation))
  expect(findings.filter(one => one.severity === 'error')).toEqual([])
  const will = forecastPlan(restore.plan, restore.facts).filter(one => one.will === 'run')
  expect(will.map(one => one.step).filter(step => /^(restore|ucp)\./.test(step))).toEqual([
    'restore.dtr@d1',
    'restore.images@d1',
  ])
  const whole = await simulateRun(restore.plan, gone, {})
  expect(whole.events.filter(event => event.kind === 'step-failed')).toEqual([])
  expect(whole.run.outcome).toBe('done')
  expect((whole.simulation.shared['dtr'] as { tags: unknown }).tags).toMatchObject(TAGS)

  // Lost once more, it gets its images once more.
  const lost = { ...setup, simulation: structuredClone(whole.simulation) }
  loseRegistry(topology, lost.simulation)
  for (const host of Object.values(lost.simulation.hosts)) host.jobs = {}
  const again = await planned(topology, lost, restoring(lost.simulation))
  const { events } = await simulateRun(again.plan, lost, {})
  expect(events).toContainEqual(
    expect.objectContaining({ kind: 'step-done', step: 'restore.images@d1', how: 'changed' }),
  )
})

describe('a snapshot of the images', () => {
  const snapshot = {
    kind: 'snapshot',
    host: 'w1',
    command: ['true', '{set}'],
    restore: ['false', '{set}'],
  } as const
  const made = async () => {
    const { topology: plain, setup } = await standing('dtr-ha')
    const { backup } = plain
    const topology = { ...plain, ...(backup && { backup: { ...backup, images: snapshot } }) }
    const simulators = [
      (line: { readonly argv: readonly string[] }) =>
        ['true', 'false'].includes(line.argv[0] ?? '') ? { code: 0, stdout: '', stderr: '' } : undefined,
      ...setup.simulators,
    ]
    const own: SimulationSetup = { ...setup, simulators }
    const { plan } = await planned(topology, own, creating('dtr-ha'))
    const { simulation, run } = await simulateRun(plan, own, {})
    expect(run.outcome).toBe('done')
    for (const host of Object.values(simulation.hosts)) host.jobs = {}
    return { topology, own, simulation }
  }
  const brings = (observed: Awaited<ReturnType<typeof planned>>) =>
    forecastPlan(observed.plan, observed.facts).flatMap(one =>
      one.will !== 'hold' && one.step.startsWith('restore.') ? [one.step] : [],
    )

  it('is not brought back over a registry that stands: what was pushed since would be gone', async () => {
    const { topology, own, simulation } = await made()
    const observation = await planned(topology, { ...own, simulation }, restoring(simulation))
    expect(brings(observation)).toEqual([])
    expect(observation.findings.map(({ code }) => code)).toContain('RB0535')
  })

  it('is brought back each time that the registry was lost, also where the restore broke off before it', async () => {
    const { topology, own, simulation } = await made()
    let now = simulation
    for (const brokeOff of [false, true]) {
      loseRegistry(topology, now)
      const lost = { ...own, simulation: now }
      const observation = await planned(topology, lost, restoring(now))
      expect(brings(observation)).toEqual(['restore.dtr@d1', 'restore.snapshot@w1'])
      const steps = brokeOff
        ? observation.plan.steps.slice(
            0,
            observation.plan.steps.findIndex(one => one.kind === 'restore.snapshot'),
          )
        : observation.plan.steps
      const ended = await simulateRun({ ...observation.plan, steps }, lost, {})
      expect(ended.run.outcome).toBe('done')
      now = ended.simulation
      for (const host of Object.values(now.hosts)) host.jobs = {}
    }
    const last = await planned(topology, { ...own, simulation: now }, restoring(now))
    expect(brings(last)).toEqual(['restore.snapshot@w1'])
  })
})

it('brings the managers alone back to workers and a registry that outlived them', async () => {
  const { topology, setup, simulation } = await backUp('dtr-ha')
  for (const host of Object.values(simulation.hosts)) host.jobs = {}
  const bare = createBareSimulation(topology)
  for (const host of topology.ucp?.managers ?? [])
    Object.assign(simulation.hosts, { [host]: { ...structuredClone(bare.hosts[host]) } })
  Reflect.deleteProperty(simulation.shared, 'ucp')
  const gone: SimulationSetup = { ...setup, simulation }
  const restore = await planned(topology, gone, restoring(simulation))
  expect(restore.findings.filter(one => one.severity === 'error')).toEqual([])
  const whole = await simulateRun(restore.plan, gone, {})
  expect(whole.run.outcome).toBe('done')
  const ran = whole.events.flatMap(one =>
    one.kind === 'step-done' && one.how !== 'already' ? [one.step] : [],
  )
  expect(ran.filter(step => /^(restore|ucp\.join|dtr)/.test(step))).toEqual([
    'restore.swarm@m3',
    'restore.ucp@m3',
    'ucp.join@m1',
    'ucp.join@m2',
  ])

  // Workers that ask for managers at other addresses are somebody else's.
  const swarms = simulation.shared['swarms'] as unknown as { [id: string]: SimulatedSwarm }
  for (const { nodes } of Object.values(swarms))
    for (const node of Object.values(nodes)) if (node.role === 'manager') node.addr = '203.0.113.9'
  const { findings } = await planned(topology, { ...setup, simulation }, restoring(simulation))
  const errors = findings.filter(one => one.severity === 'error')
  expect(errors.map(({ code, host }) => `${code} ${host ?? ''}`)).toContain('RB0840 w1')
})

describe('a restore of the managers', () => {
  async function loseManagers(change: (simulation: Simulation) => void) {
    const { topology, setup, simulation } = await backUp('dtr-ha')
    for (const host of Object.values(simulation.hosts)) host.jobs = {}
    const bare = createBareSimulation(topology)
    for (const host of ['m1', 'm2', 'm3', 'd1', 'd2'])
      Object.assign(simulation.hosts, { [host]: structuredClone(bare.hosts[host]) })
    Reflect.deleteProperty(simulation.shared, 'ucp')
    change(simulation)
    const gone: SimulationSetup = { ...setup, simulation }
    const restore = await planned(topology, gone, restoring(simulation))
    return { steps: restore.plan.steps, ...(await simulateRun(restore.plan, gone, {})) }
  }

  it('waits neither for an engine that waits for a manager, nor for replicas that it does not start', async () => {
    const { steps, run } = await loseManagers(simulation => {
      Object.assign(getOsState(simulation, 'd3').services['docker'] ?? {}, { active: false })
    })
    const listAncestors = (id: string): readonly string[] =>
      steps.find(step => step.id === id)?.needs.flatMap(need => [need, ...listAncestors(need)]) ?? []
    expect(run.outcome).toBe('done')
    expect(steps.map(({ kind }) => kind)).not.toContain('loadBalancer.configure')
    expect(listAncestors('restore.ucp@m3')).not.toContain('docker.engine@d3')
    expect(listAncestors('ucp.join@d3')).toContain('docker.engine@d3')
  })
})

it.each(['is a new machine', 'has its engine off'])(
  'restores no second swarm beside the one that lives, where the manager it was taken from %s',
  async how => {
    const { topology, setup, simulation } = await backUp('dtr-ha')
    const { docker } = getOsState(simulation, 'm3').services
    if (how === 'has its engine off' && docker) docker.active = false
    else Object.assign(simulation.hosts, { m3: createBareSimulation(topology).hosts['m3'] })
    const { findings } = await planned(topology, { ...setup, simulation }, restoring(simulation))
    expect(findings.filter(one => one.severity === 'error')).toMatchObject([
      { code: 'RB0534', host: 'm3', message: expect.stringContaining('still runs on m1, m2') as string },
    ])
  },
)

it('is named where apply would install an empty registry: the old one was lost, or its restore broke off', async () => {
  const { topology, setup, simulation } = await backUp('minimal')
  const refused = async (of: readonly Product[], now: Simulation): Promise<readonly string[]> =>
    (await planned(topology, { ...setup, simulation: now }, of)).findings
      .filter(one => one.severity === 'error')
      .map(one => one.code)
  const lost = structuredClone(simulation)
  loseRegistry(topology, lost)
  expect(await refused(products, lost)).toEqual(['RB0806'])
  expect(await refused(restoring(simulation), lost)).toEqual([])

  const gone: SimulationSetup = { ...setup, simulation: wiped(topology, simulation) }
  // A new cluster on the hosts of one that is gone is none of which a registry was lost.
  expect(await refused(products, gone.simulation)).toEqual([])
  const restore = await planned(topology, gone, restoring(simulation))
  const behind = restore.plan.steps.findIndex(one => one.kind === 'restore.dtr')
  const half = await simulateRun({ ...restore.plan, steps: restore.plan.steps.slice(0, behind) }, gone, {})
  expect(half.run.outcome).toBe('done')
  expect(await refused(products, half.simulation)).toEqual(['RB0806'])
  const facts = (await planned(topology, { ...setup, simulation: half.simulation }, products)).facts
  expect(rateNewestBackup(topology, facts).is).toBe('none')
})

it('makes no backup set of a cluster that is not there', async () => {
  const { topology, setup } = await standing('minimal')
  const bare: SimulationSetup = { ...setup, simulation: createBareSimulation(topology) }
  const { findings } = await planned(topology, bare, creating('minimal'))
  expect(findings.filter(({ severity }) => severity === 'error')).toMatchObject([
    { code: 'RB0537', message: 'm1 belongs to no swarm' },
  ])
})
