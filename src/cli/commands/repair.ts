import { resolve } from 'node:path'
import { CommandError, exits, withPlaybookPath } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import { findAgreedRecord, listUsableCopies, type RecordCopies } from '../../diagnosis/record.ts'
import { readAppliedMembers } from '../../diagnosis/replacedMembers.ts'
import { means } from '../../findings/finding.ts'
import type { AdvisedCommand } from '../../plan/advisedCommand.ts'
import { isIpAddress } from '../../plan/ip.ts'
import type { PlanReport } from '../../views/planReport.ts'
import { renderBriefStages, renderRepairEnd, renderStageHeading, renderStages } from '../../views/repair.ts'
import { renderStatusJson, type StatusReport } from '../../views/status.ts'
import { requireRunnable } from '../../workflow/apply/planAndRun.ts'
import { choosePlanStream, type RunArgs } from '../../workflow/apply/planRequest.ts'
import { getRecordOfLastApplyByHost } from '../../workflow/observe/checkRecord.ts'
import { parseWithoutFlag } from '../../workflow/observe/excludeHosts.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../../workflow/observe/load.ts'
import {
  type Consent,
  LossNotAgreed,
  needsConsentToLoss,
  requireConsent,
} from '../../workflow/repair/consent.ts'
import type { ListedBackup } from '../../diagnosis/soundBackups.ts'
import { SETS_NOT_FETCHED } from '../../findings/restore.ts'
import { gatherBackups } from '../../workflow/apply/fetchBackups.ts'
import { converge } from '../../workflow/repair/converge.ts'
import {
  identifyAttempt,
  identifyFailedStage,
  isRepaired,
  isSettled,
  listForeseenStages,
  listRepairStages,
  MAX_REPAIR_STAGES,
  type Stage,
} from '../../workflow/repair/stages.ts'
import { watchForStoppedRestore } from '../../workflow/repair/stoppedRestore.ts'
import { connectToPlaybookHosts, loadOrFetchRun } from '../../workflow/runs/fetchRun.ts'
import { requireNoRunningCommands } from '../../workflow/runs/runningCommands.ts'
import { inspectCluster } from '../../workflow/status/observeCluster.ts'
import { reportStatus, statusExitCode } from '../../workflow/status/statusReport.ts'
import { abandon } from './abandon.ts'
import { backup } from './backup.ts'
import { recover } from './recover.ts'
import { createDryRunReplanner } from './replan.ts'
import { restore } from './restore.ts'
import { resume } from './resume.ts'
import { concernsFormerMachines } from '../../compile/repair.ts'
import type { Diagnosis } from '../../diagnosis/diagnosis.ts'
import { labelMachine, isSameMachine } from '../../diagnosis/machines.ts'
import { listSucceededMachines } from '../../diagnosis/successors.ts'
import { giveUpReplacedMachines, stopReturnedMachines } from '../../workflow/repair/formerMachines.ts'

interface RepairArgs extends RunArgs {
  readonly file: string
  readonly yes: boolean
  /** Comma-separated hosts and sites that may be given up. */
  readonly giveUp?: string
  /** Comma-separated backup sets that may be restored. A single one is restored in place of the best. */
  readonly restore?: string
  readonly out?: string
  readonly plan?: string
  readonly approvalsFrom?: string
}

/** The cluster as `status` sees it, with the baseline toward which it is repaired. */
interface ClusterStatus {
  readonly report: StatusReport
  readonly playbook: ValidPlaybook
  readonly diagnosis: Diagnosis
  readonly copies: RecordCopies
  /** The backup sets from which lost data would come back. */
  readonly sources: readonly ListedBackup[]
}

const POLL_INTERVAL_MS = 10_000
/** Time that members get to settle after a stage, such as to elect a leader or to start their tasks. */
const SETTLE_MS = 60_000
/** The endings of a stage after which another stage may still lead back. */
const RECOVERABLE_EXITS: readonly number[] = [exits.failed, exits.refused, exits.stale, exits.unreachable]

