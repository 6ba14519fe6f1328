import type { BackupSummary } from '../../adapters/stores/backupSets.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { isAccepted } from '../../compile/accept.ts'
import { nameMaker, withLineage } from '../../diagnosis/lineage.ts'
import { isMarked } from '../../diagnosis/soundBackups.ts'
import { IMAGES_LOST } from '../../findings/backups.ts'
import { CLUSTER_REPLACED, ONLY_ON_CONTROLLER } from '../../findings/restore.ts'
import { DATA_LOST } from '../../findings/volumes.ts'
import { joinFirstNames } from '../../plan/collections.ts'
import { formatBytes } from '../../plan/size.ts'
import type { HostName } from '../../plan/step.ts'
import type { BackupSpec } from '../../playbook/topology.ts'
import { describeDataOutsideBackups } from '../../procedures/catalog/endpoints.ts'
import { describeDataPart, listCaveats } from '../../products/backupSets/assessment.ts'
import { MAX_NAMED_PARTS } from '../../products/backupSets/backupSet.ts'
import { findStorageArgs } from '../../products/inventory/facts.ts'
import {
  describeHowTagsWereVerified,
  formatTagShare,
  listUncheckedTags,
  nameSomeTags,
} from '../../products/inventory/inventory.ts'
import { StoreError } from '../../run/store.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { wrapText } from '../../views/layout.ts'
import { type Connection } from '../observe/hostSessions.ts'
import { buildDetectedImageLoss, readRecordedImageLoss, writeImageLossRecord } from '../observe/knownLoss.ts'
import { listRisks } from '../../findings/finding.ts'
import { checkCaveats } from '../../procedures/status/doubtfulData.ts'
import { type AssessedBackup, listAssessedBackups, readInventory, saveAssessment } from './assessedBackups.ts'
import { openBackups, type OpenBackups, failOnStoreError } from './backups.ts'
import { readRepositoryHealth, recordBackupFlawsOnHosts } from './hostRecords.ts'
import { discardInterruptedUploads, pruneOlderBackups } from './prune.ts'
import { withConnectionToHosts } from './registryHosts.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'
import { forgetSnapshots, MEND_REPOSITORY_HELP } from './restic.ts'
import { saveSetsInRepository } from './savedSets.ts'
import type { StoredFinding } from '../../plan/finding.ts'
import type { PlaybookSource } from '../observe/load.ts'
import { addTakeovers, describeReplacedBackups, findNewTakeover } from './takeovers.ts'

/**
 * Checks the backups that a run has made for signs of lost images or data, and prints the results.
 * @param createdName the backup that `runbook backup create` has made. If it shows no loss, old backups are pruned according to
 *   `backup.keep`.
 * @param excludedHosts the hosts that the run has skipped
 * @returns the risks that were found in the new backup
 */
export async function concludeBackup(
  source: string | PlaybookSource,
  createdName: string | undefined,
  io: Io,
  excludedHosts: readonly HostName[] = [],
): Promise<readonly StoredFinding[]> {
  await using backups = await openBackups(source, io)
  const { store, spec, playbook } = backups
  const { file } = playbook
  const reachable = { ...playbook, without: excludedHosts }
  const assessed = await withConnectionToHosts(reachable, [], io, connection =>
    failOnStoreError(assessNewBackups(backups, connection, io)),
  )
  const { damageFoundBy, lacksSetFiles } = await saveSetsInRepository({ ...backups, playbook: reachable }, io)
  const backupSets = await failOnStoreError(
    settleLineage({ ...backups, playbook: reachable }, assessed, createdName, io),
  )
  const created = backupSets.find(({ name }) => name === createdName)
  if (!created) return []
  if (created.replacedAt !== undefined)
    io.err(
      `warning[${CLUSTER_REPLACED}] ${describeReplacedBackups([created])}\n  = help: stop this cluster's backups. If this is the live cluster, see \`runbook explain ${CLUSTER_REPLACED}\`\n`,
    )
  await discardInterruptedUploads(store, backupSets, created)
  const mayReplaceOlderBackups = await failOnStoreError(reportTagsAndJudgeIfMayPrune(backups, created, io))
  const doubts = listRisks(checkCaveats(playbook.topology, listCaveats(created.data)))
  if (
    mayReplaceOlderBackups &&
    doubts.length === 0 &&
    !damageFoundBy &&
    !lacksSetFiles &&
    spec.keep !== undefined
  ) {
    const removed = await pruneOlderBackups(store, backupSets, created, spec.keep, io)
    if (spec.restic) await forgetSnapshots(reachable, backupSets, removed, io)
  }
  if (created.set?.restic && (await readRepositoryHealth(reachable, io)).damageFoundBy)
    throw new CommandError(
      'failed',
      `backup ${created.name} was made, but may depend on damaged data in the restic repository`,
      MEND_REPOSITORY_HELP,
    )
  if ('directory' in spec.store && !created.set?.restic && !isAccepted(playbook.topology, ONLY_ON_CONTROLLER))
    io.err(`note[${ONLY_ON_CONTROLLER}] this backup is only on this machine; keep a copy elsewhere\n`)
  const wrap = (text: string): string => wrapText(text, io.errStyle.columns, '  ').join('\n')
  if (created.data.length > 0) io.err(wrap(summarizeDataParts(created.data)))
  io.err(wrap(adviseRestic(spec, created)))
  io.err(wrap(describeDataOutsideBackups(playbook.topology, created.set)))
  if (isMarked(created)) io.err(`next: ${formatCommand({ verb: 'status', file })}\n`)
  // Print no hint if a test restore follows (`backup.trial`), because the test restore prints the same hint.
  else if (!spec.isTried) io.err(`next: ${formatCommand({ verb: 'backup list', file })}\n`)
  return doubts
}

