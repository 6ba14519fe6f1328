import { beforeAll, expect, it } from 'vitest'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { createBareSimulation, getOsState } from '../../../../src/os/bareHost.ts'
import { listRecoveryRecipesForTopology } from '../../../../src/procedures/recover/recipes.ts'
import { memberLoss, openRegistryStorageLoss } from '../../../../src/procedures/recover/openRegistry.ts'
import { openRegistryTotalLoss } from '../../../../src/procedures/recover/totalLoss.ts'
import {
  setSimulatedStore,
  getSimulatedStore,
  updateStorageHost,
} from '../../../../src/simulated/state/storage.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import { createFaultSampler } from '../../../../src/workflow/plans/rehearsal.ts'
import { findRecipes } from '../../../support/remedies.ts'
import { example } from '../../../simulation/sweep/examples.ts'
import { listDueSteps } from '../../products/dueSteps.ts'
import { losses } from './losses.ts'
import { type Built, built, errors, recovered } from './onSimulator.ts'

const EXPORT = 'nfs://198.51.100.40/export/registry'

let open: Built
beforeAll(async () => {
  open = await built('registry-ha')
})

it('offers a playbook its own recipes', async () => {
  const names = (of: Built): readonly string[] =>
    listRecoveryRecipesForTopology(of.topology).map(({ name }) => name)
  expect(names(open)).toEqual([
    'lb-loss',
    'share-loss',
    'registry-member-loss',
    'registry-storage-loss',
    'registry-total-loss',
  ])
  expect(names(await built('dtr-ha')).filter(name => name.startsWith('registry-'))).toEqual([])
})

it('stops at the storage with what hosts were told while it is away, and takes no member for lost', async () => {
  const simulation = structuredClone(open.setup.simulation)
  setSimulatedStore(simulation, EXPORT, { ...getSimulatedStore(simulation, EXPORT), down: true })
  const { observation, run } = await recovered(open, simulation, openRegistryStorageLoss)
  expect(errors(observation)).toEqual([])
  expect(JSON.stringify(observation.findings)).toContain('the storage still denies access to r1, r2, r3')
  expect(findRecipes({ topology: open.topology, facts: observation.facts, lost: [] })).toEqual([
    openRegistryStorageLoss,
  ])
  const failed = [...run.steps].filter(([, step]) => step.failure !== undefined)
  expect(failed.map(([id]) => id)).toEqual(['storage.mark@r1', 'storage.mark@r2', 'storage.mark@r3'])
  expect(JSON.stringify(failed)).toContain('Connection refused')
  expect(errors(await open.observe(simulation, memberLoss.products([]))).join('\n')).toContain(
    'r1, r2, r3 cannot use the storage: use registry-storage-loss',
  )
})

it('mounts the export anew where its handle is stale', async () => {
  const simulation = structuredClone(open.setup.simulation)
  updateStorageHost(simulation, 'r2', { isStale: true })
  const { observation, run } = await recovered(open, simulation, openRegistryStorageLoss)
  expect([...run.steps].filter(([, step]) => step.failure)).toEqual([])
  expect(listDueSteps(observation.plan, observation.facts)).toEqual([
    'registry.mount@r2',
    'registry.member@r2',
  ])
})

it('restores a backup where no image is left, and only there', async () => {
  const of = openRegistryTotalLoss.products([])
  expect(errors(await open.observe(open.setup.simulation, of))).toEqual([])
  const simulation = structuredClone(open.setup.simulation)
  const store = getSimulatedStore(simulation, EXPORT)
  setSimulatedStore(simulation, EXPORT, {
    ...store,
    files: { ...store.files, 'team/app:1': `sha256:${'a'.repeat(64)}` },
  })
  expect(errors(await open.observe(simulation, of)).join('\n')).toMatch(
    /RB0862 .*r1 found images in the storage/,
  )
})

it('has nothing to do for a host that is gone for good, and says so', async () => {
  const simulation = structuredClone(open.setup.simulation)
  Object.assign(simulation.hosts['r3'] ?? {}, { up: false })
  const observation = await open.observe(simulation, memberLoss.products(['r3']), ['r3'])
  expect(errors(observation).join('\n')).toContain('r1, r2 serve clients, which is enough')
})

it('does not take a newly declared member for a lost one', async () => {
  const { topology } = open
  const { registry, hosts } = topology
  if (!registry || !hosts['r1']) throw new Error('registry-ha has both')
  const more = {
    ...topology,
    hosts: { ...hosts, r4: { ...hosts['r1'], name: 'r4' } },
    registry: { ...registry, hosts: [...registry.hosts, 'r4'] },
  }
  const simulation = structuredClone(open.setup.simulation)
  Object.assign(simulation.hosts, { r4: createBareSimulation(more).hosts['r4'] })
  const { facts } = await open.observe(simulation, products, [], more)
  expect(findRecipes({ topology: more, facts, lost: [] })).toEqual([])
})

it('points to none where the registry was never installed, and leaves that to apply', async () => {
  const bare = createBareSimulation(open.topology)
  const { facts } = await open.observe(bare, products)
  expect(findRecipes({ topology: open.topology, facts, lost: [] })).toEqual([])
  expect(errors(await open.observe(bare, memberLoss.products([]))).join('\n')).toContain(
    'runbook apply installs it',
  )
})

it('changes no member but the lost one', async () => {
  const { topology } = open
  const { registry } = topology
  if (!registry) throw new Error('registry-ha has a registry')
  const simulation = structuredClone(open.setup.simulation)
  const unit = getOsState(simulation, 'r2').services['docker-registry']
  if (unit) unit.active = false
  const other = { ...topology, registry: { ...registry, users: { bob: { secret: 'env:BOB' } } } }
  const { plan, facts } = await open.observe(simulation, memberLoss.products([]), [], other)
  const does = listDueSteps(plan, facts)
  expect(does).toEqual(['registry.member@r2'])
})

it.each(losses.filter(({ from }) => from === 'registry-ha'))(
  'is whole after any single failure while it recovers, and a resume: $what',
  async ({ what, recipe }) => {
    const { plan, setup } = await example(`${recipe}: ${what}`)
    const observed = await rehearse(plan, setup, createFaultSampler(30, 1))
    expect(observed.cases).toBeGreaterThan(20)
    expect(observed).toMatchObject({ stuck: [], diverged: [], unfaithful: [], unplanned: [], leaks: [] })
  },
  100_000,
)

it('leaves no member drained when the secret has changed in the playbook of a repair', async () => {
  const simulation = structuredClone(open.setup.simulation)
  getOsState(simulation, 'r2').services['docker-registry'] = { active: false, enabled: true }
  const { registry } = open.topology
  if (!registry) throw new Error('registry-ha has a registry')
  const topology = { ...open.topology, registry: { ...registry, secret: { secret: 'env:NEW' } } }
  const { plan } = await open.observe(simulation, memberLoss.products([]), [], topology)
  expect(plan.steps.filter(({ kind }) => kind === 'registry.member').map(({ host }) => host)).toEqual([
    'r2',
    'r1',
    'r3',
  ])
})

it('takes no member for lost that is to listen on another port', async () => {
  const { registry } = open.topology
  if (!registry) throw new Error('registry-ha has a registry')
  const topology = { ...open.topology, registry: { ...registry, port: 5001 } }
  const { facts } = await open.observe(open.setup.simulation, products, [], topology)
  expect(findRecipes({ topology, facts, lost: [] })).toEqual([])
})