interface RepairProgress {
  /** The stages that have begun, each with the state that called for it. */
  readonly attemptedStages: Set<string>
  /** Also has the stages that were refused. */
  readonly exitCodeByFailedStage: Map<string, number>
  readonly consent: Consent
  declinedLossError?: LossNotAgreed
}

/** Diagnoses the cluster as `status` does, runs the first stage that it advises, and looks again, until none is left. */
export async function repair(args: RepairArgs, givenIo: Io): Promise<number> {
  const backupNames = [...new Set(args.restore?.split(',').filter(Boolean))]
  const [namedBackup, ...otherNames] = backupNames
  let io = namedBackup !== undefined && otherNames.length === 0 ? { ...givenIo, namedBackup } : givenIo
  requireConfirmableAndRunnable(args, io)
  let written = await loadValidPlaybook(args.file, io)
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
  }
  const progress: RepairProgress = { attemptedStages: new Set(), exitCodeByFailedStage: new Map(), consent }
  const concludeStoppedRestore = watchForStoppedRestore(args, io)
  let mustListRepository = written.topology.backup?.restic !== undefined
  for (;;) {
    const stage = chooseNextRepairStage(status.report, progress, args)
    if (mustListRepository && needsBackup(stage, status)) {
      mustListRepository = false
      io = await listAllStores(written, status, args, io)
      written = await loadValidPlaybook(args.file, io)
      status = await readStatusAfterActiveRun(written, args, io)
      continue
    }
    if (stage === undefined) {
      const hasRepaired = progress.attemptedStages.size > 0 && isRepaired(status.report, consent.givenUp)
      if (hasRepaired) await concludeStoppedRestore()
      return reportOutcome(status.report, progress, args, io)
    }
    const code = await announceAndRunStage(stage, status, progress, args, io).catch((error: unknown) => {
      throw withPlaybookPath(error, args.file)
    })
    if (args.dryRun) return concludeDryRun(stage, status.report, args, io)
    // A script that names no host still gets the stages that lose nothing. They would set up a successor that a person has refused.
    if (code === undefined && stage.repair.verb === 'replace' && !args.yes)
      return reportOutcome(status.report, progress, args, io)
    if (code === undefined) continue
    if (code !== exits.ok && !RECOVERABLE_EXITS.includes(code)) return code
    // An abandoned run ends with 'unreachable' if a host is silent, and has freed the others.
    const isAbandoned = stage.repair.verb === 'windUp' && code === exits.unreachable
    if (code !== exits.ok && !isAbandoned)
      progress.exitCodeByFailedStage.set(identifyFailedStage(stage, status.report), code)
    status = await pollStatusUntil(({ report }) => isSettled(report), SETTLE_MS, written, io)
    consent.givenUp.push(
      ...listMachinesGivenUpByRestore(status).filter(host => !consent.givenUp.includes(host)),
    )
  }
}

/** True if the next stage names a set, or if no stage is left to bring data back, as when `backup.to` is damaged or cannot be read. */
function needsBackup(stage: Stage | undefined, { diagnosis: { data } }: ClusterStatus): boolean {
  return stage ? 'set' in stage.repair : data.is !== 'intact' && !('mayBeInRepository' in data)
}

/** `status` installs no restic, and so may have advised a set without knowing those of other controllers. */
function listAllStores(
  written: ValidPlaybook,
  { diagnosis }: ClusterStatus,
  args: RepairArgs,
  io: Io,
): Promise<Io> {
  const { plan: _, out: __, ...flags } = args
  const playbook = { ...written, without: diagnosis.silent }
  return gatherBackups(playbook, { ...flags, named: io.namedBackup }, io).catch((error: unknown) => {
    if (!(error instanceof CommandError) || error.exit === 'interrupted') throw error
    io.err(`warning[${SETS_NOT_FETCHED}] no set was fetched: ${error.message}\n`)
    return io
  })
}

function listHostsGivenUpEarlier({
  playbook: { topology },
  diagnosis,
  copies,
}: ClusterStatus): readonly string[] {
  const succeeded = listSucceededMachines(topology, findAgreedRecord(copies))
  return [...diagnosis.unlisted, ...diagnosis.givenUp, ...succeeded.map(old => labelMachine(topology, old))]
}

