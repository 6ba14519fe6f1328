// Verifies the files of the backups that a restore is about to use.
import type { BackupSummary } from '../../adapters/stores/backupSets.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import {
  explainDamage,
  isFileNeeded,
  type ListedBackup,
  mustBeNamed,
  type WantedData,
  explainFailedRestoreTrial,
} from '../../diagnosis/soundBackups.ts'
import { canRestoreVolumeFromPart } from '../../procedures/restore/fillVolume.ts'
import type { RestoreSource } from '../../procedures/restore/steps.ts'
import type { StoredDataPart } from '../../products/backupSets/backupSet.ts'
import { listVolumes, nameVolumeData } from '../../products/volumes/declared.ts'
import { ignoreStoreError } from '../../run/store.ts'
import { listAssessedBackups } from './assessedBackups.ts'
import {
  describeRestoreSource,
  findBackupProblems,
  listLargeFilesToSkipInPrecheck,
  type OpenBackups,
  type ChoiceOptions,
  type FileProblem,
  failOnStoreError,
  findNamedOrBestBackup,
} from './backups.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { SWARM_FILES, chooseRestore, withSwarmOf } from '../../diagnosis/chooseRestore.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'
import { CLUSTER_REPLACED } from '../../findings/restore.ts'
import { describeReplacedBackups } from './takeovers.ts'
import type { BackupHold } from './inUse.ts'
import { sanitizeOutput } from '../../views/clean.ts'

type Backups = Pick<OpenBackups, 'store' | 'spec' | 'secret' | 'playbook'>

export interface CheckOptions extends Pick<ChoiceOptions, 'readFacts'> {
  readonly log?: (line: string) => void
  readonly trustsArchives?: boolean | undefined
  readonly verbose?: boolean | undefined
  /** Flags the chosen backup as in use, so that it is not pruned during the restore. Absent in a dry run. */
  readonly hold?: BackupHold | undefined
  /** Callback that saves the result of each verification. Absent in a dry run, which writes nothing. */
  readonly remember?: (summary: BackupSummary, problems: readonly FileProblem[]) => Promise<void>
}

/**
 * Verifies the backup with the given name, or by default the best backup. Throws if a file that the restore needs is missing or
 * damaged.
 */
export async function verifyBackupForRestore(
  opened: Backups,
  name: string | undefined,
  options: CheckOptions = {},
  wanted?: WantedData,
): Promise<RestoreSource> {
  const { spec, playbook } = opened
  const { log, trustsArchives = false, verbose = false, remember } = options
  const summary = await failOnStoreError(findNamedOrBestBackup(opened, name, log, { ...options, wanted }))
  if (mustBeNamed(summary))
    throw new CommandError(
      'refused',
      `only a backup of a replaced cluster has the data (${CLUSTER_REPLACED}): ${describeReplacedBackups([summary])}`,
      `to restore it anyway, name it with --backup ${summary.name}`,
    )
  await options.hold?.take(opened.store, summary.name)
  const { set: backupSet, assessment } = summary
  const skipped = listLargeFilesToSkipInPrecheck(spec.store, summary, wanted?.isAlone)
  const isChecked = !trustsArchives || summary.missing.length > 0
  const allProblems = isChecked
    ? await failOnStoreError(findBackupProblems(opened, summary, log, verbose, skipped))
    : []
  if (isChecked) await remember?.(summary, allProblems)
  if (assessment?.marked !== undefined)
    log?.(`backup ${summary.name} is marked as suspect, because ${sanitizeOutput(assessment.marked)}`)
  const failedTrial = explainFailedRestoreTrial(summary, wanted?.parts)
  if (failedTrial !== undefined) log?.(`warning: in backup ${summary.name}, ${sanitizeOutput(failedTrial)}`)
  const backupSets = await listBackupsIfPossible(opened)
  const ofReplaced = backupSets
    .slice(0, backupSets.findIndex(other => other.name === summary.name) + 1)
    .filter(other => mustBeNamed(other) && isBackupOf(backupSet, other.set, 'name'))
  if (ofReplaced.length > 0) log?.(`warning[${CLUSTER_REPLACED}] ${describeReplacedBackups(ofReplaced)}`)
  const problems = allProblems.filter(({ file }) => isFileNeeded(summary, file, wanted))
  if (backupSet !== undefined && problems.length === 0) {
    const source = { ...describeRestoreSource(spec, summary, backupSet), isNamed: name !== undefined }
    return wanted ? source : withLaterCopies(opened, source, backupSets, options)
  }

  const accepts = (other: ListedBackup): boolean =>
    other.name !== summary.name &&
    explainDamage(other, wanted) === undefined &&
    !mustBeNamed(other) &&
    !other.unreadable
  const nextBest = chooseRestore(playbook.topology, backupSets, { wanted, accepts })?.source
  const choice = nextBest ? `the next best with --backup ${nextBest.name}` : 'one with --backup NAME'
  throw new CommandError(
    'refused',
    `backup ${summary.name} cannot be restored; nothing was changed\n${problems.map(({ text }) => `  ${text}`).join('\n')}`,
    `${formatCommand({ verb: 'backup list', file: playbook.file })} lists the other backups; choose ${choice}`,
  )
}

