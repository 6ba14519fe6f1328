import { resolve } from 'node:path'
import { CommandError, exits } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import { means } from '../../findings/finding.ts'
import type { AdvisedCommand } from '../../plan/advisedCommand.ts'
import type { PlanReport } from '../../views/planReport.ts'
import { renderBriefStages, renderRepairEnd, renderStageHeading, renderStages } from '../../views/repair.ts'
import { renderStatusJson, type StatusReport } from '../../views/status.ts'
import { requireRunnable } from '../../workflow/apply/planAndRun.ts'
import { choosePlanStream, type RunArgs } from '../../workflow/apply/planRequest.ts'
import { parseWithoutFlag } from '../../workflow/observe/excludeHosts.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../../workflow/observe/load.ts'
import {
  type Consent,
  LossNotAgreed,
  needsConsentToLoss,
  requireConsent,
} from '../../workflow/repair/consent.ts'
import { converge } from '../../workflow/repair/converge.ts'
import {
  identifyAttempt,
  identifySetback,
  isRepaired,
  isSettled,
  listForeseenStages,
  listStages,
  MOST_STAGES,
  type Stage,
} from '../../workflow/repair/stages.ts'
import { connectToPlaybookHosts, loadOrFetchRun } from '../../workflow/runs/fetchRun.ts'
import { requireNoRunningCommands } from '../../workflow/runs/runningCommands.ts'
import { inspectCluster } from '../../workflow/status/observeCluster.ts'
import { reportStatus, statusExitCode } from '../../workflow/status/statusReport.ts'
import { abandon } from './abandon.ts'
import { recover } from './recover.ts'
import { createNewPlanTrial } from './replan.ts'
import { restore } from './restore.ts'
import { resume } from './resume.ts'

interface RepairArgs extends RunArgs {
  readonly file: string
  readonly yes: boolean
  /** Comma-separated hosts and sites that may be given up. */
  readonly giveUp?: string
  /** Comma-separated backup sets that may be restored. */
  readonly restore?: string
  readonly out?: string
  readonly plan?: string
  readonly approvalsFrom?: string
}

/** The cluster as `status` sees it, with the baseline toward which it is repaired. */
interface Look {
  readonly report: StatusReport
  readonly playbook: ValidPlaybook
  readonly silentHosts: readonly string[]
  /** The silent hosts that the swarm or DTR has removed already. */
  readonly removedHosts: readonly string[]
}

const PAUSE_MS = 10_000
/** Time that members get to settle after a stage, such as to elect a leader or to start their tasks. */
const SETTLE_MS = 60_000
/** The endings of a stage after which another stage may still lead back. */
const SETBACKS: readonly number[] = [exits.failed, exits.refused, exits.stale, exits.unreachable]

/** The stages, setbacks and answers of a repair so far. */
interface Progress {
  /** The stages that have begun, each with the state that called for it. */
  readonly attempts: Set<string>
  /** The stages that have failed or were refused, each with its exit code. */
  readonly setbacks: Map<string, number>
  readonly consent: Consent
  unagreedLoss?: LossNotAgreed
}

/** Diagnoses the cluster as `status` does, runs the first stage that it advises, and looks again, until none is left. */
export async function repair(args: RepairArgs, io: Io): Promise<number> {
  requireRepairable(args, io)
  const written = await loadValidPlaybook(args.file, io)
  const namedHosts = parseWithoutFlag(args.giveUp, written.topology, '--give-up')
  let look = await lookOnceFree(written, args, io)
  const consent: Consent = {
    isUnattended: args.yes,
    hasAgreedToRepair: false,
    givenUp: [...new Set([...namedHosts, ...look.removedHosts])],
    backupNames: args.restore?.split(',') ?? [],
  }
  const progress: Progress = { attempts: new Set(), setbacks: new Map(), consent }
  for (let stage = chooseStage(look, progress); stage; stage = chooseStage(look, progress)) {
    const code = await attemptStage(stage, look, progress, args, io)
    if (args.dryRun) return endDryRun(stage, look, args, io)
    if (code === undefined) continue
    if (code !== exits.ok && !SETBACKS.includes(code)) return code
    // An abandoned run ends with 'unreachable' if a host is silent, and has freed the others.
    const isAbandoned = stage.repair.verb === 'windUp' && code === exits.unreachable
    if (code !== exits.ok && !isAbandoned) progress.setbacks.set(identifySetback(stage, look.report), code)
    look = await lookUntil(({ report }) => isSettled(report), SETTLE_MS, written, io)
  }
  return endRepair(look, progress, args, io)
}

