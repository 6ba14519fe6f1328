import { readBackupSummary } from '../../adapters/stores/backupSets.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { Unreachable } from '../../hosts/session.ts'
import { listRegistryAccesses } from '../../products/inventory/facts.ts'
import type { AnswerMemory } from '../../run/answerMemory.ts'
import { describeProof, type Proof } from '../../run/drillEvent.ts'
import { StoreError } from '../../run/store.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { failOnStoreError, type OpenBackups, readBackupsQuietly } from './backups.ts'
import { rememberRestore } from './lastRestore.ts'
import { listProofsOfParts, proveCopy, type RestoreRun } from './proofs.ts'
import { withConnectionToHosts } from './registryHosts.ts'
import { tryToSaveSets } from './savedSets.ts'
import { addTakeovers, findNewTakeover } from './takeovers.ts'
import { listClusterManagers } from '../../compile/clusterSpec.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'
import { nameClusterByMachines } from '../../diagnosis/lineage.ts'
import { listMachines } from '../../diagnosis/machines.ts'
import { CLUSTER_REPLACED } from '../../findings/restore.ts'
import { isOfSwarm } from '../../products/backupSets/backupSet.ts'
import { getSwarmField } from '../../products/docker/engineState.ts'
import { swarmQuery } from '../../products/docker/swarmFacts.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { observeMachinesOfBackup } from '../observe/formerMachines.ts'
import { readFactsAfresh } from '../observe/knownLoss.ts'

async function rememberIfWhole(
  { playbook, store }: OpenBackups,
  backupName: string,
  { plan, events }: RestoreRun,
  proofs: readonly Proof[],
  io: Io,
): Promise<void> {
  const [first, last] = [events[0], events.at(-1)]
  // Only a run that finished counts, since the duration of a stopped run is not a recovery time.
  const isDone = events.some(event => event.kind === 'run-ended' && event.outcome === 'done')
  if (!first || !last || !isDone || proofs.length === 0 || !proofs.every(({ ok }) => ok)) return
  const seconds = (Date.parse(last.at) - Date.parse(first.at)) / 1000
  await rememberRestore(playbook, store, { set: backupName, at: last.at, seconds, into: plan.name }, io)
}

/**
 * Marks a backup as verified after all of it was restored successfully.
 * Errors are ignored, since the restore has succeeded even if the backup store is unreachable now.
 */
export async function rememberOwnRestore(
  playbook: ValidPlaybook,
  backupName: string,
  run: RestoreRun,
  io: Io,
): Promise<void> {
  await readBackupsQuietly(playbook, io, async backups => {
    const { set: backupSet } = await readBackupSummary(backups.store, backupName)
    if (backupSet) await rememberIfWhole(backups, backupName, run, listProofsOfParts(backupSet, run), io)
  }).catch((error: unknown) => {
    if (![CommandError, StoreError, Unreachable].some(kind => error instanceof kind)) throw error
  })
}

/**
 * After a restore onto a new cluster, the old cluster might come back and make more backups, which would lack the new cluster's
 * data. So this saves, in the backup store and the restic repository, that the old cluster has been replaced.
 */
export async function rememberTakeover(
  playbook: ValidPlaybook,
  backupName: string,
  at: string,
  io: Io,
  memory: AnswerMemory | undefined,
): Promise<void> {
  const failure = await readBackupsQuietly(playbook, io, async backups => {
    const { set } = await readBackupSummary(backups.store, backupName)
    if (!set || !isBackupOf(playbook.topology, set, 'name')) return undefined
    const takeover = await findNewTakeover(backups.store, set, {
      successor: await nameCluster(playbook, io),
      at,
    })
    if (!takeover) return undefined
    // If the cluster that made the backup is still running, it has not been replaced. The user may just have restored a copy of
    // it.
    const { serving } = await observeMachinesOfBackup(playbook, set, io, memory)
    if (serving.some(({ roles }) => !isOfSwarm(set) || roles.includes('manager'))) return undefined
    await addTakeovers(backups.store, [], [takeover])
    return tryToSaveSets({ ...backups, playbook }, io)
  }).catch((error: unknown) => {
    if (error instanceof CommandError || error instanceof StoreError || error instanceof Unreachable)
      return error.message
    throw error
  })
  if (failure !== undefined)
    io.err(
      `warning[${CLUSTER_REPLACED}] stop the old cluster's backups, because its replacement could not be recorded in every backup store: ${sanitizeOutput(failure)}\n`,
    )
}

/** Returns the id that the cluster's future backups will carry: the swarm's cluster id, or else an id built from its machines. */
async function nameCluster(playbook: ValidPlaybook, io: Io): Promise<string> {
  const managers = listClusterManagers(playbook.topology)
  if (managers.length === 0) return nameClusterByMachines(listMachines(playbook.topology))
  const facts = await withConnectionToHosts(playbook, [], io, connection =>
    readFactsAfresh(
      managers.map(host => swarmQuery(host)),
      connection,
    ),
  )
  return managers.map(host => getSwarmField(facts, host, 'clusterId')).find(Boolean) ?? ''
}

/**
 * Checks a restore of one cluster's backup into a second cluster (`copy`), by comparing that cluster with the backup.
 * @throws CommandError 'failed' if the second cluster lacks data
 */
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
      throw new CommandError('failed', `the copy was not checked, since backup ${backupName} is gone`)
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
        `backup ${backupName} was not restored completely`,
        'fix the cause, and make a new backup',
      )
    await rememberIfWhole(backups, backupName, run, proofs, io)
  })
}
