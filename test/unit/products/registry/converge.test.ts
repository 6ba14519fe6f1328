import { beforeAll, describe, expect, it } from 'vitest'
import { collectFindings } from '../../../../src/compile/compile.ts'
import { powerOff, powerOn } from '../../../../src/simulated/faults/damage.ts'
import { getFilesLoadedByRegistry, resolveStorageName } from '../../../../src/simulated/state/registry.ts'
import { getSimulatedStore, updateStorageHost } from '../../../../src/simulated/state/storage.ts'
import { getMutableSimulatedHostState } from '../../../../src/steps/kinds/simulatedState.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { registryPaths } from '../../../../src/products/registry/paths.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { example, planOf } from '../dtr/onSimulator.ts'
import { apply, statusOf } from './applied.ts'

describe('the open registry on pretended hosts', () => {
  const topology = example('registry-ha')
  const { registry } = topology
  if (!registry) throw new Error('registry-ha has a registry')
  let whole: Simulation
  beforeAll(async () => {
    const { simulation, failures } = await apply(topology, createBareSimulation(topology))
    expect(failures).toEqual([])
    whole = simulation
  })

  it('comes from bare hosts in one apply, and the next one has nothing to do', async () => {
    expect((await apply(topology, whole)).did).toEqual([])
    const { rows, health } = await statusOf(topology, whole)
    expect(rows.map(({ item, host, state }) => [item, host, state])).toEqual([
      ['registry', 'r1', 'ok'],
      ['registry', 'r2', 'ok'],
      ['registry', 'r3', 'ok'],
      ['push and pull', 'r1', 'ok'],
    ])
    expect(health).toMatchObject({ state: 'healthy', wanted: '2.8' })
  })

  it('changes one member after the other, each out of both balancers meanwhile', async () => {
    const other = { ...topology, registry: { ...registry, users: { bob: { secret: 'env:BOB' } } } }
    const { did, failures, plan, simulation } = await apply(other, whole)
    expect(failures).toEqual([])
    expect(did).toEqual(['registry.member@r1', 'registry.member@r2', 'registry.member@r3'])
    const steps = plan.steps.filter(({ id }) => did.includes(id))
    expect(steps[1]?.needs).toEqual([steps[0]?.id])
    const turns = steps[0]?.run.flatMap(op =>
      'exec' in op && op.exec.argv[3] === 'runbook-haproxy-set' ? [[op.on, op.exec.argv[4]]] : [],
    )
    expect(turns).toEqual([
      ['lb1', 'drain'],
      ['lb2', 'drain'],
      ['lb1', 'ready'],
      ['lb2', 'ready'],
    ])
    expect((await apply(other, simulation)).did).toEqual([])
  })

  it('keeps a member that has storage of its own out of the balancer', async () => {
    const path: Topology = { ...topology, storage: { kind: 'path', path: '/mnt/images' } }
    const simulation = createBareSimulation(path)
    const host = simulation.hosts['r2']
    if (host) host.state['storage'] = { ownDisk: true }
    const { failures } = await apply(path, simulation)
    expect(failures).toEqual([
      ['storage.prove@r1', 'goal-not-met'],
      ['storage.prove@r2', 'goal-not-met'],
      ['storage.prove@r3', 'goal-not-met'],
    ])
  })

  it('writes no marker into a folder that has lost its mount, since the marker would let the registry start there', async () => {
    const path: Topology = { ...topology, storage: { kind: 'path', path: '/mnt/images' } }
    const { simulation: unmounted } = await apply(path, createBareSimulation(path))
    updateStorageHost(unmounted, 'r2', { ownDisk: true })
    const { failures, simulation } = await apply(path, unmounted)
    expect(getSimulatedStore(simulation, 'path:/mnt/images@r2').files).toEqual({})
    expect(failures).toEqual([['storage.mark@r2', 'diverged']])
  })

  it('mounts its export at boot, and does not start without it', () => {
    const bootUnmounted = (simulation: Simulation) => {
      powerOff(simulation, 'r2')
      Reflect.deleteProperty(getMutableSimulatedHostState(simulation, 'r2').mounts, registryPaths.shared)
      powerOn(simulation, 'r2')
      const config = getFilesLoadedByRegistry(simulation, 'r2')?.[registryPaths.config]
      return config && resolveStorageName(simulation, 'r2', config)
    }
    expect(bootUnmounted(structuredClone(whole))).toBe('nfs://198.51.100.40/export/registry')
    const withoutEntry = structuredClone(whole)
    delete withoutEntry.hosts['r2']?.files['/etc/fstab']
    expect(bootUnmounted(withoutEntry)).toBeUndefined()
  })

  it('says that a member refuses pushes, and has it take them again', async () => {
    const simulation = structuredClone(whole)
    for (const file of [
      simulation.hosts['r2']?.files[registryPaths.config],
      // As it has read it.
      simulation.hosts['r2']?.state['registry'] as { [path: string]: string } | undefined,
    ]) {
      const key = file && 'content' in file ? 'content' : registryPaths.config
      const texts = file as { [key: string]: string } | undefined
      if (texts)
        texts[key] = (texts[key] ?? '').replace('readonly: { enabled: false }', 'readonly: { enabled: true }')
    }
    const { facts, did, simulation: after } = await apply(topology, simulation)
    expect(collectFindings(topology, products, facts)).toContainEqual(
      expect.objectContaining({ code: 'RB1051', host: 'r2' }),
    )
    expect(did).toEqual(['registry.member@r2'])
    expect((await apply(topology, after)).did).toEqual([])
  })

  it('has passwords and secrets in no command line', () => {
    const plan = planOf(topology, new Map())
    const words = plan.steps.flatMap(({ run }) => run.flatMap(op => ('exec' in op ? op.exec.argv : [])))
    expect(words.length).toBeGreaterThan(50)
    expect(words.filter(word => typeof word !== 'string')).toEqual([])
  })
})
