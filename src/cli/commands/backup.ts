import { randomBytes } from 'node:crypto'
import { resolve } from 'node:path'
import { fetchAndMaskSecrets, listSecretReferences } from '../../adapters/secrets/secrets.ts'
import {
  type BackupSummary,
  listBackupSummaries,
  readBackupSummary,
} from '../../adapters/stores/backupSets.ts'
import { confirmPlan } from '../../adapters/terminal/consent.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import { explainDamage } from '../../diagnosis/soundBackups.ts'
import { Unreachable } from '../../hosts/session.ts'
import { formatBackupLocation } from '../../plan/show.ts'
import { formatBytes } from '../../plan/size.ts'
import { withResticLockTimeout } from '../../procedures/backup/restic.ts'
import { describeDataOutsideBackups, listDataOutsideBackups } from '../../procedures/catalog/endpoints.ts'
import { describeCaveat, describeDataPart, listCaveats } from '../../products/backupSets/assessment.ts'
import { MAX_NAMED_PARTS, type StoredDataPart } from '../../products/backupSets/backupSet.ts'
import type { Trial, Trials } from '../../products/backupSets/trials.ts'
import { formatCount } from '../../products/inventory/inventory.ts'
import { chooseTestAccount } from '../../products/registry/facts.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { wrapText } from '../../views/layout.ts'
import type { PlanReport } from '../../views/planReport.ts'
import { buildBackupCommand } from '../../workflow/planning/commands.ts'
import type { Command } from '../../workflow/planning/command.ts'
import { fetchBackups } from '../../workflow/apply/fetchBackups.ts'
import { planAndRun, requireRunnable } from '../../workflow/apply/planAndRun.ts'
import type { PlanRequest } from '../../workflow/apply/planRequest.ts'
import { adviseRestic } from '../../workflow/backups/afterBackup.ts'
import {
  findNamedOrBestBackup,
  type OpenBackups,
  openBackups,
  failOnStoreError,
  requireBackupSpec,
  findBackupProblems,
  rememberCheck,
} from '../../workflow/backups/backups.ts'
import { readRepositoryHealth, recordFailedBackupOnHosts } from '../../workflow/backups/hostRecords.ts'
import { discardUnfinishedFiles } from '../../workflow/backups/prune.ts'
import { MEND_REPOSITORY_HELP, verifyRepository } from '../../workflow/backups/restic.ts'
import { findDeadBackupSafeToTakeOver } from '../../workflow/runs/deadBackup.ts'
import { loadValidPlaybook, type PlaybookSource, type ValidPlaybook } from '../../workflow/observe/load.ts'
import { mayStoreLackSets } from '../../workflow/observe/repositorySets.ts'
import { type TrialArgs, trialRestoreBackupSet, trialRestoreNewBackupSet } from './backupTrial.ts'
import { CLUSTER_REPLACED } from '../../findings/restore.ts'
import { formatDuration, formatUtcTime } from '../../views/layout.ts'
import { readLastRestore } from '../../workflow/backups/lastRestore.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'
import { reportingRisks } from '../../workflow/apply/reportRisks.ts'

export interface BackupArgs extends TrialArgs {
  readonly what: 'create' | 'trial' | 'fetch'
  readonly yes: boolean
}

interface ReadArgs extends Pick<TrialArgs, 'file' | 'set' | 'verbose'> {
  readonly what: 'verify' | 'list'
  /** The percentage of a restic repository's data that `verify` reads. */
  readonly readData?: number
  readonly json: boolean
}

export async function backup(args: BackupArgs | ReadArgs, io: Io): Promise<number> {
  switch (args.what) {
    case 'create':
      return reportingRisks('the backup', args, io, createBackupSet)
    case 'trial':
      return trialRestoreBackupSet(args, io)
    case 'fetch':
      return fetchBackupSets(args, io)
    case 'verify':
      return verifyBackupSet(args, io)
    case 'list':
      return withOpenBackups(args.file, io, backups => printBackupSets(backups, args, io))
  }
}

const BACKUP_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/
const REFUSAL_EXIT_CODES: readonly number[] = [exits.unreachable, exits.refused, exits.unanswered]

