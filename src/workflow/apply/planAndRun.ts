import { resolve } from 'node:path'
import { requireNoStopRequest } from '../../adapters/terminal/changeLog.ts'
import { countPendingSteps } from '../../adapters/terminal/consent.ts'
import { exits, CommandError, withPlaybookPath } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { refusePullRequestTargetJob } from '../../adapters/terminal/trusted.ts'
import { RETIRE_NODE } from '../../diagnosis/machineRemedies.ts'
import { means } from '../../findings/finding.ts'
import { quote } from '../../plan/quote.ts'
import { serializeSavedPlan } from '../../plan/saved.ts'
import { getHostOfId } from '../../plan/stepId.ts'
import { collapseNotesAndKnownWarnings, hasErrors, leaveErrorsToRefusal } from '../../views/findings.ts'
import type { PlanReport } from '../../views/planReport.ts'
import { renderStageHeader } from '../../views/text.ts'
import { getPlanReport, renderPlan, savePlanOrSnapshot } from '../plans/planFile.ts'
import { renderPlanBeforeRun } from '../runs/display.ts'
import { buildLivePlan } from './livePlan.ts'
import { loadReplacedRun } from '../runs/runFolder.ts'
import { requireNoRunningCommands } from '../runs/runningCommands.ts'
import { listSkippedUnreachable } from '../observe/mayFail.ts'
import { formatOnlyFlagValueForHosts } from '../observe/onlyFlag.ts'
import { type HostsRead, requireReachable } from '../observe/readHosts.ts'
import { findEnginesToStart } from '../../diagnosis/sleepingCluster.ts'
import { lookAtHosts } from '../observe/look.ts'
import { type CommandPlan, listErrors, planFor } from '../planning/planFor.ts'
import type { Command } from '../planning/command.ts'
import { requireReadyToRun, requireValidPlan } from './planGuards.ts'
import { choosePlanStream, type PlannedRun, type PlanRequest, type RunArgs } from './planRequest.ts'
import { runPlan } from './runPlan.ts'
import { checkRepeatedSteps } from '../runs/repeatedSteps.ts'

const GONE_HOST_HELP = `; if a host is gone for good, ${RETIRE_NODE}`

/** Throws if `--parallel` is invalid, or if this is a CI job that must not change hosts. */
export function requireRunnable({ dryRun, parallel }: RunArgs, io: Io): void {
  if (!Number.isInteger(parallel) || parallel < 1)
    throw new CommandError('usage', '--parallel takes a whole number of 1 or more')
  if (!dryRun) refusePullRequestTargetJob(io.env)
}

/**
 * If the cluster is stopped, runbook first runs a plan that just starts it. This is the maximum number of such plans in a row.
 * Several may be needed, because starting reveals more:
 * - Only running managers can tell whether the swarm needs a stopped manager that was removed from the playbook.
 * - Only a swarm with a leader can tell which nodes have its volumes.
 */
const MAX_START_PLANS = 3

interface Outcome {
  readonly code: number
  /** The number of steps that were due to run. */
  readonly steps: number
}

/** Builds a plan, shows it, asks for approval and runs it. Used by every command that changes hosts. */
export async function planAndRun(request: PlanRequest, args: RunArgs, io: Io, starts = 0): Promise<Outcome> {
  requireNoStopRequest()
  const look = lookAtHosts(request.playbook, args.dryRun ? 'look' : 'change', io, {
    pins: request.pins,
    memory: args.memory,
  })
  const planned = await planFor(
    args.stage ? { ...request.command, sparesHealthyMembers: true } : request.command,
    look,
  )
  const { playbook, command, hosts } = planned
  const isStart = command.purpose === 'start'
  let outcome: Outcome
  try {
    await requireHostsReady(planned, args, io)
    // Starting the cluster has revealed new errors, which may need a different repair.
    // Skip this plan, so that `runbook repair` diagnoses the cluster again.
    if (args.stage && starts > 0 && !isStart && listErrors(hosts.observation).length > 0)
      return { code: exits.ok, steps: 0 }
    if (isStart && !args.nesting?.isBrief)
      io.err(
        `the cluster ${playbook.topology.name} is fully or partly stopped. This plan only starts it; a second plan will then make the remaining changes.\n`,
      )
    outcome = await showAndRun(await buildPlanAndReport({ ...request, playbook, command }, hosts, args, io))
  } catch (error) {
    throw withPlaybookPath(error, playbook.file)
  } finally {
    await hosts.sessions.closeAll()
  }
  if (!isStart || outcome.code !== exits.ok || args.dryRun) return outcome
  const startsCluster: Command['startsCluster'] = next =>
    starts + 1 < MAX_START_PLANS &&
    findEnginesToStart(next.playbook.topology, next.hosts.observation.facts).length > 0
  const heading = args.stage && {
    introduce: () => 'Next plan of this stage, now that what was stopped runs:\n',
  }
  return planAndRun(
    { ...request, ...heading, command: { ...request.command, startsCluster } },
    args,
    io,
    starts + 1,
  )
}

