import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { RUNS_DIR } from '../../adapters/terminal/options.ts'
import { isAutomaticRepair } from '../../compile/repair.ts'
import { lockableHosts } from '../../compile/usedHosts.ts'
import type { Diagnosis } from '../../diagnosis/diagnosis.ts'
import { explainWhyRunShouldNotResume } from '../../diagnosis/restOfRun.ts'
import {
  adviseOnRun,
  judgeRun,
  type RunAddress,
  type RunEvidence,
  type RunState,
} from '../../diagnosis/run.ts'
import { Unreachable } from '../../hosts/session.ts'
import type { AdvisedCommand } from '../../plan/advisedCommand.ts'
import { isGoalMet, isObject } from '../../plan/check.ts'
import { isUndo } from '../../plan/reversible.ts'
import type { Step } from '../../plan/step.ts'
import { drillFaultsFact } from '../../procedures/faults/facts.ts'
import { deriveLeaseStateFromStatus, type HostLease } from '../../run/leaseState.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { isWaitOnlyStep } from '../../run/waitFor.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { Advice, StatusReport } from '../../views/status.ts'
import { planRunAgain } from '../apply/planAgain.ts'
import { fetchRun } from '../runs/fetchRun.ts'
import { hasHolderExited, isIdOfExecCommand } from '../runs/lock.ts'
import { explainLostData, type ObservedPlaybook } from '../runs/lostData.ts'
import {
  getUnfinishedWork,
  listPossiblyStartedCommands,
  listUnfinishedSteps,
  replayJournal,
} from '../runs/openCommands.ts'
import { findRepeatedEnding, explainRepeatedFailure, hasPlaybookChanged } from '../runs/outdated.ts'
import { canAbandonRunForRepair } from '../runs/dispensable.ts'
import { connectToContinueRun, type RunConnection } from '../runs/reconnect.ts'
import { isAbandoned } from '../runs/abandoned.ts'
import { loadRun, type StoredRun } from '../runs/runFolder.ts'
import {
  explainEditedSteps,
  explainNewDisk,
  readFolderEvidence,
  readHostEvidence,
  explainChangedFile,
} from '../runs/runEvidence.ts'
import { listBrokenHosts } from '../../procedures/catalog/healthyMembers.ts'
import { takeInSuccessors } from '../../diagnosis/machineRemedies.ts'

interface StoppedRunContext extends ObservedPlaybook, RunConnection {
  readonly diagnosis: Diagnosis
}

interface RunContext extends StoppedRunContext {
  /** Tells whether the cluster does not work until a recovery has run. A run that waits for a host is then given up. */
  readonly isRecoveryDue: (evidence: RunEvidence) => Promise<boolean>
  readonly isHealthy: boolean
  /** Returns the advice that would be given if no run held the hosts. */
  readonly adviseWithoutRun: () => Promise<readonly Advice[]>
}

/** The run that locks the hosts. No other command that changes them is accepted, even if the advice names none. */
interface UnfinishedRun {
  readonly advice: readonly Advice[]
  readonly report: NonNullable<StatusReport['run']>
}

function listLeases({ observation }: ObservedPlaybook): readonly HostLease[] {
  const statusByHost = observation.before?.leases ?? []
  return [...statusByHost].map(([host, status]) => deriveLeaseStateFromStatus(host, status))
}

