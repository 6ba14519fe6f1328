import { resolve } from 'node:path'
import { countPendingSteps } from '../../adapters/terminal/consent.ts'
import { exits } from '../../adapters/terminal/exit.ts'
import { withoutSecretFacts } from '../../compile/compile.ts'
import { listRisks } from '../../findings/finding.ts'
import { listApprovalBranches } from '../approvals/approvals.ts'
import { concludeFailedRun, concludeRun, suggestCommandInSummary } from '../runs/conclude.ts'
import { releaseRun } from '../runs/lock.ts'
import {
  createFailedRunAdviser,
  createNextCommandSuggesterForFailedRun,
  listPinnedBranches,
} from '../runs/outdated.ts'
import { rollBackIfRequested } from '../runs/rollback.ts'
import {
  createRunFolder,
  formatRunArgument,
  loadReplacedRun,
  type RunOrigin,
  type StartedRun,
} from '../runs/runFolder.ts'
import { listNumberedSteps } from '../../views/escapedPlan.ts'
import { lockAndRun, type NewJob } from '../runs/lockAndRun.ts'
import { listHostsToLock } from '../runs/runLocked.ts'
import { planRecording } from '../runs/updateRecord.ts'
import { recordFormerStorage, spreadFormerStorageNote } from '../observe/formerStorageNote.ts'
import { isImageLossRecordedOnSomeHost, recordImageLossUnlessOutdated } from '../observe/knownLoss.ts'
import { createRemedyConsultant } from '../status/consult.ts'
import { readVerdictAfterRun } from '../status/verdictAfterRun.ts'
import { warnOfNewAnonymousVolumes } from './afterDeployment.ts'

import type { PlannedRun } from './planRequest.ts'
import { requireGuardsStillAgree } from './planGuards.ts'

/** Runs an approved plan, and rolls back after a failure if requested. Returns the exit code. */
export async function runPlan(planned: PlannedRun): Promise<number> {
  const { request, hosts, report, args, io } = planned
  const { playbook } = request
  const { products } = request.command
  await releaseHostsLeftBehind(planned)
  const run = createRun(planned)
  const code = await lockAndRun(playbook, report, { ...args, products }, buildJob(planned, run))
  if (code === exits.failed) await concludeFailedRun(run, args, io)
  if (code !== exits.ok) return rollBackRunIfRequested(code, planned, run.at.id)
  await warnOfNewAnonymousVolumes(playbook, run.plan, hosts, io)
  await concludeRun(run, args, io, playbook)
  return code
}

function createRun({ request, hosts, report, saved, args, io }: PlannedRun): StartedRun {
  const { plan } = report
  const { playbook } = request
  const { products, by: command } = request.command
  const { observation, runtime, hostKeys } = hosts
  const facts = command === undefined ? withoutSecretFacts(products, observation.facts) : undefined
  const { mergedCommit: commit } = args
  const approvalBranches = listApprovalBranches(args, io)
  const risks = command || playbook.topology.toleratesRisks ? [] : listRisks(observation.findings)
  const origin: RunOrigin = {
    format: 'runbook.run/1',
    playbook: playbook.path,
    named: playbook.file,
    numbered: listNumberedSteps(report),
    ...(playbook.topology.inventory !== undefined && { inventory: playbook.topology.inventory }),
    ssh: { ...playbook.topology.ssh, pins: hostKeys },
    ...(playbook.topology.prune && { prune: playbook.topology.prune }),
    ...(playbook.topology.mayFail !== undefined && { mayFail: playbook.topology.mayFail }),
    ...(playbook.set.length > 0 && { set: playbook.set }),
    ...(command && { by: command }),
    ...(risks.length > 0 && { risks }),
    ...(approvalBranches.length > 0 && { approvalBranches }),
    ...(args.continues && { winds: args.continues }),
    ...(commit && facts && { reviewed: { commit, facts: [...facts], present: saved.present } }),
  }
  // Store the playbook's digest and git commits, so that `runbook resume` can detect later edits. Skip this for a migration,
  // because it has two playbooks.
  const inputs =
    command?.verb === 'migrate'
      ? undefined
      : { playbook: playbook.digest, branches: listPinnedBranches(observation.refs, observation.facts) }
  const runsDir = resolve(io.cwd, args.runsDir)
  return { at: createRunFolder(runsDir, plan, origin, runtime.clock.now(), inputs, facts), plan, origin }
}