async function showAndRun(planned: PlannedRun): Promise<Outcome> {
  const { request, args } = planned
  const steps = countPendingSteps(planned.report)
  await printAndSavePlan(planned)
  await requireValidPlan(planned)
  if (args.dryRun) return { code: exits.ok, steps }
  await requireReadyToRun(planned)
  await request.requireApproval(planned.report, planned.saved)
  await args.stage?.requireConsent(planned.report)
  await request.afterApproval?.(planned)
  return { code: reportSkippedHosts(planned, await runPlan(planned)), steps }
}

/** Throws if a required host is unreachable, or is still running a command of an interrupted run. */
async function requireHostsReady(planned: CommandPlan, args: RunArgs, io: Io): Promise<void> {
  const { playbook, command, hosts, optionalHosts } = planned
  const replacedRun = loadReplacedRun(resolve(io.cwd, args.runsDir), args.continues)
  if (replacedRun)
    await requireNoRunningCommands(replacedRun, hosts.sessions, args.stage && { announceWait: io.err })
  if (command.optionalHosts) requireReachable(hosts.observation, optionalHosts, playbook)
  else requireReachable(hosts.observation, optionalHosts, undefined, GONE_HOST_HELP)
}

async function buildPlanAndReport(
  request: PlanRequest,
  read: HostsRead,
  args: RunArgs,
  io: Io,
): Promise<PlannedRun> {
  const { runsDir, dryRun, yes } = args
  const observation =
    request.command.purpose === 'apply'
      ? await checkRepeatedSteps(read.observation, request.playbook, read.sessions, args, io)
      : read.observation
  const hosts = { ...read, observation }
  const { saved, showFiles } = await buildLivePlan(request.playbook, hosts, runsDir, io)
  const report = getPlanReport(io.isScreen ? { ...saved, present: showFiles('operator') } : saved)
  // Let an unattended run continue with a warning, even if the cluster's state could not be read.
  // That is safe, because each step checks whether it is needed before it changes anything.
  const { unseen: _refusalOfUnreadableCluster, ...reportThatOnlyWarns } = report
  const mustRunUnattended = !dryRun && (yes === true || !io.interactive)
  return { request, args, hosts, saved, report: mustRunUnattended ? reportThatOnlyWarns : report, io }
}

async function printAndSavePlan({ request, args, hosts, saved, report, io }: PlannedRun): Promise<void> {
  const show = choosePlanStream(args, io)
  if (request.introduce) show(request.introduce(report, hosts.observation))
  const isDetailed = args.commands === true || args.verbose === true
  const prepare = (shown: PlanReport): PlanReport =>
    leaveErrorsToRefusal(shown, finding => args.dryRun || isDetailed || means(finding, 'editIgnored'))
  if (args.dryRun && args.output === 'json') io.out(await renderPlan(saved, 'json', io.outStyle))
  else if (args.stage && !isDetailed) {
    const markedReport = collapseNotesAndKnownWarnings(report, args.stage.knownCodes)
    const style = args.output === 'json' ? io.errStyle : io.outStyle
    const findings = markedReport.findings.filter(({ finding }) => !means(finding, 'hostsLeftOut'))
    if (args.dryRun) show(renderPlanBeforeRun(prepare(markedReport), args, io))
    else if (!hasErrors(report))
      show(renderStageHeader({ ...markedReport, findings }, style, args.stage.isUnagreed === true))
  } else {
    const shown = new Set(args.shownBefore?.findings.map(({ finding }) => finding.message))
    const findings = report.findings.filter(({ finding }) => !shown.has(finding.message))
    // Keep the same object if possible, so that the run's log can reuse the outline that is computed for this report.
    const unshown = shown.size === 0 ? report : { ...report, findings }
    show(renderPlanBeforeRun(prepare(unshown), { ...args, brief: request.brief === true }, io))
  }
  io.simulation?.onPlan(report)
  args.onPlan?.(report)
  if (request.out !== undefined) savePlanOrSnapshot(request.out, serializeSavedPlan(saved), io)
}

function reportSkippedHosts({ request, hosts, args, io }: PlannedRun, exitCode: number): number {
  const skippedHosts = request.command.skipsUnneededHosts ? [] : listSkippedUnreachable(hosts.observation)
  if (exitCode !== exits.ok || skippedHosts.length === 0) return exitCode
  const isApply = request.command.by === undefined
  const onlyFlag = quote(formatOnlyFlagValueForHosts(skippedHosts, request.playbook.topology))
  const onlyHint = isApply ? `, or for them alone with --only ${onlyFlag}` : ''
  io.err(
    `${skippedHosts.join(', ')} did not answer, and nothing was done there: run the same command again later${onlyHint}\n`,
  )
  // A restore still succeeds if all skipped steps were on the unreachable hosts.
  // Within `runbook repair`, any skipped step is acceptable, because the repair's next plan handles it.
  const { left = [] } = hosts.observation.plan.without ?? {}
  const leftOnlyOnSkippedHosts = left.every(({ step }) => skippedHosts.includes(getHostOfId(step)))
  return request.command.by?.verb === 'restore' && (args.stage || leftOnlyOnSkippedHosts)
    ? exits.ok
    : exits.failed
}