/** Chooses the most urgent stage that has neither failed nor been tried in vain. After one "no" to a loss, no other is asked for. */
function chooseStage({ report }: Look, progress: Progress): Stage | undefined {
  const { attempts, setbacks, consent, unagreedLoss } = progress
  if (attempts.size >= MOST_STAGES) return undefined
  return listStages(report).find(stage => {
    const isSpent =
      attempts.has(identifyAttempt(stage, report)) || setbacks.has(identifySetback(stage, report))
    return !isSpent && !(unagreedLoss && needsConsentToLoss(stage, consent))
  })
}

function endRepair({ report }: Look, progress: Progress, { file, output }: RepairArgs, io: Io): number {
  const { attempts, setbacks, consent, unagreedLoss } = progress
  const lastSetback = [...setbacks.values()].at(-1)
  const hasUnmendedSetback = lastSetback !== undefined && listStages(report).length > 0
  const isDone = isRepaired(report, consent.givenUp) && !hasUnmendedSetback
  if (output === 'json') io.out(renderStatusJson(report))
  if (unagreedLoss && !isDone) throw unagreedLoss
  const commands = {
    status: formatCommand({ verb: 'status', file }),
    repair: formatCommand({ verb: 'repair', file }),
  }
  const [hasRunStages, hasGivenUpHosts] = [attempts.size > 0, consent.givenUp.length > 0]
  io.err(renderRepairEnd(report, { isDone, hasRunStages, hasGivenUpHosts, commands }, io.errStyle))
  if (isDone) return exits.ok
  if (report.run?.state === 'running') return exits.locked
  return lastSetback ?? (statusExitCode(report) || exits.unsteady)
}

function formatRepetition({ file, giveUp, restore: sets, approvalsFrom, yes }: RepairArgs): string {
  return formatCommand({ verb: 'repair', file, flags: { giveUp, restore: sets, approvalsFrom, yes } })
}

function requireRepairable(args: RepairArgs, io: Io): void {
  if (!args.dryRun && !args.yes && !io.interactive)
    throw new CommandError(
      'usage',
      'cannot ask for confirmation without a terminal, or while CI is set',
      `${formatRepetition({ ...args, yes: true })}, or --dry-run to see the stages. Before it gives up a host or restores a backup, it stops and names the flag that agrees to that`,
    )
  requireRunnable(args, io)
}

/** Looks at the cluster, after waiting up to `--lock-timeout` for a run that is in progress. */
function lookOnceFree(written: ValidPlaybook, { lockTimeout = '0s' }: RepairArgs, io: Io): Promise<Look> {
  const timeoutMs = parseDurationFlag(lockTimeout, '--lock-timeout') * 1000
  return lookUntil(({ report }) => report.run?.state !== 'running', timeoutMs, written, io)
}

async function lookUntil(
  isReady: (look: Look) => boolean,
  timeoutMs: number,
  written: ValidPlaybook,
  io: Io,
): Promise<Look> {
  const deadlineMs = io.clock.now() + timeoutMs
  for (;;) {
    const look = await inspectCluster(written, io, async context => ({
      report: await reportStatus(context, { tryNewPlan: createNewPlanTrial(io) }),
      playbook: context.playbook,
      silentHosts: context.diagnosis.silent,
      removedHosts: [...context.diagnosis.unlisted, ...context.diagnosis.givenUp],
    }))
    if (isReady(look) || io.clock.now() >= deadlineMs) return look
    await io.clock.sleep(PAUSE_MS)
  }
}

/**
 * Announces a stage and runs it. Returns its exit code, or undefined if its loss was not agreed to.
 * @throws CommandError unless another stage may get past the error
 */