/** Returns an empty list if the store cannot be listed, since the user can still restore a backup by name. */
async function listBackupsIfPossible({ store, playbook }: Backups): Promise<readonly BackupSummary[]> {
  return (await listAssessedBackups(store, playbook.topology).catch(ignoreStoreError)) ?? []
}

/**
 * Makes a restore take each volume and service from a later backup, if that backup has an intact copy.
 * In a cluster without UCP, the swarm's own state is chosen in the same way.
 */
async function withLaterCopies(
  backups: Backups,
  source: RestoreSource,
  backupSets: readonly BackupSummary[],
  options: CheckOptions,
): Promise<RestoreSource> {
  const { topology } = backups.playbook
  if (!source.data?.length && !topology.swarm) return source
  const choice = chooseRestore(topology, backupSets, { name: source.set.set })
  if (!choice) return source
  const { laterData, laterSwarm: withSwarm, newestSwarm, earlierSwarm } = choice
  const canUse = createLaterCopyVerifier(backups, options)
  const data: StoredDataPart[] = []
  for (const part of source.data ?? []) {
    const wanted = { parts: [part.name], isAlone: true }
    const later = laterData.get(part.name)
    const copy = later?.data.find(({ name }) => name === part.name)
    const volume = listVolumes(topology).find(one => nameVolumeData(one) === part.name)
    // Skip a database dump that cannot be loaded because the playbook no longer has a command for loading it.
    const isLoadable = later && copy && (!volume || canRestoreVolumeFromPart(volume, copy))
    const isUsable = isLoadable && (await canUse(later, part.name, file => isFileNeeded(later, file, wanted)))
    data.push(isUsable ? { ...copy, laterSet: later.name } : part)
  }

  const leftOut = newestSwarm === withSwarm ? undefined : newestSwarm?.set
  const withData = {
    ...source,
    data,
    ...(leftOut && { newerSwarmLeftOut: leftOut }),
    ...(earlierSwarm && { earlierSwarmSet: earlierSwarm.name }),
  }
  const isSwarmUsable =
    withSwarm && (await canUse(withSwarm, 'the swarm', file => SWARM_FILES.includes(file)))
  if (!isSwarmUsable) return withData
  const { papers = '', swarm = '' } = describeRestoreSource(backups.spec, withSwarm, withSwarm.set).sha256
  const backupSet = withSwarmOf(withSwarm, source.set)
  return { ...withData, set: backupSet, sha256: { ...source.sha256, papers, swarm } }
}

/**
 * Returns a function that checks whether the needed files of a later backup are intact, and prints a message if they are not.
 * Results are cached, so that each backup is read once.
 */
function createLaterCopyVerifier(backups: Backups, { log, trustsArchives, remember }: CheckOptions) {
  const listBadFiles = async (later: BackupSummary): Promise<readonly string[]> => {
    if (trustsArchives) return []
    const skipped = listLargeFilesToSkipInPrecheck(backups.spec.store, later)
    const problems = await findBackupProblems(backups, later, undefined, false, skipped).catch(
      ignoreStoreError,
    )
    if (problems) await remember?.(later, problems)
    return problems?.map(problem => problem.file) ?? ['set.json']
  }
  const badFilesByBackup = new Map<BackupSummary, readonly string[]>()
  return async (
    later: BackupSummary,
    subject: string,
    isNeeded: (file: string) => boolean,
  ): Promise<boolean> => {
    const badFiles = badFilesByBackup.get(later) ?? (await listBadFiles(later))
    badFilesByBackup.set(later, badFiles)
    if (!badFiles.some(isNeeded)) return true
    const { file } = backups.playbook
    const verify = formatCommand({ verb: 'backup verify', file, flags: { backup: later.name } })
    log?.(
      `the later backup ${later.name} has a newer copy of ${subject}, but cannot be used; \`${verify}\` shows why`,
    )
    return false
  }
}