/** Judges the run that locks the hosts, if there is one. Asks the hosts nothing unless that run was interrupted. */
export async function readRunState(context: RunContext, io: Io): Promise<UnfinishedRun | undefined> {
  const leases = listLeases(context).filter(
    ({ state, holder }) =>
      (state === 'held' || state === 'interrupted') && !isIdOfExecCommand(holder?.run ?? ''),
  )
  const isAlive = ({ state, holder }: HostLease): boolean =>
    state === 'held' && holder !== undefined && !hasHolderExited(holder)
  // The newest run comes first, because an older one cannot lock its hosts before that one has ended.
  const [newest] = leases.toSorted((a, b) => (b.holder?.run ?? '').localeCompare(a.holder?.run ?? '', 'en'))
  const lease = leases.find(isAlive) ?? newest
  if (!lease?.holder) return undefined
  const { holder } = lease
  const id = sanitizeOutput(holder.run)
  const runsDir = resolve(io.cwd, RUNS_DIR)
  const fromHost = existsSync(join(runsDir, id)) ? undefined : lease.host
  const address = { id, file: context.playbook.file, fromHost }
  const readEvidence = async (): Promise<RunEvidence> => {
    if (isAlive(lease)) return { running: 'it is in progress' }
    if (holder.drill) return readStateOfUnfinishedDrill(join(runsDir, '../drills', id), context)
    return fromHost === undefined
      ? readRunEvidence(loadRun(runsDir, id), context, io)
      : fetchAndInspectRunFromHost(fromHost, context, io)
  }
  const evidence = await readEvidence().catch((error: unknown): RunEvidence => {
    if (!(error instanceof CommandError || error instanceof Unreachable)) throw error
    return { unreadable: `${error.message}${error.help === undefined ? '' : `; ${error.help}`}` }
  })
  const isRecoveryDue = judgeRun(evidence).is === 'waiting' && (await context.isRecoveryDue(evidence))
  const judged = judgeRun({ ...evidence, isRecoveryDue })
  const state = await abandonRunIfRepairMustPrecedeEdit(judged, evidence, context)
  const report = {
    id,
    interrupted: state.is !== 'running',
    by: sanitizeOutput(`${holder.who}@${holder.from}`),
    since: sanitizeOutput(holder.since),
    state: state.is,
    advice: sanitizeOutput(`State: ${state.why}.${describeManualWaysToEndRun(state, address)}`),
  }
  const say = `${RUN_ADVICE[state.is]}: ${state.why}.${state.is === 'resumable' ? '' : describeManualWaysToEndRun(state, address)}`
  const windUp = (command: AdvisedCommand | undefined): Omit<Advice, 'say'> => {
    if (!command) return { next: [] }
    const repair = { verb: 'windUp', command, by: evidence.by ?? 'apply' } as const
    return { next: [formatCommand(command)], repair, ...(isAutomaticRepair(repair) && { isRepair: true }) }
  }
  const advice: Advice[] = [{ say: sanitizeOutput(say), ...windUp(adviseOnRun(state, address)) }]
  // The first sentence names `abandon` already, and a script that takes the first command must give up no run.
  if (state.is === 'waiting' && evidence.withoutCopy === undefined)
    advice.push({
      say: 'continue without the run',
      ...windUp(adviseOnRun({ is: 'toAbandon', why: '' }, address)),
      next: [],
      givesUp: state.hosts,
    })
  return { advice, report }
}

/**
 * Gives up an `apply` whose rest would carry out an edit on a damaged cluster, if a repair can do without that edit.
 * Gives up a repair whose new plan cannot do without an edit, since `status` would not advise to begin that plan either.
 */
async function abandonRunIfRepairMustPrecedeEdit(
  state: RunState,
  { by, touchedHosts = [], busyHosts }: RunEvidence,
  { diagnosis, playbook, observation, isHealthy, adviseWithoutRun }: RunContext,
): Promise<RunState> {
  const { edit, mayStepsBeEdited, silent, isStorageAway } = diagnosis
  if (by === 'converge' && state.is === 'outdated' && diagnosis.isEditEntangled)
    return { is: 'toAbandon', why: 'a new plan of this repair would carry out only a part of an edit' }
  const wouldGoOn = ['resumable', 'outdated', 'waiting'].includes(state.is)
  // An `apply` knows nothing of a dead machine whose successor it would set up.
  const differsFromRepair = edit !== undefined || mayStepsBeEdited || takeInSuccessors.when(diagnosis)
  if (by !== undefined || !wouldGoOn || isHealthy || !differsFromRepair) return state
  const mayRunUnseen = busyHosts?.some(host => silent.includes(host)) ?? true
  if (state.is === 'waiting' && mayRunUnseen) return state
  const brokenHosts = listBrokenHosts(playbook.topology, observation.facts)
  const isOwnDamage = !isStorageAway && brokenHosts.every(host => touchedHosts.includes(host))
  if (state.is === 'resumable' && isOwnDamage) return state
  const stages = (await adviseWithoutRun()).filter(({ isRepair }) => isRepair)
  // DTR trusts one CA, so no repair works between managers of which only some have the new one.
  const isCaHalfReplaced = playbook.baseline?.unavoidableEditKeys?.includes('ucp.certificates') === true
  const canRepair = !isCaHalfReplaced && stages.some(({ givesUp }) => state.is !== 'waiting' || !givesUp)
  if (canRepair || isStorageAway)
    return { is: 'toAbandon', why: 'the cluster is repaired first, and the edit waits for the next apply' }
  if (state.is === 'waiting' || !edit) return state
  return { ...state, why: `${state.why}. This carries out the edit, since no repair is possible without it` }
}

