import { beforeAll, describe, expect, it } from 'vitest'
import { productsForBackup } from '../../../../src/procedures/catalog/forBackup.ts'
import { listBackupRecordQueries, rateNewestBackup } from '../../../../src/diagnosis/backupFreshness.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { registryPaths } from '../../../../src/products/registry/paths.ts'
import { getFilesLoadedByRegistry, resolveStorageName } from '../../../../src/simulated/state/registry.ts'
import { setSimulatedStore, getSimulatedStore } from '../../../../src/simulated/state/storage.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun, type SimulationSetup } from '../../../../src/simulator/simulateRun.ts'
import { checkPlaybook } from '../../../../src/workflow/observe/load.ts'
import { example, installExample } from '../../../simulation/sweep/examples.ts'
import * as simulated from '../../products/dtr/onSimulator.ts'
import { backedUp, creating, planned, restoring, SET, wiped } from './onSimulator.ts'

const EXPORT = 'nfs://198.51.100.40/export/registry'
const IMAGES = { 'team/app:1': `sha256:${'a'.repeat(64)}`, 'team/app:2': `sha256:${'b'.repeat(64)}` }

const SWIFT = {
  kind: 'swift',
  authUrl: 'https://x',
  username: 'u',
  password: { secret: 'env:P' },
  container: 'c',
} as const

const errors = ({ findings }: { readonly findings: readonly { severity: string; code: string }[] }) =>
  findings.flatMap(({ severity, code }) => (severity === 'error' ? [code] : []))
const push = (simulation: Simulation, images: { readonly [tag: string]: string }): void => {
  const store = getSimulatedStore(simulation, EXPORT)
  setSimulatedStore(simulation, EXPORT, { ...store, files: { ...store.files, ...images } })
}

