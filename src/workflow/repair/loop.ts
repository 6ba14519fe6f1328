import { requireNoStopRequest } from '../../adapters/terminal/changeLog.ts'
import { CommandError, exits, withPlaybookPath } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import { monotonicMs } from '../../run/runtime.ts'
import { AnswerMemory } from '../../run/answerMemory.ts'
import {
  renderBriefStages,
  renderRepairEnd,
  renderStageHeading,
  renderStages,
  renderVerdictBeforeLoss,
} from '../../views/repair.ts'
import { renderStatusJson, type StatusReport } from '../../views/status.ts'
import { requireRunnable } from '../apply/planAndRun.ts'
import { choosePlanStream } from '../apply/planRequest.ts'
import { getRecordOfLastApplyByHost } from '../observe/checkRecord.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../observe/load.ts'
import { adoptConsentOf, type Consent, LossNotAgreed, needsConsentToLoss } from './consent.ts'
import { SETS_NOT_FETCHED } from '../../findings/restore.ts'
import { gatherBackups } from '../apply/fetchBackups.ts'
import {
  identifyAttempt,
  identifyFailedStage,
  isRepaired,
  isSettled,
  listForeseenStages,
  listRepairStages,
  MAX_REPAIR_STAGES,
  type Stage,
} from './stages.ts'
import { watchForStoppedRestore } from './stoppedRestore.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'
import { describeDnsChange } from '../../diagnosis/machineRemedies.ts'
import { observeMachinesOfBackup } from '../observe/formerMachines.ts'
import { findLossToRepairFirst } from '../observe/restorable.ts'
import { inspectCluster, type StatusContext } from '../status/observeCluster.ts'
import { statusExitCode, reportAssessment } from '../status/statusReport.ts'
import { concernsFormerMachines } from '../../compile/repair.ts'
import { runRepairStage } from './runStage.ts'
import type { RepairArgs, StageCommands, RepairSituation } from './request.ts'
import { parseGiveUpFlag, listHostsGivenUpEarlier, listMachinesGivenUpByRestore } from './givenUp.ts'
import type { StoredRun } from '../runs/runFolder.ts'
import { type AssessOptions, assessCluster, type ClusterAssessment } from '../status/assess.ts'

const POLL_INTERVAL_MS = 10_000
/** Time that members get to settle after a stage, such as to elect a leader or to start their tasks. */
const SETTLE_MS = 60_000
/** The exit codes of a stage after which the repair continues, since another stage may still succeed. */
const RECOVERABLE_EXITS: readonly number[] = [exits.failed, exits.refused, exits.stale, exits.unreachable]

interface RepairProgress {
  /** One key for each repair stage that was started, combined with the cluster's state at that time. Prevents endless loops. */
  readonly attemptedStages: Set<string>
  /** The exit code of each repair stage that has failed or was refused. */
  readonly exitCodeByFailedStage: Map<string, number>
  readonly consent: Consent
  readonly closedRuns: StoredRun[]
  declinedLossError?: LossNotAgreed
  /** A reminder to print at the end: which DNS entry the user must change after a load balancer was replaced. */
  reminder?: string | undefined
}

