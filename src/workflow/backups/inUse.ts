// A restore or a drill marks its backup as in use, so that pruning by `backup.keep` does not delete it meanwhile.
import { randomUUID } from 'node:crypto'
import { listMachines } from '../../diagnosis/machines.ts'
import type { Topology } from '../../playbook/topology.ts'
import { withReadErrorsAsWarnings } from '../../adapters/stores/backupSets.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import {
  IN_USE_FILE,
  ignoreStoreError,
  readStoredFile,
  type Store,
  StoreError,
  streamText,
  type TextReader,
} from '../../run/store.ts'
import { sanitizeOutput } from '../../views/clean.ts'

interface Reader {
  readonly id: string
  readonly untilMs: number
  /** The cluster that is being restored. Absent while the restore or drill is still planning, or waiting for confirmation. */
  readonly run?: { readonly cluster: string; readonly addresses: readonly string[] }
}

/** If a restore dies or fails, its backup stays protected for this long, so that the restore can be resumed. */
const HOLD_MS = 86_400_000

async function listReaders(store: TextReader, backupName: string, { clock }: Io): Promise<readonly Reader[]> {
  const file = `${backupName}/${IN_USE_FILE}`
  const note = await readStoredFile<{ readers: Reader[] }>(store, 'inUse', file)
  return (note?.readers ?? []).filter(({ untilMs }) => untilMs > clock.now())
}

export async function isBackupInUse(store: Store, backupName: string, io: Io): Promise<boolean> {
  return (await listReaders(withReadErrorsAsWarnings(store), backupName, io)).length > 0
}

async function writeReaders(store: Store, backupName: string, readers: readonly Reader[]): Promise<void> {
  const text = JSON.stringify({ format: 'runbook.in-use/1', readers })
  await store.put(`${backupName}/${IN_USE_FILE}`, streamText(`${text}\n`))
}

const listAddresses = (topology: Topology): readonly string[] =>
  listMachines(topology).map(({ address }) => address)

/**
 * Called when a resumed restore has finished. Earlier, interrupted restores of this cluster may still have the backup flagged as
 * in use. This removes their flags, so that the backup can be pruned again.
 */
export async function releaseAfterResume(
  store: Store,
  backupName: string,
  topology: Topology,
  io: Io,
): Promise<void> {
  const readers = await listReaders(store, backupName, io)
  const isOfCluster = ({ run }: Reader): boolean =>
    run?.cluster === topology.name && listAddresses(topology).some(address => run.addresses.includes(address))
  if (readers.some(isOfCluster))
    await writeReaders(
      store,
      backupName,
      readers.filter(reader => !isOfCluster(reader)),
    )
}

/**
 * Returns functions with which a restore or a drill flags a backup as in use, and later removes the flag. If the flag cannot be
 * written, as in a read-only backup store, the restore continues without it.
 */
export function createBackupHold(io: Io) {
  const id = randomUUID()
  let heldName: string | undefined
  const note = async (store: Store, backupName: string, own: readonly Reader[]): Promise<void> => {
    if ((await store.text(`${backupName}/set.json`)) === undefined) return
    const others = (await listReaders(store, backupName, io)).filter(reader => reader.id !== id)
    await writeReaders(store, backupName, [...others, ...own])
  }
  return {
    async take(store: Store, backupName: string): Promise<void> {
      try {
        await note(store, backupName, [{ id, untilMs: io.clock.now() + HOLD_MS }])
        heldName = backupName
      } catch (error) {
        if (!(error instanceof StoreError)) throw error
        const reason = sanitizeOutput(error.message)
        io.err(`note: backup.keep may delete backup ${backupName} while it is being restored: ${reason}\n`)
      }
    },
    async noteRunOn(store: Store, topology: Topology): Promise<void> {
      const run = { cluster: topology.name, addresses: listAddresses(topology) }
      if (heldName !== undefined)
        await note(store, heldName, [{ id, untilMs: io.clock.now() + HOLD_MS, run }]).catch(ignoreStoreError)
    },
    isTaken: (): boolean => heldName !== undefined,
    /** Errors are ignored, since a hold that is not released expires by itself. */
    async release(store: Store): Promise<void> {
      if (heldName !== undefined) await note(store, heldName, []).catch(ignoreStoreError)
    },
  }
}

export type BackupHold = ReturnType<typeof createBackupHold>
