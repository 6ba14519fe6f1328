import { beforeAll, describe, expect, it } from 'vitest'
import { collectFindings } from '../../../../src/compile/compile.ts'
import {
  getFilesLoadedByRegistry,
  resolveFolderStore,
  resolveStorageName,
} from '../../../../src/simulated/state/registry.ts'
import { getSimulatedStore, setSimulatedStore } from '../../../../src/simulated/state/storage.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { exit } from '../../../../src/os/exit.ts'
import type { RegistrySpec, Topology } from '../../../../src/playbook/topology.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { registryPaths } from '../../../../src/products/registry/paths.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import type { Simulator, Simulation } from '../../../../src/simulator/simulation.ts'
import { createFaultSampler } from '../../../../src/workflow/plans/rehearsal.ts'
import { example, observe, planOf, createSetup } from '../dtr/onSimulator.ts'
import { apply } from './applied.ts'

const topology = example('registry-ha')
const NEW = 'nfs://198.51.100.41/export/new'
const onNewExport: Topology = { ...topology, storage: { kind: 'nfs', url: NEW } }
const images = { 'team/app:1': 'sha256:1', 'team/app:2': 'sha256:2' }

let filled: Simulation
let old: string
beforeAll(async () => {
  filled = (await apply(topology, createBareSimulation(topology))).simulation
  for (const host of Object.values(filled.hosts)) host.jobs = {}
  old = resolveFolderStore(filled, 'r1', registryPaths.shared)
  addFiles(filled, old, images)
})

function addFiles(simulation: Simulation, store: string, files: Record<string, string>): void {
  setSimulatedStore(simulation, store, { files: { ...getSimulatedStore(simulation, store).files, ...files } })
}

/** Returns the cluster after a copy by hand, with the markers. */
function copyByHand(change: Record<string, string> = {}, without = ''): Simulation {
  const simulation = structuredClone(filled)
  const { [without]: _, ...files } = getSimulatedStore(simulation, old).files
  addFiles(simulation, NEW, { ...files, ...change })
  return simulation
}

async function listRefusals(wanted: Topology, simulation: Simulation) {
  const findings = collectFindings(wanted, products, await observe(wanted, createSetup(wanted, simulation)))
  return findings.filter(({ severity }) => severity === 'error').map(one => `${one.code} ${one.message}`)
}

describe('a storage that was copied by hand', () => {
  it('is refused with all markers and a part of the images', async () => {
    expect(await listRefusals(onNewExport, copyByHand({}, 'team/app:2'))).toEqual([
      expect.stringMatching(/^RB1057 .* has 4 of the 5 files/),
    ])
  })

  it('is refused if a tag has moved since', async () => {
    expect(await listRefusals(onNewExport, copyByHand({ 'team/app:2': 'sha256:0' }))).toEqual([
      expect.stringMatching(/^RB1057 .* a tag points to a different image/),
    ])
  })

  it('is refused if the old one cannot be read', async () => {
    const simulation = copyByHand()
    setSimulatedStore(simulation, old, { ...getSimulatedStore(simulation, old), down: true })
    expect(await listRefusals(onNewExport, simulation)).toEqual([
      expect.stringMatching(/^RB1057 .* is failing, and the playbook now names/),
    ])
  })

  it('is refused if the old one shows no files, as when it is unmounted, and the new one no markers', async () => {
    const simulation = structuredClone(filled)
    setSimulatedStore(simulation, old, { files: {} })
    expect(await listRefusals(onNewExport, simulation)).toEqual([
      expect.stringMatching(/^RB1057 .* the old storage has no files to compare/),
    ])
  })

  it('is taken if it is complete', async () => {
    expect(await listRefusals(onNewExport, copyByHand())).toEqual([])
    expect((await apply(onNewExport, copyByHand())).failures).toEqual([])
  })

  it('is not switched to if a client has pushed since the plan', async () => {
    const setup = createSetup(onNewExport, copyByHand())
    const plan = planOf(onNewExport, await observe(onNewExport, setup))
    addFiles(setup.simulation, old, { 'team/app:3': 'sha256:3' })
    const { simulation } = await simulateRun(plan, setup, {})
    expect(resolveFolderStore(simulation, 'r1', registryPaths.shared)).toBe(old)
  })
})