async function attemptStage(
  stage: Stage,
  look: Look,
  progress: Progress,
  typed: RepairArgs,
  io: Io,
): Promise<number | undefined> {
  const { attempts, consent } = progress
  const show = choosePlanStream(typed, io)
  const isFirst = attempts.size === 0
  attempts.add(identifyAttempt(stage, look.report))
  const isBrief = !typed.dryRun && !typed.verbose && !typed.commands
  const foreseen = listForeseenStages(look.report)
  if (!isBrief) show(isFirst ? renderStages(look.report, foreseen, io.outStyle) : '\n')
  else if (isFirst) show(renderBriefStages(look.report, typed.yes ? [] : foreseen, io.outStyle))
  show(renderStageHeading(attempts.size, stage, io.outStyle))
  const { plan: _, out: __, ...withoutSavedPlan } = typed
  let hasShownErrors = false
  const onPlan = ({ findings }: PlanReport): void => {
    hasShownErrors = findings.some(({ finding }) => finding.severity === 'error')
  }
  const args: RepairArgs = { ...(isFirst ? typed : withoutSavedPlan), onPlan }
  const onEnd = io.simulation?.onStage?.(stage.repair)
  // Only a new look at the cluster can tell whether the rest of a stopped stage is still right.
  const stageIo: Io = { insteadOfResume: formatRepetition(typed), ...io, isStage: true, isBrief }
  const code = await runStage(stage, look, args, consent, stageIo).catch((error: unknown) => {
    if (error instanceof LossNotAgreed) {
      progress.unagreedLoss = error
      return undefined
    }
    const isSetback = error instanceof CommandError && SETBACKS.includes(exits[error.exit])
    if (!isSetback || args.dryRun || args.plan !== undefined) throw error
    io.err(`The stage has stopped: ${hasShownErrors ? error.message.split('\n')[0] : error.message}\n`)
    return exits[error.exit]
  })
  onEnd?.(code ?? exits.unanswered)
  return code
}

async function runStage(
  stage: Stage,
  look: Look,
  args: RepairArgs,
  consent: Consent,
  io: Io,
): Promise<number> {
  const { repair } = stage
  const { playbook, report, silentHosts } = look
  const knownFindings = [...(playbook.findings ?? []), ...report.findings]
  const isShownAgain = (code: string) => repair.verb === 'restore' && means({ code }, 'editTaken')
  const ask = (plan?: PlanReport) =>
    requireConsent(stage, listForeseenStages(report), plan, playbook, consent, io)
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
    throw new CommandError(
      'usage',
      `the first stage cannot be saved as a plan: ${stage.say}`,
      'leave the flag out',
    )
  if (repair.verb === 'restore') {
    if (args.approvalsFrom !== undefined)
      throw new CommandError('usage', 'a restore cannot be approved', 'leave --approvals-from out')
    const volume = repair.volumes && { volume: repair.volumes.join() }
    return restore({ ...stageArgs, ...volume, set: repair.set, yesName: playbook.topology.name }, io)
  }
  if (repair.verb !== 'windUp' || args.dryRun) return exits.ok
  await ask()
  // The commands of a run that comes from a host are confirmed, as by `resume`.
  const isFetched = repair.command.flags?.['fromHost'] !== undefined
  return windUpRun(repair.command, { ...stageArgs, yes: args.yes || !isFetched }, io)
}

async function windUpRun({ verb, subject, file, flags = {} }: AdvisedCommand, args: RepairArgs, io: Io) {
  const address = {
    run: subject ?? file ?? args.file,
    ...(flags['fromHost'] !== undefined && { fromHost: String(flags['fromHost']) }),
  }
  if (verb === 'resume') return resume({ ...args, ...address, replan: flags['replan'] === true }, io)
  const run = await loadOrFetchRun(verb, address, resolve(io.cwd, args.runsDir), io)
  const { sessions } = await connectToPlaybookHosts(args.file, io)
  await requireNoRunningCommands(run, sessions).finally(() => sessions.closeAll())
  return abandon({ run: run.at.id, runsDir: args.runsDir, yes: true }, { ...io, out: io.err })
}

function endDryRun(stage: Stage, { report }: Look, args: RepairArgs, io: Io): number {
  const hasPlan = stage.repair.verb !== 'windUp'
  if (args.output === 'json' && !hasPlan) io.out(renderStatusJson(report))
  const flags = { giveUp: args.giveUp, restore: args.restore, plan: args.out }
  io.err(`next: ${formatCommand({ verb: 'repair', file: args.file, flags })}\n`)
  return exits.ok
}