/**
 * Flags the backups that a cluster made after a restore had replaced that cluster.
 * Call this after syncing with the restic repository, which may know of more such replacements.
 * A flagged new backup causes a warning. If the playbook accepts that warning, this cluster becomes the current cluster again.
 */
async function settleLineage(
  backups: OpenBackups,
  backupSets: readonly AssessedBackup[],
  createdName: string | undefined,
  io: Io,
): Promise<readonly AssessedBackup[]> {
  const { store, playbook } = backups
  if (backupSets.length === 0) return backupSets
  const judged = withLineage(backupSets, await addTakeovers(store, backupSets, []))
  const { set, keptAt, replacedAt } = judged.find(({ name }) => name === createdName) ?? {}
  if (!set || !keptAt || !replacedAt || !isAccepted(playbook.topology, CLUSTER_REPLACED)) return judged
  const takeover = await findNewTakeover(store, set, { successor: nameMaker(set), at: keptAt })
  const takeovers = await addTakeovers(store, [], takeover ? [takeover] : [])
  await saveSetsInRepository(backups, io)
  return withLineage(backupSets, takeovers)
}

const LARGE_BACKUP_BYTES = 10e9

/** If a backup is large and does not use restic, returns a line that suggests restic. Otherwise returns ''. */
export function adviseRestic({ restic }: BackupSpec, backupSet: BackupSummary | undefined): string {
  if (restic || !backupSet || backupSet.bytes < LARGE_BACKUP_BYTES) return ''
  return `note: each backup copies all data again (${formatBytes(backupSet.bytes)} last time). With \`backup.restic\`, only new data is stored; see \`runbook explain backup.restic\`\n`
}

/**
 * Lists the volumes and services in a backup. A long list is shortened, but always includes the entries that are empty or have a
 * warning. `runbook backup list --verbose` prints the full list.
 */
function summarizeDataParts(parts: AssessedBackup['data']): string {
  const notable = parts.filter(({ count, warnings = [] }) => count === 0 || warnings.length > 0)
  const ordered = parts.length > MAX_NAMED_PARTS ? [...new Set([...notable, ...parts])] : parts
  return `in the backup: ${joinFirstNames(ordered.map(describeDataPart), Math.max(MAX_NAMED_PARTS, notable.length))}\n`
}

/**
 * Checks each new backup for signs of lost images or data, and saves the result in the backup store. The result for the newest
 * backup is also written to the hosts. Returns all backups, newest first.
 */
