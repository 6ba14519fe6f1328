import { resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { RECIPES_THAT_MAY_LOSE_IMAGES } from '../../diagnosis/recipeName.ts'
import { Unreachable } from '../../hosts/session.ts'
import { isUndo } from '../../plan/reversible.ts'
import type { Step } from '../../plan/step.ts'
import { getEffects } from '../../products/stepEffects.ts'
import { listRegistryAccesses } from '../../products/inventory/facts.ts'
import { findDownloadedFile } from '../../products/backupSets/snapshot.ts'
import type { StoredFinding } from '../../plan/finding.ts'
import type { AnswerMemory } from '../../run/answerMemory.ts'
import type { DisplayFlags } from './display.ts'
import { listBadSnapshots } from '../backups/badSnapshots.ts'
import { readPlaybookWithoutUnappliedEdits } from '../observe/appliedPlaybook.ts'
import { type BackupChoice, loadValidPlaybook, type ValidPlaybook } from '../observe/load.ts'
import { getWithoutAndOnlyFlagValues } from '../observe/onlyFlag.ts'
import { replayJournal } from './openCommands.ts'
import {
  formatRunArgument,
  readRunJournal,
  type RunOrigin,
  type StartedRun,
  suggestCommandAfterRollback,
  suggestCommandAfterRun,
} from './runFolder.ts'

export interface ConclusionArgs extends Pick<DisplayFlags, 'nesting'>, Pick<BackupChoice, 'backupFolder'> {
  /** Called with the risks that are discovered only after the run, when a new backup is verified. */
  readonly onRisks?: (risks: readonly StoredFinding[]) => void
  /** The answers that a repair has just read from the hosts, so that the plan need not query them again. */
  readonly memory?: AnswerMemory
}

/** These steps restore only a part of the data. A data-loss mark is cleared only when a whole volume or service is restored. */
const PARTIAL_RESTORE_KINDS = ['restore.path', 'restore.repository', 'restore.images']

/** Reminders for users after a restore, by the kind of step. */
const REMINDERS = new Map([
  [
    'restore.newSwarm',
    'The swarm is new: point DNS, firewalls and monitoring at its machines, and keep the old ones off.',
  ],
  [
    'swarm.autolock',
    'The unlock key is new: store what `docker swarm unlock-key` prints, before a manager restarts.',
  ],
  ['restore.ucp', 'UCP was restored: every user must download a new client bundle.'],
  ['restore.dtr', 'DTR was restored: download its vulnerability database again.'],
])

/**
 * Lists the kinds of all steps that have started to do something.
 * This reads the journal, so that it includes steps that ran before the run was interrupted and resumed.
 */
function listKindsThatRan({ at, plan }: Pick<StartedRun, 'at' | 'plan'>): readonly Step['kind'][] {
  const started = new Set(
    readRunJournal(at).events.flatMap(event => (event.kind === 'op-started' ? event.step : [])),
  )
  return plan.steps.filter(({ id }) => started.has(id)).map(({ kind }) => kind)
}

const hasRegistry = ({ topology }: ValidPlaybook): boolean =>
  listRegistryAccesses(topology, new Map()).length > 0

function mayLoseImages({ by: command }: RunOrigin): boolean {
  const isFullRestore = command?.verb === 'restore' && !command.only
  const isRiskyRecovery = command?.verb === 'recover' && RECIPES_THAT_MAY_LOSE_IMAGES.includes(command.recipe)
  return isFullRestore || isRiskyRecovery
}

/**
 * Returns the command to suggest in the summary of a successful run.
 * Returns '' if the result is not verified yet. `concludeRun` then prints the suggestion later.
 */
export function suggestCommandInSummary({ at, origin, plan }: StartedRun, cwd: string): string {
  if (origin.by === undefined && plan.steps.some(isUndo)) return suggestCommandAfterRollback(origin)
  // After a one-off procedure, `runbook status` has nothing to check, so suggest `runbook report`.
  if (origin.by === undefined && plan.procedure) return `runbook report ${formatRunArgument(at, cwd)}`
  return origin.by?.verb === 'backup' || origin.by?.verb === 'fetch' || mayLoseImages(origin)
    ? ''
    : suggestCommandAfterRun(origin)
}

/**
 * Verifies the outcome of a run whose steps have all succeeded. Depending on the command, this checks the registry's images
 * (after a restore or recovery), the new backup, or the result of a test restore.
 * @param planned the playbook that the plan was made from. It lacks a registry that was added to the file but never applied.
 * @throws CommandError 'failed' if images or restored data are missing, or a test restore has failed
 */
export async function concludeRun(
  { at, origin, plan }: StartedRun,
  { nesting = {}, backupFolder, onRisks, memory }: ConclusionArgs,
  io: Io,
  planned?: ValidPlaybook,
): Promise<void> {
  const { by } = origin
  const file = namePlaybook(origin, io)
  const source = { file, backupFolder }
  if (by?.verb === 'backup' && by.trial) {
    const { concludeTrial } = await import('../backups/afterTrial.ts')
    return concludeTrial(file, by.set, readRunJournal(at).events, io)
  }
  const { without } = getWithoutAndOnlyFlagValues(plan)
  if (by?.verb === 'backup' || plan.steps.some(({ kind }) => kind === 'backup.inventory')) {
    const { concludeBackup } = await import('../backups/afterBackup.ts')
    const created = by?.verb === 'backup' ? by.set : undefined
    const risks = await concludeBackup(source, created, io, plan.without?.hosts)
    onRisks?.(risks)
  }
  const kindsOfRestore = by?.verb === 'restore' ? listKindsThatRan({ at, plan }) : []
  // Restoring another environment's backup creates a copy of that cluster.
  // The copy does not replace the original, so most reminders (such as updating DNS) do not apply.
  const isCopy = by?.verb === 'restore' && by.from !== undefined
  const remindedKinds = kindsOfRestore.filter(kind => !isCopy || kind === 'swarm.autolock')
  for (const reminder of remindedKinds.flatMap(kind => REMINDERS.get(kind) ?? [])) io.err(`${reminder}\n`)
  if (by?.verb === 'restore' && by.only?.repository !== undefined) {
    const { checkRestoredRepository } = await import('../backups/repository.ts')
    const skippedHosts = plan.without?.hosts ?? []
    io.err(`${await checkRestoredRepository(source, by.set, by.only.repository, skippedHosts, io)}\n`)
  }
  const dataSteps = plan.steps.filter(({ kind }) => !PARTIAL_RESTORE_KINDS.includes(kind))
  const restoredFiles = dataSteps.flatMap(({ run }) => run.flatMap(op => findDownloadedFile(op) ?? []))
  if (!mayLoseImages(origin) && restoredFiles.length === 0) return
  const playbook = await loadValidPlaybook(source, { ...io, err: () => undefined }, false, without).catch(
    (error: unknown) => {
      // A run can be resumed without its playbook, so a missing or invalid playbook must not make the run count as failed.
      if (!(error instanceof CommandError) || error.exit !== 'invalid') throw error
      io.err(`the result was not checked, because the playbook ${file} is now missing or invalid\n`)
      return undefined
    },
  )
  if (playbook && restoredFiles.length > 0) {
    const { clearLossMarksOfRestoredFiles } = await import('../backups/hostRecords.ts')
    await clearLossMarksOfRestoredFiles(playbook, restoredFiles, io)
  }
  const { noteIncompleteVolumes } = await import('../backups/incompleteRestore.ts')
  const run = { plan, events: readRunJournal(at).events }
  // Look for volumes that were restored incompletely. For a restore into a second cluster, `concludeCopy` does that below.
  const noted = playbook && !isCopy ? await noteIncompleteVolumes(playbook, run, io) : undefined
  // Within `runbook repair`, incomplete volumes are not an error. The repair continues, and reports them when it ends.
  const incompleteness = nesting.isStage ? undefined : noted
  if (!mayLoseImages(origin)) {
    if (incompleteness) throw incompleteness
    return
  }
  if (playbook && by?.verb === 'restore') {
    const { copyRestoreRecordToAllHosts } = await import('../backups/hostRecords.ts')
    await copyRestoreRecordToAllHosts(playbook, by.set, io)
  }
  const { concludeCopy, rememberOwnRestore, rememberTakeover } = await import('../backups/afterRestore.ts')
  if (playbook && isCopy) {
    await concludeCopy(playbook, by.from, by.set, run, io)
    io.err(`next: ${suggestCommandAfterRun(origin)}\n`)
    return
  }
  const [start] = run.events
  const hasRestoredData = kindsOfRestore.some(
    kind => getEffects({ kind }).restores ?? kind === 'restore.images',
  )
  // Save in the background that the old cluster was replaced. This is slow, since it waits for the old machines to time out.
  const takeover =
    playbook && start && by?.verb === 'restore' && hasRestoredData
      ? rememberTakeover(playbook, by.set, start.at, io, memory)
      : Promise.resolve()
  const compareTags = async (): Promise<void> => {
    if (!playbook || !hasRegistry(playbook) || !hasRegistry(planned ?? playbook)) return
    const { compareRegistryWithBackup } = await import('../backups/compare.ts')
    const restoredBackup = by?.verb === 'restore' ? by.set : undefined
    const isDtrPostponed =
      kindsOfRestore.includes('restore.ucp') &&
      !!playbook.topology.dtr &&
      !plan.steps.some(({ kind }) => kind.startsWith('dtr.') && kind !== 'dtr.start')
    const hasSkippedImages =
      plan.steps.some(({ kind }) => kind === 'restore.images') && !kindsOfRestore.includes('restore.images')
    const restore = { isDtrPostponed, hasSkippedImages, takeover }
    const baseline = await readPlaybookWithoutUnappliedEdits(playbook, io)
    io.err(`${await compareRegistryWithBackup(baseline, restoredBackup, io, restore)}\n`)
  }
  await Promise.all([takeover, compareTags().finally(() => takeover)])
  if (playbook && by?.verb === 'restore') await rememberOwnRestore(playbook, by.set, run, io)
  if (incompleteness) throw incompleteness
  if (!nesting.isStage) io.err(`next: ${suggestCommandAfterRun(origin)}\n`)
}

/** Flags the damaged restic snapshots that made a run fail. Just warns if the backup store cannot be opened. */
export async function concludeFailedRun(
  { at, origin, plan }: StartedRun,
  { nesting, backupFolder }: ConclusionArgs,
  io: Io,
): Promise<void> {
  if (!plan.steps.some(({ kind }) => kind === 'restic.open')) return
  const badSnapshots = listBadSnapshots(plan, replayJournal({ at, plan, past: readRunJournal(at) }))
  if (badSnapshots.length === 0) return
  const { noteBadSnapshots } = await import('../backups/afterFailedRestore.ts')
  const { failOnStoreError, readBackupsQuietly } = await import('../backups/backups.ts')
  const restore = origin.by?.verb === 'restore' ? origin.by : undefined
  if (restore?.from !== undefined) {
    io.err(`next: ${formatCommand({ verb: 'backup verify', file: restore.from })}\n`)
    return
  }
  const next = await readBackupsQuietly({ file: namePlaybook(origin, io), backupFolder }, io, backups =>
    failOnStoreError(noteBadSnapshots(backups, badSnapshots, restore, io)),
  ).catch((error: unknown) => {
    if (!(error instanceof CommandError || error instanceof Unreachable)) throw error
    io.err(`warning: the damage to the backup could not be recorded: ${error.message}\n`)
  })
  if (next && !nesting?.isStage) io.err(`next: ${next}\n`)
}

const namePlaybook = ({ named, playbook }: RunOrigin, { cwd }: Io): string =>
  resolve(cwd, named) === playbook ? named : playbook

/**
 * A restore marks its backup as in use, so that the backup is not pruned.
 * This removes the mark that an interrupted restore left behind. Errors are ignored, because the mark also expires by itself.
 */
export async function releaseRestoredSet(run: StartedRun, io: Io): Promise<void> {
  const { by } = run.origin
  if (by?.verb !== 'restore' || by.from !== undefined) return
  const { readBackupsQuietly } = await import('../backups/backups.ts')
  const { releaseAfterResume } = await import('../backups/inUse.ts')
  await readBackupsQuietly(namePlaybook(run.origin, io), io, ({ store, playbook }) =>
    releaseAfterResume(store, by.set, playbook.topology, io),
  ).catch(() => undefined)
}