describe('the open registry on pretended hosts', () => {
  let topology: Topology
  let whole: SimulationSetup
  let made: Simulation
  beforeAll(async () => {
    const checked = await checkPlaybook('playbooks/registry-ha.yml')
    if (!checked.topology) throw new Error('no topology')
    const { images: _, ...backup } = backedUp(checked.topology).backup ?? { store: { directory: 'backups' } }
    // A folder is copied without a word about it.
    topology = { ...checked.topology, backup: backup as NonNullable<Topology['backup']> }
    const { setup } = await example('registry-ha')
    const simulation = await installExample('registry-ha')
    push(simulation, IMAGES)
    whole = { ...setup, simulation }
    const create = await planned(topology, whole, creating('registry-ha'))
    expect(errors(create)).toEqual([])
    expect(create.plan.steps.map(({ id }) => id)).toEqual([
      'backup.papers@r1',
      'backup.inventory@r1',
      'backup.images@r1',
      'backup.verify@r1',
    ])
    const done = await simulateRun(create.plan, whole, {})
    expect(done.events.filter(event => event.kind === 'step-failed')).toEqual([])
    made = done.simulation
  })

  it('comes back from a backup set when nothing else is left, and a second apply has nothing to do', async () => {
    const gone: SimulationSetup = { ...whole, simulation: wiped(topology, made) }
    const restore = await planned(topology, gone, restoring(made))
    expect(errors(restore)).toEqual([])
    const ids = restore.plan.steps.map(({ id }) => id)
    expect(ids.indexOf('restore.images@r1')).toBeLessThan(ids.indexOf('registry.member@r1'))
    const back = await simulateRun(restore.plan, gone, {})
    expect(back.run.outcome).toBe('done')
    expect(getSimulatedStore(back.simulation, EXPORT).files).toMatchObject(IMAGES)
    const after: SimulationSetup = { ...whole, simulation: back.simulation }
    const { plan, facts } = await planned(topology, after, products)
    expect(forecastPlan(plan, facts).filter(({ will }) => will !== 'hold')).toEqual([])
  })

  it('remembers the backup set on every member, and tells how old it is', async () => {
    const of = products.map(one =>
      one.name === 'backup' ? { ...one, listPlanningQueries: listBackupRecordQueries } : one,
    )
    const { facts } = await planned(topology, { ...whole, simulation: made }, of)
    expect(rateNewestBackup(topology, facts)).toMatchObject({ is: 'fresh', set: SET })
  })

  it('gets the tags of a backup set that it lacks, and keeps those that it has', async () => {
    const simulation = structuredClone(made)
    const moved = { 'team/app:2': `sha256:${'c'.repeat(64)}` }
    push(simulation, moved)
    Reflect.deleteProperty(getSimulatedStore(simulation, EXPORT).files, 'team/app:1')
    const restore = await planned(topology, { ...whole, simulation }, restoring(made))
    expect(errors(restore)).toEqual([])
    const back = await simulateRun(restore.plan, { ...whole, simulation }, {})
    expect(getSimulatedStore(back.simulation, EXPORT).files).toMatchObject({ ...IMAGES, ...moved })
  })

  it('is not copied while garbage is collected: layers vanish then', async () => {
    const simulation = structuredClone(whole.simulation)
    for (const host of ['r1', 'r2', 'r3']) {
      const read = simulation.hosts[host]?.state['registry'] as { [path: string]: string }
      for (const [path, text] of Object.entries(read))
        read[path] = text.replace('readonly: { enabled: false }', 'readonly: { enabled: true }')
    }
    const closed: SimulationSetup = { ...whole, simulation }
    const { plan } = await planned(topology, closed, creating('registry-ha'))
    const { run } = await simulateRun(plan, closed, {})
    expect(run.steps.get('backup.papers@r1')?.failure?.why).toBe('diverged')
  })

  it('has a snapshot taken of a bucket, which comes back only where the registry is lost', async () => {
    const images = { kind: 'snapshot', host: 'r1', command: ['true', '{set}'], restore: ['false'] } as const
    const bucket = {
      ...topology,
      storage: SWIFT,
      backup: { ...backedUp(topology).backup, images },
    } as Topology
    const simulator: SimulationSetup['simulators'][number] = ({ argv }) =>
      ['true', 'false'].includes(argv[0] ?? '') ? { code: 0, stdout: '', stderr: '' } : undefined
    const own: SimulationSetup = { ...whole, simulators: [simulator, ...whole.simulators] }
    const { plan } = await planned(bucket, own, creating('registry-ha'))
    const { run, simulation } = await simulateRun(plan, own, {})
    expect(run.outcome).toBe('done')
    const store = resolveStorageName(
      simulation,
      'r1',
      getFilesLoadedByRegistry(simulation, 'r1')?.[registryPaths.config] ?? '',
    )
    setSimulatedStore(simulation, store, {
      files: { ...getSimulatedStore(simulation, store).files, 'team/app:1': `sha256:${'a'.repeat(64)}` },
    })
    const stands = await planned(bucket, { ...own, simulation }, restoring(simulation))
    expect(stands.findings.map(({ code }) => code)).toContain('RB0535')
    expect(stands.plan.steps.map(({ kind }) => kind)).not.toContain('restore.snapshot')
    const lost = await planned(
      bucket,
      { ...own, simulation: wiped(bucket, simulation) },
      restoring(simulation),
    )
    const ids = lost.plan.steps.map(({ id }) => id)
    expect(ids).toContain('restore.snapshot@r1')
    // Only a member can look into Swift, and the snapshot must not replace images that have survived there.
    expect(ids.indexOf('restore.claim@r1')).toBeGreaterThan(ids.indexOf('registry.member@r3'))
    expect(ids.indexOf('restore.snapshot@r1')).toBeGreaterThan(ids.indexOf('restore.claim@r1'))
  })

  it('is not backed up where it was never installed', async () => {
    const bare = wiped(topology, whole.simulation)
    const refused = await planned(topology, { ...whole, simulation: bare }, creating('registry-ha'))
    expect(errors(refused)).toEqual(['RB0537'])
  })

  it('wants a word on images that are in a bucket', async () => {
    const bucket: Topology = { ...topology, storage: SWIFT }
    const of = productsForBackup(SET, { playbook: { file: 'registry-ha.yml', sha256: '' } })
    expect(errors(await planned(bucket, whole, of))).toContain('RB0520')
    const copied = { ...bucket, backup: backedUp(topology).backup } as Topology
    expect(errors(await planned(copied, whole, of))).toContain('RB0521')
  })
})

it('is in the backup set of the swarm beside it, although the playbook says nothing of its images', async () => {
  const [swarm, registry] = [simulated.example('swarm-ha'), simulated.example('registry-ha')]
  const { docker: _, ...own } = registry
  const both: Topology = {
    ...{ ...swarm, ...own, name: 'both' },
    hosts: { ...registry.hosts, ...swarm.hosts },
    roles: { ...registry.roles, ...swarm.roles, loadBalancer: registry.roles['loadBalancer'] ?? [] },
  }
  const topology = backedUp(both)
  const setup = simulated.createSetup(topology)
  const { simulation } = await simulateRun(
    simulated.planOf(topology, await simulated.observe(topology, setup)),
    setup,
    {},
  )
  push(simulation, IMAGES)
  const whole: SimulationSetup = { ...setup, simulation }
  const { images: __, ...silent } = topology.backup ?? { spool: '' }
  const create = await planned({ ...both, backup: silent } as Topology, whole, creating('registry-ha'))
  expect(create.plan.steps.map(({ kind }) => kind)).toContain('backup.images')
  const made = await simulateRun(create.plan, whole, {})
  expect(made.run.outcome).toBe('done')
  const gone: SimulationSetup = { ...whole, simulation: wiped(topology, made.simulation) }
  const restore = await planned(topology, gone, restoring(made.simulation))
  expect(errors(restore)).toEqual([])
  const back = await simulateRun(restore.plan, gone, {})
  expect(back.run.outcome).toBe('done')
  expect(getSimulatedStore(back.simulation, EXPORT).files).toMatchObject(IMAGES)
})
