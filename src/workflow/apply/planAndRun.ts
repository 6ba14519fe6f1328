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
import { collapseNotesAndKnownWarnings } from '../../views/findings.ts'
import { renderStageHeader } from '../../views/text.ts'
import { readCurrentFiles } from '../plans/currentFiles.ts'
import { getPlanReport, renderPlan, savePlanOrSnapshot, buildSavedPlan } from '../plans/planFile.ts'
import { renderPlanBeforeRun } from '../runs/display.ts'
import { readRecentDurations } from '../runs/durations.ts'
import { loadReplacedRun } from '../runs/runFolder.ts'
import { requireNoRunningCommands } from '../runs/runningCommands.ts'
import type { Planned } from '../observe/appliedPlaybook.ts'
import { excludeUnneededUnreachable, excludeHostsThatRestoreCanSpare } from '../observe/excludeHosts.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { excludeUnreachableHostsThatMayFail, listSkippedUnreachable } from '../observe/mayFail.ts'
import { formatOnlyFlagValueForHosts } from '../observe/onlyFlag.ts'
import { type HostsRead, readHosts, requireReachable } from '../observe/readHosts.ts'
import { warnOfUnseenCluster } from '../observe/unseen.ts'
import { planTowardBaseline } from './towardRecord.ts'
import { requireReadyToRun, requireValidPlan } from './planGuards.ts'
import {
  choosePlanStream,
  getPurpose,
  type PlannedRun,
  type PlanRequest,
  type RunArgs,
} from './planRequest.ts'
import { runPlan } from './runPlan.ts'
import type { Observation } from '../observe/observation.ts'
import { checkRepeatedSteps } from '../runs/repeatedSteps.ts'

const GONE_HOST_HELP = `; if a host is gone for good, ${RETIRE_NODE}`

/** Refuses to begin with a wrong `--parallel`, or in a CI job that must not change hosts. */
export function requireRunnable({ dryRun, parallel }: RunArgs, io: Io): void {
  if (!Number.isInteger(parallel) || parallel < 1)
    throw new CommandError('usage', '--parallel takes a whole number of 1 or more')
  if (!dryRun) refusePullRequestTargetJob(io.env)
}

/**
 * Builds a plan, shows it, asks for approval and runs it. Used by every command that changes hosts.
 * @returns the exit code, and the number of steps that were due to run
 */
export async function planAndRun(
  givenRequest: PlanRequest,
  args: RunArgs,
  io: Io,
): Promise<{ readonly code: number; readonly steps: number }> {
  requireNoStopRequest()
  const { playbook, hosts } = await readRequiredHosts(givenRequest, args, io)
  const request = { ...givenRequest, playbook }
  try {
    if (request.defer?.(hosts.observation, playbook.topology) === true) return { code: exits.ok, steps: 0 }
    const planned = await buildPlanAndReport(request, hosts, args, io)
    const steps = countPendingSteps(planned.report)
    await printAndSavePlan(planned)
    await requireValidPlan(planned)
    if (args.dryRun) return { code: exits.ok, steps }
    await requireReadyToRun(planned)
    await request.requireApproval(planned.report, planned.saved)
    await args.stage?.requireConsent(planned.report)
    await request.afterApproval?.(planned)
    const code = await runPlan(planned)
    return { code: reportSkippedHosts(planned, code), steps }
  } catch (error) {
    throw withPlaybookPath(error, request.playbook.file)
  } finally {
    await hosts.sessions.closeAll()
  }
}

function excludeSilentHosts(
  { by, skipsUnneededHosts }: PlanRequest,
  { playbook, hosts }: Planned,
): Observation {
  if (skipsUnneededHosts) return excludeUnneededUnreachable(hosts.observation)
  const observation = excludeUnreachableHostsThatMayFail(hosts.observation)
  return by?.verb === 'restore' && by.from === undefined
    ? excludeHostsThatRestoreCanSpare(observation, playbook.topology)
    : observation
}