/** A restore has gone on without these, so their successors need no second consent. */
function listMachinesGivenUpByRestore({
  diagnosis: { successions = [] },
  copies,
}: ClusterStatus): readonly string[] {
  const { former = [] } = findAgreedRecord(copies) ?? {}
  return successions.flatMap(({ machine, label }) =>
    former.some(old => isSameMachine(old, machine)) ? label : [],
  )
}

/** Resolves `--give-up`, which also takes a member that has left the playbook, by its former name or its address. */
function parseGiveUpFlag(text: string | undefined, { topology }: ValidPlaybook, status: ClusterStatus) {
  const records = listUsableCopies(status.copies)
  const replaced = [
    ...(status.diagnosis.successions ?? []).map(({ machine }) => machine),
    ...records.flatMap(record => record.former ?? []),
  ]
  const toLabel = (word: string): string => {
    const machine = replaced.find(({ name, address }) => word === name || word === address)
    return machine && !status.diagnosis.silent.includes(word) ? labelMachine(topology, machine) : word
  }
  const names = text?.split(',').map(name => toLabel(name.trim())) ?? []
  const members = [
    ...records.map(readAppliedMembers).flatMap(({ managers, replicas }) => [...managers, ...replicas]),
    ...replaced.map(machine => labelMachine(topology, machine)),
  ]
  const former = names.filter(name => !topology.hosts[name] && (members.includes(name) || isIpAddress(name)))
  const others = names.filter(name => !former.includes(name))
  return [...(others.length > 0 ? parseWithoutFlag(others.join(), topology, '--give-up') : []), ...former]
}

/** Chooses the most urgent stage that has neither failed nor been tried in vain. After one "no" to a loss, no other is asked for. */
function chooseNextRepairStage(
  report: StatusReport,
  progress: RepairProgress,
  args: RepairArgs,
): Stage | undefined {
  const { attemptedStages, exitCodeByFailedStage, consent, declinedLossError } = progress
  if (attemptedStages.size >= MAX_REPAIR_STAGES) return undefined
  return listRepairStages(report).find(stage => {
    const needsPlan = attemptedStages.size === 0 && (args.plan ?? args.out) !== undefined
    if (needsPlan && concernsFormerMachines(stage.repair)) return false
    const wasTriedInSameState = attemptedStages.has(identifyAttempt(stage, report))
    if (wasTriedInSameState || exitCodeByFailedStage.has(identifyFailedStage(stage, report))) return false
    const wouldAskAgainAfterUserSaidNo = declinedLossError !== undefined && needsConsentToLoss(stage, consent)
    return !wouldAskAgainAfterUserSaidNo
  })
}

function reportOutcome(report: StatusReport, progress: RepairProgress, args: RepairArgs, io: Io): number {
  const { attemptedStages, exitCodeByFailedStage, consent, declinedLossError } = progress
  const lastFailureExitCode = [...exitCodeByFailedStage.values()].at(-1)
  const hasWorkLeftAfterFailure = lastFailureExitCode !== undefined && listRepairStages(report).length > 0
  const isDone = isRepaired(report, consent.givenUp) && !hasWorkLeftAfterFailure
  if (args.output === 'json') io.out(renderStatusJson(report))
  if (declinedLossError && !isDone) throw declinedLossError
  const commands = {
    status: formatCommand({ verb: 'status', file: args.file }),
    repair: formatCommand({ verb: 'repair', file: args.file }),
  }
  const [hasRunStages, hasGivenUpHosts] = [attemptedStages.size > 0, consent.givenUp.length > 0]
  io.err(renderRepairEnd(report, { isDone, hasRunStages, hasGivenUpHosts, commands }, io.errStyle))
  if (isDone) return exits.ok
  if (report.run?.state === 'running') return exits.locked
  return lastFailureExitCode ?? (statusExitCode(report) || exits.unsteady)
}

function formatSameRepairCommand({ file, giveUp, restore: sets, approvalsFrom, yes }: RepairArgs): string {
  return formatCommand({ verb: 'repair', file, flags: { giveUp, restore: sets, approvalsFrom, yes } })
}