/**
 * Unlocks the hosts that an interrupted run has locked and that the new plan does not use.
 * Call this before the new run starts. If that run were killed first, `runbook status` would not notice the leftover locks.
 */
async function releaseHostsLeftBehind({ report: { plan }, args, io }: PlannedRun): Promise<void> {
  const replaced = loadReplacedRun(resolve(io.cwd, args.runsDir), args.continues)
  if (!replaced) return
  const takenOver = listHostsToLock(plan)
  const leftBehind = listHostsToLock(replaced.plan).filter(host => !takenOver.includes(host))
  if (leftBehind.length > 0) await releaseRun(replaced, 'replaced', io, leftBehind)
}

function buildJob(planned: PlannedRun, run: StartedRun): NewJob {
  const { request, hosts, report, args, io } = planned
  const { observation, runtime, sessions } = hosts
  const { facts, refs, before } = observation
  const { at, plan, origin } = run
  const mayLeaveClusterDamaged = origin.by === undefined || origin.by.verb === 'recover'
  return {
    plan,
    at,
    observed: { facts, refs, ...(before && { before }) },
    runtime,
    sessions,
    output: args.output,
    verbose: args.verbose === true,
    nesting: args.nesting,
    report,
    parallel: args.parallel,
    ...(args.oneByOne && { oneByOne: true }),
    next: {
      done: suggestCommandInSummary(run, io.cwd),
      resume: `runbook resume ${formatRunArgument(at, io.cwd)}`,
      failed: createNextCommandSuggesterForFailedRun(run, io.cwd),
      remedy: createFailedRunAdviser(run, mayLeaveClusterDamaged ? createRemedyConsultant(io) : undefined),
    },
    // Report the cluster's health in the run's summary, unless a rollback may follow and report it later.
    ...(!request.rollsBackIfInterrupted && { readVerdict: () => readVerdictAfterRun(run, io) }),
    recording: {
      ...planRecording(request.playbook, request.command.purpose, observation, at.id, io),
      ...(request.formerMachines && { formerMachines: request.formerMachines }),
    },
    hasUnansweredQueries: Boolean(observation.unanswered?.length),
    guardAgain: read => requireGuardsStillAgree(planned, read),
    beforeSteps: () => recordKnownImageLossOnHosts(planned),
    io,
  }
}

async function recordKnownImageLossOnHosts({ request, hosts, report, io }: PlannedRun): Promise<void> {
  const { topology } = request.playbook
  const { knownLoss: registryImageLoss } = hosts.observation
  if (!registryImageLoss) return
  // Avoid writing to the hosts without a lock, which a run without changes does not take.
  // It is enough that one host knows about the lost images. The next run tells the other hosts.
  const changesNothing = countPendingSteps(report) === 0
  if (changesNothing && isImageLossRecordedOnSomeHost(topology, registryImageLoss)) return
  await recordImageLossUnlessOutdated(topology, registryImageLoss, hosts, io)
  if (changesNothing) return
  if (!registryImageLoss.loss) await spreadFormerStorageNote(topology, registryImageLoss.facts, hosts, io)
  // If the backup came from a different image storage, save the old storage's name on the hosts. Do so before the steps run,
  // because an interrupted restore may be finished by other plans of `runbook repair`.
  await recordFormerStorage(topology, request.command.registryOfBackup, hosts, io)
}

/** Returns the command's final exit code. An interrupted run still exits as interrupted, even if it was rolled back. */
async function rollBackRunIfRequested(code: number, planned: PlannedRun, runId: string): Promise<number> {
  const { request, args, io } = planned
  const rollbackArgs = { ...args, runsDir: resolve(io.cwd, args.runsDir), readVerdictAfterRun }
  const isInterrupted = code === exits.interrupted || code === exits.terminated
  const treatsInterruptAsFailure = isInterrupted && request.rollsBackIfInterrupted
  const effectiveCode = treatsInterruptAsFailure ? exits.failed : code
  const codeAfterRollback = await rollBackIfRequested(effectiveCode, args.onFailure, runId, rollbackArgs, io)
  return treatsInterruptAsFailure ? code : codeAfterRollback
}
