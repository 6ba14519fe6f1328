import { fetchAndMaskSecrets, listSecretReferences } from '../../adapters/secrets/secrets.ts'
import { openStore } from '../../adapters/stores/open.ts'
import { type BackupSummary, listBackupSummaries } from '../../adapters/stores/backupSets.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { downgradeAcceptedFindings, isRefusal, isAccepted } from '../../compile/accept.ts'
import type { DataState } from '../../diagnosis/diagnosis.ts'
import { acceptsLostImages } from '../../diagnosis/imageLoss.ts'
import {
  type Loss,
  listQueriesToDetectRegistryLoss,
  findLosses,
  wouldHideLoss,
} from '../../diagnosis/loss.ts'
import {
  explainDamage,
  findUnreadableNewerBackup,
  mustBeNamed,
  type WantedData,
} from '../../diagnosis/soundBackups.ts'
import { BACKUP_DAMAGED } from '../../findings/backups.ts'
import { type Finding, means } from '../../findings/finding.ts'
import { CLUSTER_REPLACED } from '../../findings/restore.ts'
import { DATA_LOST } from '../../findings/volumes.ts'
import { Unreachable } from '../../hosts/session.ts'
import type { Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  reportRestorableBackup,
  reportUnreadableBackupStore,
  warnOfInstallAfterReset,
  warnOfLostImages,
} from '../../procedures/backup/lossFindings.ts'
import { wasClusterResetSinceBackup } from '../../procedures/backup/resetNote.ts'
import { checkPlaybookFitsBackup } from '../../procedures/restore/findings.ts'
import { checkRestoreStorage } from '../../procedures/restore/storage.ts'
import { type BackupSet, isOfSwarm } from '../../products/backupSets/backupSet.ts'
import { listRegistryAccesses } from '../../products/inventory/facts.ts'
import { type Store, StoreError } from '../../run/store.ts'
import type { Connection } from './hostSessions.ts'
import { readMissingFacts } from './knownLoss.ts'
import type { ValidPlaybook } from './load.ts'
import type { Observation, DataLossReport } from './observation.ts'
import { chooseRestore, withSwarmOf } from '../../diagnosis/chooseRestore.ts'
import { isAboutDeadMembers, areOldMembersDown } from '../../products/registry/newMembers.ts'

/** Reports that a backup should be restored, if the plan would install an empty cluster or registry in place of lost data. */
async function findLossThatPlanWouldHide(
  playbook: ValidPlaybook,
  observation: Observation,
  connection: Connection,
  io: Io,
): Promise<DataLossReport | undefined> {
  const { topology, without } = playbook
  const runsElsewhere = observation.findings.some(
    finding =>
      means(finding, 'dataElsewhere') &&
      finding.severity === 'error' &&
      !isAboutDeadMembers(finding, topology, observation.facts),
  )
  if (topology.backup === undefined || runsElsewhere) return undefined
  const skipped = [...without, ...observation.unreachable.keys()]
  const queries = listQueriesToDetectRegistryLoss(topology, observation.facts)
  const knownFacts = observation.knownLoss?.facts ?? observation.facts
  const facts = await readMissingFacts(queries, knownFacts, skipped, connection)
  const losses = findLosses({ topology, facts, lost: without }).filter(loss =>
    wouldHideLoss(loss, observation.plan, facts),
  )
  if (losses.length === 0) return undefined

  const backupSets = await listBackupsToChooseFrom(playbook, connection, io)
  const isUnasked = (host: HostName) =>
    !observation.unreachable.has(host) && !playbook.declaredLost?.includes(host)
  const verdicts = losses.flatMap(loss => {
    const report = reportLossAndItsBackup(loss, backupSets, playbook, facts)
    return report ? withoutClaimAboutUnaskedHosts(report, loss.mayRemainOn?.filter(isUnasked) ?? []) : []
  })
  return findLossToRepairFirst(verdicts)
}

/**
 * Softens an error about lost data if some hosts were not queried, since they may still have the data.
 * The plan is still refused, but the error no longer advises a restore.
 */
function withoutClaimAboutUnaskedHosts(report: DataLossReport, unasked: readonly HostName[]): DataLossReport {
  if (unasked.length === 0 || report.data.is === 'intact') return report
  const hosts = unasked.join(', ')
  const message = `this plan would make a new, empty installation, but ${hosts} ${unasked.length === 1 ? 'was' : 'were'} not queried, and may still have the old installation`
  const help = '`runbook status FILE` queries every host, and shows what to do'
  return { ...report, finding: { ...report.finding, message, help } }
}