async function createBackupSet(args: BackupArgs, io: Io): Promise<number> {
  requireRunnable(args, io)
  const playbook = await loadValidPlaybook(args.file, io)
  requireBackupSpec(playbook)
  const backupName = await chooseBackupName(args, io)
  if (!BACKUP_NAME.test(backupName))
    throw new CommandError(
      'usage',
      `'${backupName}' is not a valid name for a backup`,
      'letters, digits, dots and dashes, 64 at most',
    )
  const isNew = args.continues === undefined
  if (isNew && args.set !== undefined) await requireUnusedBackupName(args.set, args.file, io)
  const hasLogin = await hasRegistryLogin(playbook, io)
  const isPlanRead = args.dryRun || !args.yes
  const advice = isPlanRead ? await tryOptionalStoreWork(args.file, io, adviseOnLastBackup) : undefined
  const lockSeconds = parseDurationFlag(args.lockTimeout ?? '0s', '--lock-timeout')
  const buildCommand = (killedName?: string): Command => {
    const command = buildBackupCommand(playbook, backupName, hasLogin, killedName)
    return { ...command, products: command.products.map(one => withResticLockTimeout(one, lockSeconds)) }
  }
  let shownBefore: PlanReport | undefined
  const request: PlanRequest = {
    playbook,
    introduce: () => wrapText(advice ?? '', io.outStyle.columns, '  ').join('\n'),
    command: buildCommand(),
    requireApproval(report) {
      shownBefore = report
      return args.yes ? undefined : confirmPlan(report, io)
    },
  }
  // Backups often run unattended at night, where nobody would see that runbook refused to start. So record the refusal on the
  // hosts as a failed backup, which `runbook status` then reports.
  const noteRefusal = async (code: number): Promise<void> => {
    if (args.yes && !args.dryRun && REFUSAL_EXIT_CODES.includes(code))
      await recordFailedBackupOnHosts(playbook, backupName, false, io)
  }
  const attempt = planAndRun(request, args, io).catch(async (error: unknown) => {
    const dead =
      isNew && findDeadBackupSafeToTakeOver(error, playbook.topology, resolve(io.cwd, args.runsDir))
    if (!dead || !BACKUP_NAME.test(dead.set)) throw error
    io.err(
      `the earlier backup run ${dead.run} has died, but left no service stopped; starting a new backup in its place\n`,
    )
    // Delete the partial uploads of the killed backup first, because the backup store may not have room for both backups.
    if (!args.dryRun)
      await tryOptionalStoreWork(args.file, io, async ({ store }) =>
        discardUnfinishedFiles(store, await readBackupSummary(store, dead.set)),
      )
    return planAndRun({ ...request, command: buildCommand(dead.set) }, { ...args, continues: [dead.run] }, io)
  })
  const { code, steps } = await attempt.catch(async (error: unknown) => {
    if (error instanceof CommandError) await noteRefusal(exits[error.exit])
    throw error
  })
  await (code === exits.failed
    ? recordFailedBackupOnHosts(playbook, backupName, true, io)
    : noteRefusal(code))
  if (code !== exits.ok || args.dryRun) return code
  if (isNew && steps === 0)
    throw createBackupNameTakenError(backupName, 'was made before, according to the hosts')
  return trialRestoreNewBackupSet({ ...args, set: backupName, shownBefore }, io)
}

async function withOpenBackups<Result>(
  source: string | PlaybookSource,
  io: Io,
  work: (backups: OpenBackups) => Promise<Result>,
): Promise<Result> {
  await using backups = await openBackups(source, io)
  return await work(backups)
}

/**
 * Runs a non-essential operation on the backup store. Returns undefined instead of throwing if the store cannot be used from this
 * machine.
 */
async function tryOptionalStoreWork<Result>(
  file: string,
  io: Io,
  work: (backups: OpenBackups) => Promise<Result>,
): Promise<Result | undefined> {
  const quietIo = { ...io, err: () => undefined }
  try {
    return await withOpenBackups(file, quietIo, backups => failOnStoreError(work(backups)))
  } catch (error) {
    if (error instanceof CommandError || error instanceof Unreachable) return undefined
    throw error
  }
}

async function adviseOnLastBackup(backups: OpenBackups): Promise<string> {
  return adviseRestic(backups.spec, await findNamedOrBestBackup(backups, undefined))
}

/**
 * False if the playbook has an open-source registry whose password cannot be read on this machine. The backup needs the password
 * only to list the image tags, so we print a warning and continue without that list.
 */