/** Advises to resume the playbook's last `apply` if it was stopped on request with work left. Such a run has released its hosts, so only its folder shows it. */
export async function adviseOnStoppedRun(context: StoppedRunContext, io: Io): Promise<Advice | undefined> {
  try {
    const run = loadRun(resolve(io.cwd, RUNS_DIR), undefined)
    const { playbook, by, inputs } = run.origin
    const isApply = playbook === context.playbook.path && by === undefined && inputs !== undefined
    if (!isApply || replayJournal(run).outcome !== 'stopped') return undefined
    const hasWork = (step: Step): boolean =>
      !isWaitOnlyStep(step) && !isGoalMet(step, context.observation.facts)
    if (!listUnfinishedSteps(run).some(hasWork)) return undefined
    if (await hasPlaybookChanged(run, { ...io, err: () => undefined })) return undefined
    const state = judgeRun(await readRunEvidence(run, context, io))
    if (state.is !== 'resumable') return undefined
    const next = adviseOnRun(state, { id: run.at.id, file: context.playbook.file })
    return next && { say: `resume run ${run.at.id}, which was stopped`, next: [formatCommand(next)] }
  } catch (error) {
    if (error instanceof CommandError || error instanceof Unreachable) return undefined
    throw error
  }
}

const RUN_ADVICE: { readonly [state in RunState['is']]: string } = {
  running: 'wait for the run',
  resumable: 'resume the run',
  finished: 'let the run release its hosts',
  resumedElsewhere: 'resume the run from its newer copy',
  outdated: 'finish the run with a new plan',
  replaced: 'abandon the run',
  toAbandon: 'abandon the run',
  waiting: 'bring the hosts back',
  drill: 'finish the run',
  withoutCopy: "find the run's journal",
  unknown: 'make the run readable',
}

/** Says what a person can do besides the next command, or in its place. */
function describeManualWaysToEndRun(state: RunState, address: RunAddress): string {
  const giveUp = adviseOnRun({ is: 'toAbandon', why: '' }, address)
  const abandon = giveUp && `\`${formatCommand(giveUp)}\``
  const lockBreak = formatCommand({ verb: 'lock break', file: address.file, flags: { reason: 'WHY' } })
  if (state.is === 'withoutCopy' || (state.is === 'drill' && !state.hasJournal))
    return ` Its journal is not here. If it is nowhere else, check with ps that no host still runs its commands, then \`${lockBreak}\`.`
  if (state.is === 'waiting')
    return ` Resume it when all its hosts are back. If one is gone for good, abandon the run with ${abandon}.`
  return state.is === 'resumable' ? ` Resume it, or abandon it with ${abandon}.` : ''
}

async function mayDrillFaultsBeActive({ observation, runtime, sessions }: RunContext): Promise<boolean> {
  const hosts = [...(observation.before?.leases.keys() ?? [])]
  const queries = hosts.map(host => ({ fact: drillFaultsFact.name, host }))
  const definitions = new Map([[drillFaultsFact.name, drillFaultsFact]])
  const { facts: answers } = await readFactsFromHosts(queries, { ...runtime, facts: definitions }, sessions)
  const faultsPerHost = [...answers.values()].filter(answer => isObject(answer))
  const faults = faultsPerHost.flatMap(faultsById => Object.values(faultsById))
  const isAnyActive = faults.some(fault => isObject(fault) && fault['state'] !== 'undone')
  const isAnyHostSilent = answers.size < hosts.length
  return isAnyActive || isAnyHostSilent
}

async function readStateOfUnfinishedDrill(folder: string, context: RunContext): Promise<RunEvidence> {
  const hasJournal = existsSync(folder)
  const hasFaultsThatNoResumeUndoes = !hasJournal && (await mayDrillFaultsBeActive(context))
  return { drill: { hasJournal, hasActiveFaults: hasFaultsThatNoResumeUndoes } }
}

/** Reads the signs of a run that began elsewhere, from a copy that is kept only for that long. */
async function fetchAndInspectRunFromHost(host: string, context: RunContext, io: Io): Promise<RunEvidence> {
  const tempDir = mkdtempSync(join(tmpdir(), 'runbook-run-'))
  try {
    const returnIfRefusal = (error: unknown): CommandError => {
      if (error instanceof CommandError && ['usage', 'invalid', 'refused'].includes(error.exit)) return error
      throw error
    }
    const runOrError = await fetchRun(host, context.playbook, context.sessions, tempDir).catch(
      returnIfRefusal,
    )
    if (runOrError instanceof CommandError)
      return { withoutCopy: runOrError.message, silentHosts: [...context.observation.unreachable.keys()] }
    return await readRunEvidence(loadRun(tempDir, runOrError.id), context, io)
  } finally {
    rmSync(tempDir, { recursive: true, force: true })
  }
}