/**
 * Replaces the advice to restore a backup with manual instructions, if that backup cannot be restored automatically.
 * The backup may be damaged, or may come from a cluster that had already been replaced.
 * It still proves that data was lost, so `runbook apply` must not install an empty cluster.
 */
export function adviseToMendBackupFirstIfDamaged(
  lossReport: DataLossReport,
  file: string,
  dataToRestore?: WantedData,
): DataLossReport {
  const { finding, data: dataState, source: backup } = lossReport
  if (!backup || dataState.is !== 'lost') return lossReport
  const leaveToPerson = (explain: string, help: string): DataLossReport => ({
    finding: { ...finding, help },
    data: { ...dataState, wayBack: { explain, help } },
  })
  const damage = explainDamage(backup, dataToRestore)
  if (damage !== undefined) {
    const verify = formatCommand({ verb: 'backup verify', file, flags: { backup: backup.name } })
    const help = `put back the files of backup ${backup.name} from another copy, then run \`${verify}\`. No other backup has the data, and ${damage}`
    return leaveToPerson(BACKUP_DAMAGED, help)
  }
  if (!mustBeNamed(backup)) return lossReport
  const repair = formatCommand({ verb: 'repair', file, flags: { restore: backup.name } })
  const help = `look for backups of the cluster that was last in use. Only backup ${backup.name} has the data, and its cluster had already been replaced. \`${repair}\` restores it anyway`
  return leaveToPerson(CLUSTER_REPLACED, help)
}

/** Puts the errors and warnings about lost data first, and removes less detailed reports of the same losses. */
export function withLossFindingsFirst<F extends { readonly code: string; readonly message: string }>(
  findings: readonly F[],
  losses: readonly F[],
): readonly F[] {
  const supersedes = (loss: F, finding: F): boolean => {
    if (loss.code !== finding.code) return false
    const isReportedOncePerVolume = loss.code === DATA_LOST
    const repeatsItWithMoreDetail = loss.message.startsWith(finding.message)
    return !isReportedOncePerVolume || repeatsItWithMoreDetail
  }
  return [...losses, ...findings.filter(finding => !losses.some(loss => supersedes(loss, finding)))]
}

export function findLossToRepairFirst(losses: readonly DataLossReport[] = []): DataLossReport | undefined {
  return losses.find(({ data }) => data.is !== 'intact') ?? losses[0]
}

export async function addLostDataFinding(
  playbook: ValidPlaybook,
  observation: Observation,
  connection: Connection,
  io: Io,
): Promise<Observation> {
  const lossReport = await findLossThatPlanWouldHide(playbook, observation, connection, io)
  if (lossReport === undefined) {
    const { loss } = observation.knownLoss ?? {}
    if (!loss || acceptsLostImages(playbook.topology)) return observation
    return { ...observation, findings: [warnOfLostImages(loss), ...observation.findings] }
  }
  // If the user should restore a backup, do not also demand a new backup: lost data cannot be backed up.
  const isRestoreAdvised = lossReport.data.is === 'lost'
  const otherFindings = observation.findings.filter(
    finding => !isRestoreAdvised || !means(finding, 'backupRequired'),
  )
  return {
    ...observation,
    losses: [lossReport],
    findings: withLossFindingsFirst(otherFindings, [lossReport.finding]),
  }
}

type Listing = readonly BackupSummary[] | { readonly unreadable: string }

/**
 * Lists the backups that a restore can choose from.
 * Reports the store as unreadable if the newest backup may be unreadable, unless the user has named another backup.
 */
export async function listBackupsToChooseFrom(
  playbook: ValidPlaybook,
  connection: Connection,
  io: Io,
): Promise<Listing> {
  const { topology, file } = playbook
  const listing = await listBackups(playbook, connection, io)
  if ('unreadable' in listing) return listing
  const best = chooseRestore(topology, listing)?.source
  const { name = '', unreadable } = findUnreadableNewerBackup(listing, best) ?? {}
  if (!unreadable || best?.isNamed) return listing
  const repair = best && formatCommand({ verb: 'repair', file, flags: { restore: best.name } })
  const otherWay = repair ? ` (\`${repair}\` continues without it)` : ''
  return { unreadable: `backup ${name} may be the newest${otherWay}, but ${unreadable.reason}` }
}

