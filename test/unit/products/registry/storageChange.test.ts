import { beforeAll, describe, expect, it } from 'vitest'
import { collectFindings } from '../../../../src/compile/compile.ts'
import { resolveFolderStore } from '../../../../src/models/state/registry.ts'
import { getSimulatedStore, setSimulatedStore } from '../../../../src/models/state/storage.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { registryPaths } from '../../../../src/products/registry/paths.ts'
import { simulateRun } from '../../../../src/twin/play.ts'
import type { Simulation } from '../../../../src/twin/simulation.ts'
import { example, look, planOf, stageOf } from '../dtr/onTwin.ts'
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
  const findings = collectFindings(wanted, products, await look(wanted, stageOf(wanted, simulation)))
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
      expect.stringMatching(/^RB1057 .* a tag names another image/),
    ])
  })

  it('is refused if the old one cannot be read', async () => {
    const simulation = copyByHand()
    setSimulatedStore(simulation, old, { ...getSimulatedStore(simulation, old), down: true })
    expect(await listRefusals(onNewExport, simulation)).toEqual([
      expect.stringMatching(/^RB1057 .* could not tell/),
    ])
  })

  it('is taken if it is complete', async () => {
    expect(await listRefusals(onNewExport, copyByHand())).toEqual([])
    expect((await apply(onNewExport, copyByHand())).failures).toEqual([])
  })

  it('is not switched to if a client has pushed since the plan', async () => {
    const stage = stageOf(onNewExport, copyByHand())
    const plan = planOf(onNewExport, await look(onNewExport, stage))
    addFiles(stage.simulation, old, { 'team/app:3': 'sha256:3' })
    const { simulation } = await simulateRun(plan, stage, {})
    expect(resolveFolderStore(simulation, 'r1', registryPaths.shared)).toBe(old)
  })
})