/** Reads the hosts. Throws if a required host is unreachable or is still running a command of an interrupted run. */
async function readRequiredHosts(request: PlanRequest, args: RunArgs, io: Io): Promise<Planned> {
  const { optionalHosts, pins, excludedHostsHelp } = request
  const purpose = getPurpose(request)
  const alsoNeeded = args.dryRun ? undefined : request.alsoNeeded
  const options = { purpose, pins, excludedHostsHelp, alsoNeeded }
  const read = async (playbook: ValidPlaybook): Promise<Planned> => {
    const hosts = await readHosts(playbook, request.products, args.dryRun ? 'look' : 'change', io, options)
    return { playbook: hosts.plannedFrom, hosts }
  }
  const { playbook, hosts } = await planTowardBaseline(request, read, io)
  try {
    const observation = excludeSilentHosts(request, { playbook, hosts })
    const replacedRun = loadReplacedRun(resolve(io.cwd, args.runsDir), args.continues)
    if (replacedRun)
      await requireNoRunningCommands(replacedRun, hosts.sessions, args.stage && { announceWait: io.err })
    if (optionalHosts)
      requireReachable(
        observation,
        [...optionalHosts(observation.plan), ...listSkippedUnreachable(observation)],
        playbook,
      )
    else requireReachable(observation, observation.plan.without?.hosts, undefined, GONE_HOST_HELP)
    const mayInstallCluster = purpose === 'apply' || purpose === 'converge'
    const withWarnings = mayInstallCluster ? warnOfUnseenCluster(observation, playbook) : observation
    const complete =
      purpose === 'apply'
        ? await checkRepeatedSteps(withWarnings, playbook, hosts.sessions, args, io)
        : withWarnings
    return { playbook, hosts: { ...hosts, observation: complete } }
  } catch (error) {
    await hosts.sessions.closeAll()
    throw error
  }
}

async function buildPlanAndReport(
  request: PlanRequest,
  hosts: HostsRead,
  args: RunArgs,
  io: Io,
): Promise<PlannedRun> {
  const { runsDir, dryRun, yes } = args
  const { observation, runtime, sessions, hostKeys } = hosts
  const showFiles = await readCurrentFiles(observation, runtime, sessions)
  const now = new Date(io.clock.now()).toISOString()
  const durations = readRecentDurations(resolve(io.cwd, runsDir))
  const saved = buildSavedPlan(request.playbook, observation, 'live', {
    present: showFiles('anybody'),
    at: now,
    hostKeys,
    paces: durations,
  })
  const report = getPlanReport(io.isScreen ? { ...saved, present: showFiles('operator') } : saved)
  // A script is only warned of an unseen cluster, and gets the steps: each checks its goal again before it acts.
  const { unseen: _refusalOfUnreadableCluster, ...reportThatOnlyWarns } = report
  const mustRunUnattended = !dryRun && (yes === true || !io.interactive)
  return { request, args, hosts, saved, report: mustRunUnattended ? reportThatOnlyWarns : report, io }
}

async function printAndSavePlan({ request, args, hosts, saved, report, io }: PlannedRun): Promise<void> {
  const show = choosePlanStream(args, io)
  if (request.introduce) show(request.introduce(report, hosts.observation))
  if (args.dryRun && args.output === 'json') io.out(await renderPlan(saved, 'json', io.outStyle))
  else if (args.stage && !args.commands && !args.verbose) {
    const markedReport = collapseNotesAndKnownWarnings(report, args.stage.knownCodes)
    const style = args.output === 'json' ? io.errStyle : io.outStyle
    const findings = markedReport.findings.filter(({ finding }) => !means(finding, 'hostsLeftOut'))
    if (args.dryRun) show(renderPlanBeforeRun(markedReport, args, io))
    else show(renderStageHeader({ ...markedReport, findings }, style, args.stage.isUnagreed === true))
  } else {
    const shown = new Set(args.shownBefore?.findings.map(({ finding }) => finding.message))
    const findings = report.findings.filter(({ finding }) => !shown.has(finding.message))
    show(renderPlanBeforeRun({ ...report, findings }, { ...args, brief: request.brief === true }, io))
  }
  io.simulation?.onPlan(report)
  args.onPlan?.(report)
  if (request.out !== undefined) savePlanOrSnapshot(request.out, serializeSavedPlan(saved), io)
}

function reportSkippedHosts({ request, hosts, args, io }: PlannedRun, exitCode: number): number {
  const skippedHosts = request.skipsUnneededHosts ? [] : listSkippedUnreachable(hosts.observation)
  if (exitCode !== exits.ok || skippedHosts.length === 0) return exitCode
  const isApply = request.by === undefined
  const onlyFlag = quote(formatOnlyFlagValueForHosts(skippedHosts, request.playbook.topology))
  const onlyHint = isApply ? `, or for them alone with --only ${onlyFlag}` : ''
  io.err(
    `${skippedHosts.join(', ')} did not answer, and nothing was done there: run the same command again later${onlyHint}\n`,
  )
  // A restore has done its work, unless it has left out a step on another host. A repair sees to that in its next stage.
  const { left = [] } = hosts.observation.plan.without ?? {}
  const isOfSkippedHost = ({ step }: (typeof left)[number]) =>
    skippedHosts.includes(/@([^:]+)/.exec(step)?.[1] ?? '')
  return request.by?.verb === 'restore' && (args.stage || left.every(isOfSkippedHost))
    ? exits.ok
    : exits.failed
}