function requireConfirmableAndRunnable(args: RepairArgs, io: Io): void {
  if (!args.dryRun && !args.yes && !io.interactive)
    throw new CommandError(
      'usage',
      'cannot ask for confirmation without a terminal, or while CI is set',
      `${formatSameRepairCommand({ ...args, yes: true })}, or --dry-run to see the stages. With --yes alone, it neither gives up a host nor restores a backup`,
    )
  requireRunnable(args, io)
}

function readStatusAfterActiveRun(written: ValidPlaybook, args: RepairArgs, io: Io): Promise<ClusterStatus> {
  const timeoutMs = parseDurationFlag(args.lockTimeout ?? '0s', '--lock-timeout') * 1000
  return pollStatusUntil(({ report }) => report.run?.state !== 'running', timeoutMs, written, io)
}

async function pollStatusUntil(
  isReady: (status: ClusterStatus) => boolean,
  timeoutMs: number,
  written: ValidPlaybook,
  io: Io,
): Promise<ClusterStatus> {
  const deadlineMs = io.clock.now() + timeoutMs
  for (;;) {
    const status = await inspectCluster(written, io, async context => ({
      report: await reportStatus(context, { tryNewPlan: createDryRunReplanner(io) }),
      playbook: context.playbook,
      diagnosis: context.diagnosis,
      copies: getRecordOfLastApplyByHost(context.playbook, context.observation),
      sources: context.losses.flatMap(({ source }) => source ?? []),
    }))
    if (isReady(status) || io.clock.now() >= deadlineMs) return status
    await io.clock.sleep(POLL_INTERVAL_MS)
  }
}

/**
 * Announces a stage and runs it. Returns its exit code, or undefined if its loss was not agreed to.
 * @throws CommandError unless another stage may get past the error
 */
async function announceAndRunStage(
  stage: Stage,
  status: ClusterStatus,
  progress: RepairProgress,
  typed: RepairArgs,
  io: Io,
): Promise<number | undefined> {
  const { attemptedStages, consent } = progress
  const show = choosePlanStream(typed, io)
  const isFirst = attemptedStages.size === 0
  attemptedStages.add(identifyAttempt(stage, status.report))
  const isBrief = !typed.dryRun && !typed.verbose && !typed.commands
  const foreseen = listForeseenStages(status.report)
  if (!isBrief) show(isFirst ? renderStages(status.report, foreseen, io.outStyle) : '\n')
  else if (isFirst) show(renderBriefStages(status.report, typed.yes ? [] : foreseen, io.outStyle))
  show(renderStageHeading(attemptedStages.size, stage, io.outStyle))
  const { plan: _, out: __, ...withoutSavedPlan } = typed
  let hasShownErrors = false
  const onPlan = ({ findings }: PlanReport): void => {
    hasShownErrors = findings.some(({ finding }) => finding.severity === 'error')
  }
  const args: RepairArgs = { ...(isFirst ? typed : withoutSavedPlan), onPlan }
  const onEnd = io.simulation?.onStage?.(stage.repair)
  // Only a new look at the cluster can tell whether the rest of a stopped stage is still right.
  const stageIo: Io = { insteadOfResume: formatSameRepairCommand(typed), ...io, isStage: true, isBrief }
  const code = await runRepairStage(stage, status, args, consent, stageIo).catch((error: unknown) => {
    if (error instanceof LossNotAgreed) {
      progress.declinedLossError = error
      show('  left out, since that was not agreed to\n')
      return undefined
    }
    const isRecoverable = error instanceof CommandError && RECOVERABLE_EXITS.includes(exits[error.exit])
    if (!isRecoverable || args.dryRun || args.plan !== undefined) throw error
    io.err(`The stage has stopped: ${hasShownErrors ? error.message.split('\n')[0] : error.message}\n`)
    return exits[error.exit]
  })
  onEnd?.(code ?? exits.unanswered)
  return code
}