async function hasRegistryLogin({ topology: { registry }, folder }: ValidPlaybook, io: Io): Promise<boolean> {
  const references = listSecretReferences(registry && chooseTestAccount(registry))
  try {
    await fetchAndMaskSecrets(references, { env: io.env, folder })
    return true
  } catch (error) {
    if (!(error instanceof CommandError) || error.exit !== 'unanswered') throw error
    io.err(
      `warning[RB1124] the backup will have no list of tags, because the secret ${references.join(', ')} is missing\n`,
    )
    return false
  }
}

/**
 * Chooses the name of the backup to create. When an interrupted backup is planned again, we reuse its name so that it gets
 * completed. If that backup turns out to be complete already, we keep it and generate a new name.
 */
async function chooseBackupName({ set: backupName, file, continues }: BackupArgs, io: Io): Promise<string> {
  if (backupName === undefined || continues === undefined)
    return backupName ?? generateBackupName(io.clock.now())
  const { missing } = await withOpenBackups(file, io, ({ store }) =>
    failOnStoreError(readBackupSummary(store, backupName)),
  )
  if (missing.length > 0) return backupName
  io.err(`backup ${backupName} is complete and is kept; this plan creates a new backup\n`)
  return generateBackupName(io.clock.now())
}

/** Returns a backup name like '20261122T223000Z-1c07'. The random suffix avoids name clashes between clusters. */
function generateBackupName(nowMs: number): string {
  const time = new Date(nowMs).toISOString().slice(0, 19).replaceAll(/[-:]/g, '')
  return `${time}Z-${randomBytes(2).toString('hex')}`
}

/** Throws if a backup set with this name exists, since reusing the name would mix old and new archives. */
async function requireUnusedBackupName(backupName: string, file: string, io: Io): Promise<void> {
  const usedNames = await withOpenBackups(file, io, ({ store }) => failOnStoreError(store.folders()))
  if (usedNames.includes(backupName)) throw createBackupNameTakenError(backupName, 'already exists')
}

function createBackupNameTakenError(backupName: string, conflict: string): CommandError {
  return new CommandError(
    'usage',
    `backup ${backupName} ${conflict}; no backup was made`,
    'choose another name, or omit it; continue an unfinished backup with `runbook resume`',
  )
}

async function fetchBackupSets(args: BackupArgs, io: Io): Promise<number> {
  requireRunnable(args, io)
  await withOpenBackups(args, io, backups => fetchBackups(backups, { ...args, wantsAll: !args.stage }, io))
  if (!args.stage && !args.dryRun)
    io.err(`next: ${formatCommand({ verb: 'backup list', file: args.file })}\n`)
  return exits.ok
}

async function printBackupSets(
  { store, spec, playbook }: OpenBackups,
  args: ReadArgs,
  io: Io,
): Promise<number> {
  const backupSets = await failOnStoreError(listBackupSummaries(store))
  const location = formatBackupLocation(spec.store)
  const isPartial = mayStoreLackSets(playbook.topology, backupSets, io.clock.now())
  if (isPartial) {
    const fetch = formatCommand({ verb: 'backup fetch', file: args.file })
    io.err(
      `the restic repository may have backups that are not in ${location}; to fetch them, run \`${fetch}\`\n`,
    )
  }
  const ownNames = backupSets
    .filter(({ set }) => isBackupOf(playbook.topology, set, 'name'))
    .map(({ name }) => name)
  const lastRestore = await readLastRestore(playbook, store, ownNames, io.clock.now())
  const isAllUnreadable = backupSets.length > 0 && backupSets.every(({ unreadable }) => unreadable)
  const code = isAllUnreadable ? exits.refused : exits.ok
  if (args.json) {
    const sets = backupSets.map(toBackupSetJson)
    io.out(`${JSON.stringify({ format: 'runbook.backups/1', store: location, sets, lastRestore })}\n`)
    return code
  }
  if (backupSets.length === 0) io.out(`no backups in ${location}\n`)
  for (const backupSet of backupSets)
    io.out(formatBackupSet(backupSet, playbook.topology.name, spec.maxAgeSeconds, args.verbose === true, io))
  if (lastRestore) {
    const { set, into, ageSeconds, seconds } = lastRestore
    io.out(
      `last full restore: ${set}, into ${into}, ${formatBackupAge(ageSeconds)} ago, took ${formatDuration(seconds)}\n`,
    )
  }
  return code
}