/** Reads the signs that `resume` reads, and those for which it does not refuse: the run was given up, or would not get further. */
async function readRunEvidence(run: StoredRun, context: StoppedRunContext, io: Io): Promise<RunEvidence> {
  const quiet = { ...io, err: () => undefined }
  const isEdited = await hasPlaybookChanged(run, quiet)
  const wasResumed = run.past.events.filter(({ kind }) => kind === 'run-started').length > 1
  const silentHosts = [...context.observation.unreachable.keys()]
  const connection = await connectToContinueRun(run.origin, run.plan, quiet, { silentHosts })
  const knownFacts = run.origin.fetched && { knownFacts: context.observation.facts }
  const hostEvidence = await readHostEvidence(run, { ...connection, ...knownFacts }).finally(() =>
    connection.sessions.closeAll(),
  )
  const gone = hostEvidence.silentHosts?.find(
    host => !lockableHosts(context.playbook.topology).includes(host),
  )
  const journal = replayJournal(run)
  // A file can change without changing the playbook's meaning, which a step has then found.
  const wasInterrupted = [...journal.steps.values()].some(({ failure }) => failure?.why === 'interrupted')
  const evidence: RunEvidence = {
    by: run.plan.steps.some(isUndo) ? 'rollback' : run.origin.by?.verb,
    blocked: explainNewDisk(run, listLeases(context)),
    ...hostEvidence,
    ...readFolderEvidence(run),
    givenUp: isAbandoned(run.at)
      ? 'it still locks a host that did not answer when the others were freed'
      : gone && `the run needs ${gone}, which does not answer and has left the playbook`,
    isDispensable: canAbandonRunForRepair(run, silentHosts),
    touchedHosts: run.plan.steps.filter(({ id }) => journal.steps.get(id)?.touched).map(({ host }) => host),
    busyHosts: listPossiblyStartedCommands(run).map(({ step }) => step.host),
    futile:
      findRepeatedEnding(run, journal, wasResumed)?.why ??
      (wasResumed ? explainRepeatedFailure(journal) : undefined) ??
      (isEdited || wasInterrupted ? explainChangedFile(run, connection.runtime) : undefined),
    edited: isEdited ? await explainEditedSteps(run, quiet) : undefined,
    lostData: await explainLostData(run, quiet, context),
  }
  return addVerdictOfNewPlan(evidence, run, context, io)
}

/** Plans the run's command again, and adds whether that plan is accepted and agrees with the rest of the run. */
async function addVerdictOfNewPlan(
  evidence: RunEvidence,
  run: StoredRun,
  context: StoppedRunContext,
  io: Io,
): Promise<RunEvidence> {
  const state = judgeRun(evidence)
  const isOutdated = state.is === 'outdated'
  const abandonIfOutdated = (consequence: string): RunEvidence =>
    isOutdated ? { ...evidence, givenUp: `${state.why}${consequence}` } : evidence
  // A new plan for a rollback would repeat the run that it undoes.
  if (run.plan.steps.some(isUndo)) return abandonIfOutdated(', so the rollback cannot be finished')
  // Nobody who only follows advice should begin to remove a cluster.
  if (run.origin.by?.verb === 'reset')
    return abandonIfOutdated('; type the reset again if it is still wanted')
  // A migration's flags name another playbook, a login and a program.
  if (run.origin.fetched && run.origin.by?.verb === 'migrate') return evidence
  // With other `--set` values than the run's, a new plan would differ for no fault of the run.
  const hasSameValues = isDeepStrictEqual(run.origin.set ?? [], context.playbook.set)
  const wouldStartOver = run.origin.by?.verb === 'migrate' || evidence.namedRestore?.isDataBack === true
  const canCompare = hasSameValues && !wouldStartOver
  if (!isOutdated && !(state.is === 'resumable' && canCompare)) return evidence
  const replanned = await planRunAgain(run, io)
  const rest = getUnfinishedWork(run, replayJournal(run))
  return {
    ...evidence,
    blocked: evidence.blocked ?? explainWhyRunShouldNotResume(rest, replanned.newPlan, context.diagnosis),
    isNewPlanAccepted: replanned.isAccepted,
  }
}