async function runRepairStage(
  stage: Stage,
  status: ClusterStatus,
  args: RepairArgs,
  consent: Consent,
  io: Io,
): Promise<number> {
  const { repair, say } = stage
  const { playbook, report } = status
  const { silent: silentHosts } = status.diagnosis
  const knownFindings = [...(playbook.findings ?? []), ...report.findings]
  const isShownAgain = (code: string) => repair.verb === 'restore' && means({ code }, 'editTaken')
  const ask = (plan?: PlanReport) =>
    requireConsent(stage, listForeseenStages(report), plan, playbook, consent, io, status.sources)
  // `recover` would take every host of `--give-up` for lost, even one that answers.
  const { giveUp: _, ...flags } = args
  const stageArgs = {
    ...flags,
    yes: true,
    stage: {
      knownCodes: knownFindings.map(({ code }) => code).filter(code => !isShownAgain(code)),
      isUnagreed: !io.interactive && needsConsentToLoss(stage, consent),
      requireConsent: ask,
    } satisfies RunArgs['stage'],
  }
  const without = silentHosts.length > 0 && { without: silentHosts.join() }
  if (repair.verb === 'recover') return recover({ ...stageArgs, ...without, scenario: repair.recipe }, io)
  if (repair.verb === 'converge') return converge({ ...stageArgs, ...without }, io)
  if (args.plan ?? args.out)
    throw new CommandError('usage', `the first stage cannot be saved as a plan: ${say}`, 'leave the flag out')
  if (repair.verb === 'backup fetch') return backup({ ...stageArgs, what: 'fetch', json: false }, io)
  if (repair.verb === 'restore') {
    if (args.approvalsFrom !== undefined)
      throw new CommandError('usage', 'a restore cannot be approved', 'leave --approvals-from out')
    const volume = repair.volumes && { volume: repair.volumes.join() }
    return restore({ ...stageArgs, ...volume, set: repair.set, yesName: playbook.topology.name }, io)
  }
  if (args.dryRun) return exits.ok
  await ask()
  if (repair.verb === 'replace') return giveUpReplacedMachines(status, args, io)
  if (repair.verb === 'stopReturned') return stopReturnedMachines(status, args, io)
  if (repair.verb !== 'windUp') return exits.ok
  // The commands of a run that comes from a host are confirmed, as by `resume`.
  const isFetched = repair.command.flags?.['fromHost'] !== undefined
  return resumeOrAbandonUnfinishedRun(repair.command, { ...stageArgs, yes: args.yes || !isFetched }, io)
}

async function resumeOrAbandonUnfinishedRun(advisedCommand: AdvisedCommand, args: RepairArgs, io: Io) {
  const { verb, subject: localRunId, file: playbookOfRemoteRun = args.file, flags = {} } = advisedCommand
  const runSelector = {
    run: localRunId ?? playbookOfRemoteRun,
    ...(flags['fromHost'] !== undefined && { fromHost: String(flags['fromHost']) }),
  }
  if (verb === 'resume') return resume({ ...args, ...runSelector, replan: flags['replan'] === true }, io)
  const runToAbandon = await loadOrFetchRun(verb, runSelector, resolve(io.cwd, args.runsDir), io)
  const { sessions } = await connectToPlaybookHosts(args.file, io)
  await requireNoRunningCommands(runToAbandon, sessions, { announceWait: io.err }).finally(() =>
    sessions.closeAll(),
  )
  return abandon({ run: runToAbandon.at.id, runsDir: args.runsDir, yes: true }, { ...io, out: io.err })
}

function concludeDryRun(stage: Stage, report: StatusReport, args: RepairArgs, io: Io): number {
  const { file, output, giveUp, restore: backupNames, out: savedPlanFile } = args
  const hasStagePrintedPlan = stage.repair.verb !== 'windUp' && !concernsFormerMachines(stage.repair)
  if (output === 'json' && !hasStagePrintedPlan) io.out(renderStatusJson(report))
  const flags = { giveUp, restore: backupNames, plan: savedPlanFile }
  io.err(`next: ${formatCommand({ verb: 'repair', file, flags })}\n`)
  return exits.ok
}