function toBackupSetJson(summary: BackupSummary): object {
  const { name, keptAt, bytes, missing, parts, data, assessment, damage, trials, snapshots } = summary
  return {
    set: name,
    complete: missing.length === 0,
    missing,
    ...(summary.unreadable && { unreadable: summary.unreadable.reason }),
    ...(assessment?.tags !== undefined && { tags: assessment.tags }),
    ...(assessment?.marked !== undefined && { marked: assessment.marked }),
    ...(summary.replacedAt !== undefined && { replacedAt: summary.replacedAt }),
    ...(Object.keys(damage).length > 0 && { damaged: Object.values(damage) }),
    ...(Object.keys(trials).length > 0 && { trials }),
    ...(keptAt !== undefined && { keptAt }),
    bytes,
    ...(Object.keys(snapshots).length > 0 && { addedBytes: sumAddedBytes(snapshots), snapshots }),
    parts: parts.map(({ part, record }) => ({
      part,
      ...(record && { bytes: record.bytes, sha256: record.sha256 }),
    })),
    ...(data.length > 0 && { data }),
  }
}

function formatBackupSet(
  summary: BackupSummary,
  cluster: string,
  maxAgeSeconds: number,
  verbose: boolean,
  io: Io,
): string {
  const { name, keptAt: storedAt, bytes, missing, set: manifest } = summary
  const { data, assessment, damage, trials, snapshots } = summary
  const ageSeconds = storedAt === undefined ? undefined : (io.clock.now() - Date.parse(storedAt)) / 1000
  const age = ageSeconds === undefined ? 'age unknown' : `${formatBackupAge(ageSeconds)} old`
  if (summary.unreadable) {
    const { reason, help } = summary.unreadable
    return `${sanitizeOutput(name)}  ${age}\n  unreadable: ${sanitizeOutput(reason)}\n  = help: ${help}\n`
  }
  const isTooOld = ageSeconds !== undefined && ageSeconds > maxAgeSeconds
  const completeState = isTooOld ? 'complete, and older than backup.maxAgeHours' : 'complete'
  const state = missing.length > 0 ? `incomplete: ${missing.join('; ')}` : completeState
  const clusterNote =
    manifest === undefined || manifest.cluster === cluster ? '' : `, of ${sanitizeOutput(manifest.cluster)}`
  const partNames = manifest?.parts.map(part => (part === 'papers' ? 'playbook+keys' : part))
  const contents = partNames === undefined ? '' : ` ${partNames.join(' ')}${clusterNote}`
  const tags = assessment?.tags === undefined ? '' : `; tags: ${formatCount(assessment.tags)}`
  const isFolded = !verbose && data.length > MAX_NAMED_PARTS
  const isNotable = ({ name, warnings = [] }: StoredDataPart): boolean =>
    warnings.length > 0 || (trials[name]?.failure ?? trials[name]?.warning) !== undefined
  const named = isFolded ? data.filter(isNotable) : data
  const ofData = named.length === 0 ? '' : `\n  ${sanitizeOutput(named.map(describeDataPart).join(', '))}`
  const ofRest = isFolded ? `\n  ${summarizeUnlistedParts(data, named, trials)}` : ''
  const mark = assessment?.marked === undefined ? '' : `\n  marked: ${sanitizeOutput(assessment.marked)}`
  const lineage =
    summary.replacedAt === undefined
      ? ''
      : `\n  never the default: its cluster was replaced on ${formatUtcTime(summary.replacedAt)} (${CLUSTER_REPLACED})`
  const problems = Object.values(damage).map(problem => `\n  damaged: ${sanitizeOutput(problem)}`)
  const ofTrials = (missing.length > 0 ? [] : named).map(
    part => `\n  ${sanitizeOutput(describeRestoreTrial(part.name, trials[part.name], io))}`,
  )
  const added = manifest?.restic ? ` (${formatBytes(sumAddedBytes(snapshots))} added to restic)` : ''
  return `${name}  ${age}  ${formatBytes(bytes)}${added} ${contents}\n  ${state}${tags}${ofData}${mark}${lineage}${problems.join('')}${ofTrials.join('')}${ofRest}\n`
}