/** Repairs a cluster in a loop: diagnoses it, runs the most urgent fix, and repeats until nothing is left to fix. */
export async function repairCluster(typed: RepairArgs, commands: StageCommands, io: Io): Promise<number> {
  const backupNames = [...new Set(typed.restore?.split(',').filter(Boolean))]
  const memory = new AnswerMemory(() => monotonicMs(io.clock))
  let args = { ...typed, memory, ...(backupNames.length === 1 && { namedBackup: backupNames[0] }) }
  requireConfirmableAndRunnable(args, io)
  let written = await loadValidPlaybook(args, io)
  let status = await readStatusAfterActiveRun(written, args, io)
  const namedHosts = parseGiveUpFlag(args.giveUp, written, status)
  const consent: Consent = {
    isUnattended: args.yes,
    hasAgreedToRepair: false,
    givenUp: [
      ...new Set([
        ...namedHosts,
        ...listHostsGivenUpEarlier(status),
        ...listMachinesGivenUpByRestore(status),
      ]),
    ],
    backupNames,
    survivor: args.survivor,
  }
  const progress: RepairProgress = {
    attemptedStages: new Set(),
    exitCodeByFailedStage: new Map(),
    consent,
    closedRuns: [],
  }
  const concludeStoppedRestore = watchForStoppedRestore(args, io)
  let mustListRepository = written.topology.backup?.restic !== undefined
  for (;;) {
    const stage = chooseNextRepairStage(status.assessment, progress, args)
    if (mustListRepository && needsBackup(stage, status)) {
      mustListRepository = false
      args = { ...args, backupFolder: await listAllStores(written, status, args, io) }
      written = await loadValidPlaybook(args, io)
      status = await readStatusAfterActiveRun(written, args, io)
      continue
    }
    if (stage === undefined) {
      const hasRepaired = progress.attemptedStages.size > 0 && isRepaired(status.assessment, consent.givenUp)
      if (hasRepaired) await concludeStoppedRestore()
      return reportOutcome(status, progress, args, io)
    }
    requireNoStopRequest()
    const code = await announceAndRunStage(stage, status, progress, args, commands, io).catch(
      (error: unknown) => {
        throw withPlaybookPath(error, args.file)
      },
    )
    if (args.dryRun) return concludeDryRun(stage, status.report, args, io)
    // Stop if the user declined to replace a machine, since a later stage would install the new host anyway.
    // With `--yes`, nobody was asked, so continue with the harmless stages.
    if (code === undefined && stage.repair.verb === 'replace' && !args.yes)
      return reportOutcome(status, progress, args, io)
    if (code === undefined) continue
    if (code !== exits.ok && !RECOVERABLE_EXITS.includes(code)) return code
    if (code === exits.ok) progress.reminder ??= describeDnsChange(status.diagnosis)
    if (code === exits.ok && stage.repair.verb === 'backup fetch') mustListRepository = false
    if (code !== exits.ok)
      progress.exitCodeByFailedStage.set(identifyFailedStage(stage, status.assessment), code)
    const closed = progress.closedRuns.at(-1)
    const hasJustClosed = closed !== undefined && stage.repair.verb === 'closeRun'
    if (hasJustClosed) {
      adoptConsentOf(closed, consent)
      // If the interrupted run was a restore, the repair must finish it from the same backup.
      if (consent.backupNames.length === 1) args = { ...args, namedBackup: consent.backupNames[0] }
      written = await loadValidPlaybook(args, io)
    }
    // Look for members that an interrupted run has left out of service, for example drained.
    // Skip this for an interrupted `runbook apply`, because the next apply will finish its work.
    const mayHaveLeftovers = hasJustClosed && closed.origin.by !== undefined
    status = await pollStatusUntil(isSettled, SETTLE_MS, written, { memory, mayHaveLeftovers }, io)
    // The interrupted run may already have removed lost hosts from the cluster. Do not ask the user about those hosts again.
    const dropped = hasJustClosed ? listHostsGivenUpEarlier(status) : []
    consent.givenUp.push(
      ...[...dropped, ...listMachinesGivenUpByRestore(status)].filter(
        host => !consent.givenUp.includes(host),
      ),
    )
  }
}

/** True if the repair depends on a backup, even if no usable backup was found. */
function needsBackup(stage: Stage | undefined, { diagnosis: { data } }: RepairSituation): boolean {
  return stage ? 'set' in stage.repair : data.is !== 'intact' && !('mayBeInRepository' in data)
}

/**
 * Fetches missing backups from the restic repository before a restore.
 * The diagnosis does not install restic, so it may have overlooked backups that were made from other machines.
 */
function listAllStores(
  written: ValidPlaybook,
  { diagnosis }: RepairSituation,
  args: RepairArgs,
  io: Io,
): Promise<string | undefined> {
  const { plan: _, out: __, ...flags } = args
  const playbook = { ...written, without: diagnosis.silent }
  return gatherBackups(playbook, flags, io).catch((error: unknown) => {
    if (!(error instanceof CommandError) || error.exit === 'interrupted') throw error
    io.err(`warning[${SETS_NOT_FETCHED}] no backup was fetched: ${error.message}\n`)
    return undefined
  })
}

/**
 * Chooses the most urgent repair stage that is still worth trying.
 * A stage is not repeated after a failure, or while the cluster's state is unchanged.
 * After the user has refused to lose a host or data, no stage asks again.
 */