describe('a move of the images', () => {
  const registry: RegistrySpec = { ...(topology.registry as RegistrySpec), moveImages: true }
  const keys = { accessKey: { secret: 'env:KEY' }, secretKey: { secret: 'env:SECRET' } }
  const bucket = { bucket: 'images', region: 'us-east-1', rootDirectory: '', ...keys }
  const onBucket: Topology = {
    ...topology,
    registry,
    storage: { kind: 's3', ...bucket, secure: true, skipVerify: false, v4auth: true },
  }
  const BUCKET = 'https://s3.us-east-1.amazonaws.com/images'

  const listWritableStores = (simulation: Simulation): readonly string[] =>
    registry.hosts.flatMap(host => {
      const config = getFilesLoadedByRegistry(simulation, host)?.[registryPaths.config]
      return config?.includes('readonly: { enabled: false }')
        ? [resolveStorageName(simulation, host, config)]
        : []
    })

  /** Plans the move. Before every command, a client pushes to each member that takes pushes. */
  async function planWhilePushing(breakCommand: Simulator = () => undefined) {
    const setup = createSetup(onBucket, structuredClone(filled))
    const plan = planOf(onBucket, await observe(onBucket, setup))
    const pushed: Record<string, string> = { ...images }
    const push: Simulator = (_line, _host, simulation) => {
      for (const store of listWritableStores(simulation)) {
        const image = { [`team/new:${Object.keys(pushed).length}`]: 'sha256:9' }
        addFiles(simulation, store, image)
        Object.assign(pushed, image)
      }
      return undefined
    }
    return {
      plan,
      pushed,
      quiet: setup,
      setup: { ...setup, simulators: [push, breakCommand, ...setup.simulators] },
    }
  }

  it('is named by the refusal', async () => {
    const unasked = { ...onBucket, registry: topology.registry as RegistrySpec }
    const findings = collectFindings(unasked, products, await observe(unasked, createSetup(unasked, filled)))
    expect(findings.find(({ code }) => code === 'RB1057')?.help).toContain("write 'moveImages: true'")
    expect(await listRefusals(onBucket, filled)).toEqual([])
  })

  it('takes every push to a bucket and back', async () => {
    const { plan, setup, pushed } = await planWhilePushing()
    const { simulation, run, leaks } = await simulateRun(plan, setup, {})
    expect([run.outcome, leaks, listWritableStores(simulation)]).toEqual([
      'done',
      [],
      [BUCKET, BUCKET, BUCKET],
    ])
    expect(getSimulatedStore(simulation, BUCKET).files).toMatchObject(pushed)
    expect((await apply(onBucket, simulation)).did).toEqual([])
    const back = await apply({ ...topology, registry }, simulation)
    expect([back.failures, listWritableStores(back.simulation)]).toEqual([[], [old, old, old]])
    expect(getSimulatedStore(back.simulation, old).files).toMatchObject(pushed)
  })

  it.each([
    ['fails', exit(1, '', 'curl: (7) Failed to connect\n')],
    ['leaves files out', exit(0)],
  ])(
    'takes pushes into the old storage again if the last copy %s, and loses none on resume',
    async (_, result) => {
      let failuresLeft = 0
      const { plan, setup, pushed } = await planWhilePushing(({ argv }) =>
        argv[3] === 'runbook-registry-copy' && argv.at(-1) === 'all' && failuresLeft-- > 0
          ? result
          : undefined,
      )
      failuresLeft = Infinity
      const failed = await simulateRun(plan, setup, {})
      expect([failed.run.outcome, listWritableStores(failed.simulation)]).toEqual(['failed', [old, old, old]])
      for (const tag of Object.keys(pushed).filter(name => !(name in images)))
        Reflect.deleteProperty(pushed, tag)
      failuresLeft = 2
      const resumed = await simulateRun(plan, setup, {}, { kind: 'exit-1', at: Infinity })
      expect([resumed.run.outcome, resumed.events.some(({ kind }) => kind === 'steps-reopened')]).toEqual([
        'done',
        true,
      ])
      expect(getSimulatedStore(resumed.simulation, BUCKET).files).toMatchObject(pushed)
    },
  )

  it('is refused while a member cannot be made to hold pushes', async () => {
    const fewer = { ...onBucket, registry: { ...registry, hosts: ['r1', 'r2'] } }
    expect(await listRefusals(fewer, filled)).toEqual([expect.stringMatching(/^RB1057/)])
  })

  it('survives kills and lost answers', async () => {
    const { plan, quiet } = await planWhilePushing()
    const { cases, stuck, diverged } = await rehearse(
      plan,
      quiet,
      createFaultSampler(Number(process.env['RUNS'] ?? 25), 1),
    )
    expect(cases).toBeGreaterThan(20)
    expect([stuck, diverged]).toEqual([[], []])
  })
})