export async function listBackups(
  { topology, folder, namedBackup }: ValidPlaybook,
  { sessions, runtime: { reportBadFile }, backupStore }: Connection,
  { env }: Io,
): Promise<Listing> {
  const address = topology.backup?.store
  if (!address) return []
  const list = async (store: Store) =>
    (await listBackupSummaries(store)).map(one =>
      one.name === namedBackup ? { ...one, isNamed: true as const } : one,
    )
  try {
    if (backupStore) return await list(backupStore)
    // Listing backups decrypts nothing, so only the S3 credentials are read, not the decryption key.
    const references = listSecretReferences('s3' in address ? address.s3 : [])
    const secret = await fetchAndMaskSecrets(references, { env, folder })
    return await list(openStore(address, { folder, secret, sessions, env, reportBadFile }))
  } catch (error) {
    if (error instanceof CommandError && error.exit !== 'unanswered') throw error
    if (!(error instanceof StoreError || error instanceof Unreachable || error instanceof CommandError))
      throw error
    return { unreadable: error.message.replaceAll(/\n\s*/g, ': ') }
  }
}

function checkBackupIsRestorable(topology: Topology, backupSet: BackupSet, facts: Facts): readonly Finding[] {
  if (!isOfSwarm(backupSet)) return []
  const findings = [
    ...checkPlaybookFitsBackup(topology, backupSet, facts),
    ...checkRestoreStorage(topology, backupSet, facts),
  ]
  return findings.filter(finding => isRefusal(topology, finding))
}

const INTACT: DataState = { is: 'intact' }

function reportLossAndItsBackup(
  loss: Loss,
  backupSets: Listing,
  { topology, file }: ValidPlaybook,
  facts: Facts,
): DataLossReport | undefined {
  const asIntactIfAccepted = (lossReport: DataLossReport): DataLossReport => {
    const [finding = lossReport.finding] = downgradeAcceptedFindings(topology, [lossReport.finding])
    return finding.severity === 'error' ? lossReport : { finding, data: INTACT }
  }
  if ('unreadable' in backupSets) {
    if (loss.is !== 'gone') return undefined
    // The playbook explicitly accepts starting with an empty cluster, so an unreadable backup store does not matter.
    if (isAccepted(topology, loss.code)) return undefined
    const list = formatCommand({ verb: 'backup list', file })
    return asIntactIfAccepted({
      finding: reportUnreadableBackupStore(loss, backupSets.unreadable, list),
      data: { is: 'unknown' },
    })
  }
  const choice = chooseRestore(topology, backupSets, { loss })
  if (choice === undefined) return undefined
  // Always check the backup with the newest swarm state.
  // If the host that made it is no longer a manager in the playbook, the user is advised to make it a manager again.
  const newest = { ...choice.source, set: withSwarmOf(choice.newestSwarm, choice.source.set) }
  const restore = formatCommand({ verb: 'restore', file, flags: { backup: newest.name } })
  const mismatches = checkBackupIsRestorable(topology, newest.set, facts)
  const report = reportRestorableBackup(loss, newest, restore, mismatches)
  const [mismatch] = mismatches
  const wayBack = mismatch ? { explain: mismatch.code, help: report.help ?? '' } : { set: newest.name }
  const { part, recipe, isStorageEmptied } = loss
  const ifUnseen = isStorageEmptied === false && ({ isUnseen: true } as const)
  const data: DataState = { is: 'lost', part, recipe, wayBack, ...ifUnseen }
  const lossReport = asIntactIfAccepted(
    adviseToMendBackupFirstIfDamaged({ data, source: newest, finding: report }, file),
  )
  // The old registry hosts are down, so we cannot tell whether their images are lost. A warning is enough here,
  // because `runbook apply` refuses to start a new registry host on a storage that lacks the old hosts' marker files.
  if (isStorageEmptied === false && areOldMembersDown(topology, facts))
    return { ...lossReport, finding: { ...lossReport.finding, severity: 'warning' } }
  const isUninstalled = loss.part === 'cluster' || listRegistryAccesses(topology, facts).length === 0
  if (loss.part === 'dtr' || !isUninstalled || !wasClusterResetSinceBackup(topology, facts, newest.name))
    return lossReport
  // An empty cluster is expected after `runbook reset`, so `runbook apply` continues with a warning.
  // An empty image storage still counts as a loss, because a reset does not touch that storage.
  const finding = warnOfInstallAfterReset(loss, newest.name)
  return loss.isStorageEmptied ? { ...lossReport, finding } : { finding, data: INTACT }
}
