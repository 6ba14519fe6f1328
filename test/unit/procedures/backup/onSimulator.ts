import { readFileSync } from 'node:fs'
import { createHash } from 'node:crypto'
import { fileURLToPath } from 'node:url'
import { parseStored } from '../../../../src/plan/stored.ts'
import { productsForBackup } from '../../../../src/procedures/catalog/forBackup.ts'
import type { RestoreSource } from '../../../../src/procedures/restore/steps.ts'
import { productsForRestore } from '../../../../src/procedures/restore/products.ts'
import { archiveFileName, type BackupSet } from '../../../../src/products/backupSets/backupSet.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import type { Product } from '../../../../src/compile/product.ts'
import { type Observation, observeHosts } from '../../../../src/workflow/observe/observation.ts'
import type { StoreAddress } from '../../../../src/plan/step.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { createRedact } from '../../../../src/run/redact.ts'
import type { StoredRecord } from '../../../../src/run/store.ts'
import { openSessions } from '../../../../src/run/runtime.ts'
import { createVirtualClock } from '../../../../src/simulator/clock.ts'
import { connectSimulator } from '../../../../src/simulator/connect.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import type { SimulationSetup } from '../../../../src/simulator/simulateRun.ts'

const NOW_MS = Date.UTC(2026, 0, 1)
export const store: StoreAddress = {
  directory: 'backups',
  age: { recipients: [], identity: { secret: 'file:backup.agekey' } },
}
export const SET = '20260101T000000Z'

/** The same cluster with backups that take the images along. */
export function backedUp(topology: Topology): Topology {
  return {
    ...topology,
    backup: { store, maxAgeSeconds: 86_400, spool: '/var/lib/runbook/backup', images: { kind: 'copy' } },
  }
}

export function creating(playbook: string): readonly Product[] {
  const path = fileURLToPath(new URL(`../../../../playbooks/${playbook}.yml`, import.meta.url))
  const sha256 = createHash('sha256').update(readFileSync(path)).digest('hex')
  return productsForBackup(SET, { playbook: { file: `${playbook}.yml`, sha256 } })
}

/** A plan of these products from what a simulation says. */
export async function planned(
  topology: Topology,
  setup: SimulationSetup,
  of: readonly Product[],
): Promise<Observation> {
  const simulation = structuredClone(setup.simulation)
  const clock = createVirtualClock(simulation.clockMs)
  const connect = connectSimulator(simulation, setup.simulators, clock)
  const runtime = {
    hosts: topology.hosts,
    connect,
    facts: setup.facts,
    secret: setup.secret,
    file: setup.file,
    ask: () => Promise.reject(new Error('nobody is there')),
    clock: { now: () => NOW_MS, sleep: (ms: number) => clock.sleep(ms) },
    redact: createRedact(),
  }
  return observeHosts(topology, 'playbook', of, runtime, openSessions(topology.hosts, connect))
}

/** Bare hosts, and nothing left but what is in the store. */
export function wiped(topology: Topology, simulation: Simulation): Simulation {
  const bare = createBareSimulation(topology)
  const { store: kept } = simulation.shared
  return {
    ...bare,
    clockMs: simulation.clockMs,
    shared: { ...bare.shared, ...(kept !== undefined && { store: kept }) },
  }
}

/** The products that restore what a simulation's store holds. */
export function restoring(simulation: Simulation, only?: RestoreSource['only']): readonly Product[] {
  return productsForRestore(describeStoredBackup(simulation, only))
}

export function describeStoredBackup(simulation: Simulation, only?: RestoreSource['only']): RestoreSource {
  const kept = simulation.shared['store'] as { readonly [name: string]: string }
  const backupSet = parseStored<BackupSet>('backupSet', kept[`${SET}/set.json`] ?? '').content
  if (backupSet === undefined) throw new Error('the store holds no set')
  const readRecord = (file: string) =>
    JSON.parse(kept[`${SET}/${file}.record.json`] ?? '{}') as Required<StoredRecord>
  const sha256 = Object.fromEntries(
    backupSet.parts.map(part => [part, readRecord(archiveFileName(part)).sha256]),
  )
  const data = (backupSet.data ?? []).map(part => ({ ...readRecord(part.file), ...part }))
  return {
    set: backupSet,
    store,
    sha256,
    data,
    spool: '/var/lib/runbook/backup',
    ...(only && { only }),
  }
}
