import { readBackupSummary } from '../../adapters/stores/backupSets.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { Unreachable } from '../../hosts/session.ts'
import { listRegistryAccesses } from '../../products/inventory/facts.ts'
import { describeProof, type Proof } from '../../run/drillEvent.ts'
import { StoreError } from '../../run/store.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { failOnStoreError, type OpenBackups, readBackupsQuietly } from './backups.ts'
import { rememberRestore } from './lastRestore.ts'
import { listProofsOfParts, proveCopy, type RestoreRun } from './proofs.ts'
import { withConnectionToHosts } from './registryHosts.ts'

async function rememberIfWhole(
  { playbook, store }: OpenBackups,
  backupName: string,
  { plan, events }: RestoreRun,
  proofs: readonly Proof[],
  io: Io,
): Promise<void> {
  const [first, last] = [events[0], events.at(-1)]
  if (!first || !last || proofs.length === 0 || !proofs.every(({ ok }) => ok)) return
  const seconds = (Date.parse(last.at) - Date.parse(first.at)) / 1000
  await rememberRestore(playbook, store, { set: backupName, at: last.at, seconds, into: plan.name }, io)
}

/** Counts a cluster's restore as a proof, if it has brought back all of its set. The restore stands even if the store is away by now. */
export async function rememberOwnRestore(
  file: string,
  backupName: string,
  run: RestoreRun,
  io: Io,
): Promise<void> {
  await readBackupsQuietly(file, io, async backups => {
    const { set: backupSet } = await readBackupSummary(backups.store, backupName)
    if (backupSet) await rememberIfWhole(backups, backupName, run, listProofsOfParts(backupSet, run), io)
  }).catch((error: unknown) => {
    if (![CommandError, StoreError, Unreachable].some(kind => error instanceof kind)) throw error
  })
}

/** Compares a copy with the set of its original. @throws CommandError 'failed' if it lacks data */
export async function concludeCopy(
  copy: ValidPlaybook,
  originalFile: string,
  backupName: string,
  run: RestoreRun,
  io: Io,
): Promise<void> {
  await readBackupsQuietly(originalFile, { ...io, set: [] }, async backups => {
    const { set: backupSet } = await failOnStoreError(readBackupSummary(backups.store, backupName))
    if (!backupSet)
      throw new CommandError('failed', `the copy was not checked, since set ${backupName} is gone`)
    const proofs = await withConnectionToHosts(
      copy,
      listRegistryAccesses(copy.topology, new Map()),
      io,
      connection => failOnStoreError(proveCopy(copy.topology, backupSet, run, backups.store, connection)),
    )
    for (const proof of proofs) io.err(`${describeProof(proof)}\n`)
    if (proofs.some(({ ok }) => ok === false))
      throw new CommandError(
        'failed',
        `set ${backupName} did not come back whole`,
        'remove the cause, and make a new backup',
      )
    await rememberIfWhole(backups, backupName, run, proofs, io)
  })
}