async function assessNewBackups(
  { store, spec, playbook: { topology } }: OpenBackups,
  connection: Connection,
  io: Io,
): Promise<readonly AssessedBackup[]> {
  const knownLoss = await readRecordedImageLoss(topology, connection)
  const backupSets = await listAssessedBackups(store, topology, knownLoss.loss !== undefined).catch(
    (error: unknown) => {
      // Only pruning needs to list the store, so credentials without that permission are enough for a backup.
      if (!(error instanceof StoreError) || spec.keep !== undefined) throw error
      io.err(
        `warning[RB1124] the new backup was not compared with the previous backup: ${sanitizeOutput(error.message)}\n`,
      )
      return []
    },
  )
  const newestOfCluster = backupSets.find(({ set: backupSet }) => isBackupOf(topology, backupSet, 'name'))
  const continueOrBeginLoss = (symptom: string) =>
    knownLoss.loss ?? buildDetectedImageLoss(topology, knownLoss, symptom, connection)
  for (const backupSet of backupSets.toReversed()) {
    const { name, data, assessment, isNewlyAssessed, examples, isMarkedForData } = backupSet
    if (!assessment || !isNewlyAssessed) continue
    const { marked, marks, tags } = assessment
    const reason = examples === undefined || marked === undefined ? marked : `${marked}: ${examples}`
    const isNewest = name === newestOfCluster?.name
    const imageLoss = isMarkedForData ? undefined : reason
    // A new backup can prove that lost images are back, but only if the backup's image tags were checked.
    const endsLoss = knownLoss.loss !== undefined && tags !== undefined
    // `runbook status` may have no access to the backup store, so also tell the hosts whether this backup lacks images.
    if (isNewest && (imageLoss !== undefined || endsLoss)) {
      const loss =
        imageLoss === undefined ? undefined : { ...continueOrBeginLoss(imageLoss), markedSet: name }
      await writeImageLossRecord(topology, knownLoss.facts, { loss }, connection, io)
    }
    const losses = marks?.filter(mark => mark.caveat === undefined)
    if (isNewest && losses)
      await recordBackupFlawsOnHosts(
        topology,
        name,
        { marks: losses, caveats: listCaveats(data) },
        connection,
        io,
      )
    await saveAssessment(store, name, assessment)
    const caveat = isMarkedForData && losses?.length === 0 ? marks?.[0]?.caveat : undefined
    if (reason !== undefined) io.err(formatLossWarning(name, reason, isMarkedForData === true, caveat))
  }
  return backupSets
}

/**
 * Formats the warning that a backup shows a loss of data or images. Team mode parses the first line, in order to send a
 * notification when this happens to a scheduled backup.
 */
export function formatLossWarning(
  backupName: string,
  reason: string,
  lacksAppData: boolean,
  caveat?: string,
): string {
  const [lossCode, subject, loss] = lacksAppData
    ? [DATA_LOST, 'data', 'the loss']
    : [IMAGES_LOST, 'images', 'their loss']
  const [code, way] = caveat
    ? [caveat, 'get a complete backup']
    : [lossCode, `bring the ${subject} back, or to accept ${loss}`]
  return (
    `warning[${code}] backup ${backupName} is marked as suspect, because ${sanitizeOutput(reason)}\n` +
    `  \`restore\` uses it only with --backup, and older backups are kept\n` +
    `  = help: \`runbook explain ${code}\` shows how to ${way}\n`
  )
}

/** Prints how many image tags the new backup has. Returns true if it is safe to prune older backups. */
async function reportTagsAndJudgeIfMayPrune(
  { store, playbook }: OpenBackups,
  created: BackupSummary,
  io: Io,
): Promise<boolean> {
  const inventory = await readInventory(store, created)
  if (inventory === undefined) return !isMarked(created)
  if (inventory.tags === undefined) {
    const consequence = inventory.isDenied ? '' : ', so older backups are kept'
    io.err(
      `warning[RB1124] backup ${created.name} has no list of tags${consequence}: ${inventory.unlisted}\n`,
    )
    return inventory.isDenied && !isMarked(created)
  }
  const { tags = 0, unchecked = 0 } = created.assessment ?? {}
  const { claim, method } = describeHowTagsWereVerified(findStorageArgs(playbook.topology) !== undefined)
  const result = `backup ${created.name}: ${formatTagShare(tags, inventory.tags.length)} ${claim}`
  io.err(`${[result, ...method].join('\n')}\n`)
  if (unchecked > 0)
    io.err(
      `warning[RB1124] backups older than ${created.name} are kept, because ${formatTagShare(unchecked, inventory.tags.length)} could not be checked: ${sanitizeOutput(nameSomeTags(listUncheckedTags(inventory)))}\n`,
    )
  return !isMarked(created) && unchecked === 0
}