function chooseNextRepairStage(
  assessment: ClusterAssessment,
  progress: RepairProgress,
  args: RepairArgs,
): Stage | undefined {
  const { attemptedStages, exitCodeByFailedStage, consent, declinedLossError } = progress
  if (attemptedStages.size >= MAX_REPAIR_STAGES) return undefined
  return listRepairStages(assessment).find(stage => {
    const needsPlan = attemptedStages.size === 0 && (args.plan ?? args.out) !== undefined
    if (needsPlan && concernsFormerMachines(stage.repair)) return false
    const wasTriedInSameState = attemptedStages.has(identifyAttempt(stage, assessment))
    if (wasTriedInSameState || exitCodeByFailedStage.has(identifyFailedStage(stage, assessment))) return false
    const wouldAskAgainAfterUserSaidNo = declinedLossError !== undefined && needsConsentToLoss(stage, consent)
    return !wouldAskAgainAfterUserSaidNo
  })
}

function reportOutcome(
  { assessment, report }: RepairSituation,
  progress: RepairProgress,
  args: RepairArgs,
  io: Io,
): number {
  const { attemptedStages, exitCodeByFailedStage, consent, declinedLossError, reminder } = progress
  const lastFailureExitCode = [...exitCodeByFailedStage.values()].at(-1)
  const hasWorkLeftAfterFailure = lastFailureExitCode !== undefined && listRepairStages(assessment).length > 0
  const isDone = isRepaired(assessment, consent.givenUp) && !hasWorkLeftAfterFailure
  if (args.output === 'json') io.out(renderStatusJson(report))
  // With `--yes`, the user saw no prompt about losing hosts or data. Throw the error, which names the flags for confirming it.
  // A user who said no at the prompt just gets the cluster's status.
  if (declinedLossError && !isDone && args.yes) throw declinedLossError
  const commands = {
    status: formatCommand({ verb: 'status', file: args.file }),
    repair: formatCommand({ verb: 'repair', file: args.file }),
  }
  const [hasRunStages, hasGivenUpHosts] = [attemptedStages.size > 0, consent.givenUp.length > 0]
  const ending = renderRepairEnd(
    report,
    { isDone, hasRunStages, hasGivenUpHosts, reminder, commands },
    io.errStyle,
  )
  io.notice?.noteConclusion(ending)
  io.err(ending)
  if (isDone) return report.risks && !args.dryRun ? exits.atRisk : exits.ok
  if (declinedLossError) return exits.unanswered
  if (assessment.run?.state === 'running') return exits.locked
  return lastFailureExitCode ?? (statusExitCode(report) || exits.unsteady)
}

function formatSameRepairCommand({
  file,
  giveUp,
  restore: sets,
  survivor,
  approvalsFrom,
  yes,
}: RepairArgs): string {
  return formatCommand({
    verb: 'repair',
    file,
    flags: { giveUp, restore: sets, survivor, approvalsFrom, yes },
  })
}

function requireConfirmableAndRunnable(args: RepairArgs, io: Io): void {
  if (!args.dryRun && !args.yes && !io.interactive)
    throw new CommandError(
      'usage',
      'cannot ask for confirmation without a terminal, or while CI is set',
      `${formatSameRepairCommand({ ...args, yes: true })}, or --dry-run to see the stages. With --yes alone, it neither declares a host lost nor restores a backup`,
    )
  requireRunnable(args, io)
}

function readStatusAfterActiveRun(
  written: ValidPlaybook,
  args: RepairArgs & { readonly memory: AnswerMemory },
  io: Io,
): Promise<RepairSituation> {
  const timeoutMs = parseDurationFlag(args.lockTimeout ?? '0s', '--lock-timeout') * 1000
  return pollStatusUntil(
    ({ run }) => run?.state !== 'running',
    timeoutMs,
    written,
    { memory: args.memory },
    io,
  )
}

async function pollStatusUntil(
  isReady: (assessment: ClusterAssessment) => boolean,
  timeoutMs: number,
  written: ValidPlaybook,
  { memory, ...options }: AssessOptions & { readonly memory: AnswerMemory },
  io: Io,
): Promise<RepairSituation> {
  const deadlineMs = io.clock.now() + timeoutMs
  for (;;) {
    memory.beginLook()
    const status = await inspectCluster(
      written,
      io,
      async context => {
        const [assessment] = await Promise.all([
          assessCluster(context, options),
          askMachinesOfBackupAhead(context),
        ])
        return {
          assessment,
          report: await reportAssessment(context, assessment),
          playbook: context.playbook,
          diagnosis: context.diagnosis,
          copies: getRecordOfLastApplyByHost(context.playbook, context.observation),
          sources: context.losses.flatMap(({ source }) => source ?? []),
        }
      },
      memory,
    )
    if (isReady(status.assessment) || io.clock.now() >= deadlineMs) return status
    await io.clock.sleep(POLL_INTERVAL_MS)
    memory.forgetSilences()
  }
}