function sumAddedBytes(snapshots: BackupSummary['snapshots']): number {
  return Object.values(snapshots).reduce((sum, { addedBytes }) => sum + addedBytes, 0)
}

function summarizeUnlistedParts(
  all: readonly StoredDataPart[],
  named: readonly StoredDataPart[],
  trials: Trials,
): string {
  const others = all.filter(part => !named.includes(part))
  const tried = others.filter(({ name }) => Object.hasOwn(trials, name))
  return `${named.length > 0 ? 'other ' : ''}data parts: ${others.length}, test-restored: ${tried.length}; --verbose lists them`
}

function describeRestoreTrial(part: string, trial: Trial | undefined, io: Io): string {
  if (!trial) return `${part}: not test-restored`
  const ago = `${formatBackupAge((io.clock.now() - Date.parse(trial.at)) / 1000)} ago`
  return trial.failure === undefined
    ? `${part}: test-restored, ${ago}, in ${Math.ceil(trial.seconds)} s${trial.warning ? `, but ${trial.warning}` : ''}`
    : `${part}: FAILED its test restore, ${ago}: ${trial.failure}`
}

function formatBackupAge(seconds: number): string {
  const hours = Math.floor(Math.max(0, seconds) / 3600)
  if (hours >= 48) return `${Math.floor(hours / 24)} days`
  return hours >= 1 ? `${hours} h` : `${Math.floor(Math.max(0, seconds) / 60)} min`
}

const DEFAULT_READ_PERCENT = 10

async function verifyBackupSet(args: ReadArgs, io: Io): Promise<number> {
  const { readData = 0 } = args
  if (!Number.isInteger(readData) || readData < 0 || readData > 100)
    throw new CommandError(
      'usage',
      `--read-data: ${readData} is not a percentage`,
      'give a whole number from 0 to 100',
    )
  return withOpenBackups(args.file, io, async opened => {
    const log = (text: string): void => io.err(`${text}\n`)
    const backupSet = await failOnStoreError(
      findNamedOrBestBackup(opened, args.set, log, { retriesDamaged: true }),
    )
    const isRepositoryDamaged = async (): Promise<boolean> =>
      backupSet.set?.restic !== undefined &&
      (await readRepositoryHealth(opened.playbook, io)).damageFoundBy !== ''
    const isDamageKnown = explainDamage(backupSet) !== undefined || (await isRepositoryDamaged())
    const percent = args.readData ?? (isDamageKnown ? 100 : DEFAULT_READ_PERCENT)
    // A check that reads all of the data replaces the damage found by earlier checks. A partial check must keep those results,
    // because it could miss the damaged part.
    const checked = percent === 100 ? { ...backupSet, damage: {} } : backupSet
    const fileProblems = [
      ...(await failOnStoreError(findBackupProblems(opened, checked, log))),
      ...(await verifyRepository(opened, backupSet, percent, io)),
    ]
    await rememberCheck(opened, backupSet, fileProblems, io)
    const problems = fileProblems.map(({ text }) => text)
    const mustMendRepository = await isRepositoryDamaged()
    if (mustMendRepository && problems.length === 0)
      problems.push('the restic repository is marked as damaged; only --read-data 100 can clear that')
    const without = listDataOutsideBackups(opened.playbook.topology, backupSet.set)
    const caveats = listCaveats(backupSet.data)
    for (const caveat of caveats)
      log(`warning[${caveat.code}] checksums cannot verify ${sanitizeOutput(describeCaveat(caveat))}`)
    if (args.json)
      io.out(
        `${JSON.stringify({ format: 'runbook.backup-verify/1', set: backupSet.name, good: problems.length === 0, wrong: problems, ...(without.length > 0 && { without }), ...(caveats.length > 0 && { caveats }) })}\n`,
      )
    else if (problems.length === 0)
      io.out(
        `backup ${backupSet.name} is complete, and contains everything that it should\n${describeDataOutsideBackups(opened.playbook.topology, backupSet.set)}`,
      )
    if (problems.length === 0) return exits.ok
    throw new CommandError(
      'refused',
      `backup ${backupSet.name} is refused\n${problems.map(problem => `  ${problem}`).join('\n')}`,
      mustMendRepository
        ? MEND_REPOSITORY_HELP
        : `create another backup: ${formatCommand({ verb: 'backup create', file: args.file })}`,
    )
  })
}