/**
 * A full restore tries to contact the machines that are listed in the backup, and has to wait for a timeout if they are dead.
 * Contacting them now lets that wait run in parallel with planning the repair.
 */
async function askMachinesOfBackupAhead({ playbook, losses, connection, io }: StatusContext): Promise<void> {
  const { data, source } = findLossToRepairFirst(losses) ?? {}
  const needsWholeRestore = data?.is === 'lost' && data.part !== 'volume' && data.part !== 'service'
  if (needsWholeRestore && source?.set && isBackupOf(playbook.topology, source.set, 'name'))
    await observeMachinesOfBackup(playbook, source.set, io, connection.runtime.memory)
}

/**
 * Prints the heading of a repair stage and runs the stage.
 * Returns its exit code, or undefined if the stage was skipped because the user did not agree to losing a host or data.
 * @throws CommandError if the error ends the whole repair, rather than just this stage
 */
async function announceAndRunStage(
  stage: Stage,
  status: RepairSituation,
  progress: RepairProgress,
  typed: RepairArgs,
  commands: StageCommands,
  io: Io,
): Promise<number | undefined> {
  const { attemptedStages, consent } = progress
  const show = choosePlanStream(typed, io)
  const isFirst = attemptedStages.size === 0
  attemptedStages.add(identifyAttempt(stage, status.assessment))
  const isBrief = !typed.dryRun && !typed.verbose && !typed.commands
  const foreseen = listForeseenStages(status.assessment)
  if (!isBrief) show(isFirst ? renderStages(status.report, foreseen, io.outStyle) : '\n')
  else if (isFirst) show(renderBriefStages(status.report, typed.yes ? [] : foreseen, io.outStyle))
  const asksAboutLoss = !isFirst && stage.givesUp !== undefined && needsConsentToLoss(stage, consent)
  if (asksAboutLoss) show(renderVerdictBeforeLoss(status.report, io.outStyle))
  show(renderStageHeading(attemptedStages.size, stage, io.outStyle))
  const { plan: _, out: __, ...withoutSavedPlan } = typed
  // If a stage stops, tell the user to run `runbook repair` again instead of `runbook resume`.
  // Only a new diagnosis can tell whether the stage's remaining steps are still right.
  const nesting = { insteadOfResume: formatSameRepairCommand(typed), isStage: true, isBrief } as const
  const args: RepairArgs = {
    ...(isFirst ? typed : withoutSavedPlan),
    nesting,
    onClosed: run => progress.closedRuns.push(run),
  }
  const onEnd = io.simulation?.onStage?.(stage.repair)
  const code = await runRepairStage(stage, status, args, consent, commands, io).catch((error: unknown) => {
    if (error instanceof LossNotAgreed) {
      progress.declinedLossError = error
      show('  skipped, because it was not confirmed\n')
      return undefined
    }
    const isRecoverable = error instanceof CommandError && RECOVERABLE_EXITS.includes(exits[error.exit])
    if (!isRecoverable || args.dryRun || args.plan !== undefined) throw error
    io.err(`The stage has stopped: ${error.message}\n`)
    return exits[error.exit]
  })
  onEnd?.(code ?? exits.unanswered)
  return code
}

function concludeDryRun(stage: Stage, report: StatusReport, args: RepairArgs, io: Io): number {
  const { file, output, giveUp, restore: backupNames, out: savedPlanFile } = args
  const hasStagePrintedPlan = stage.repair.verb !== 'closeRun' && !concernsFormerMachines(stage.repair)
  if (output === 'json' && !hasStagePrintedPlan) io.out(renderStatusJson(report))
  const flags = { giveUp, restore: backupNames, survivor: args.survivor, plan: savedPlanFile }
  io.err(`next: ${formatCommand({ verb: 'repair', file, flags })}\n`)
  return exits.ok
}
