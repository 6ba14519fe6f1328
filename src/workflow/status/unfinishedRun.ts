import { existsSync, mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { RUNS_DIR } from '../../adapters/terminal/options.ts'
import { rememberInventoryOfRun } from '../runs/inventoryOfRun.ts'
import {
  adviseOnRun,
  judgeRun,
  type RunAddress,
  type RunEvidence,
  type RunState,
} from '../../diagnosis/run.ts'
import { Unreachable } from '../../hosts/session.ts'
import { isGoalMet, isObject } from '../../plan/check.ts'
import { isUndo } from '../../plan/reversible.ts'
import type { Step } from '../../plan/step.ts'
import { drillFaultsFact } from '../../procedures/faults/facts.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { isWaitOnlyStep } from '../../run/waitFor.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { Advice, StatusReport } from '../../views/status.ts'
import { fetchRun } from '../runs/fetchRun.ts'
import { type DiagnosedCluster, judgeStoppedRun } from '../planning/judgeStoppedRun.ts'
import { isHeldByLiveRun, isIdOfExecCommand, listLeasesInSnapshot } from '../runs/lock.ts'
import { listPossiblyStartedCommands, listUnfinishedSteps, replayJournal } from '../runs/openCommands.ts'
import { hasPlaybookChanged, isRestoreOfSelectedData, isRunOfCopy } from '../runs/outdated.ts'
import type { RunConnection } from '../runs/reconnect.ts'
import { getVerb, isRunOfPlaybook, loadRun, type StoredRun } from '../runs/runFolder.ts'
import { listBrokenHosts } from '../../procedures/catalog/healthyMembers.ts'
import { takeInSuccessors } from '../../diagnosis/machineRemedies.ts'

type StoppedRunContext = DiagnosedCluster & RunConnection

interface RunContext extends StoppedRunContext {
  readonly isHealthy: boolean
  /** True if the cluster does not work until a recovery has run. */
  readonly isLost: boolean
  /** Returns the advice for the cluster as if no run had the hosts locked. */
  readonly adviseWithoutRun: () => Promise<readonly Advice[]>
}

/** A run that still has the hosts locked. It blocks all other changes until it ends. */
interface UnfinishedRun {
  readonly advice: readonly Advice[]
  readonly report: NonNullable<StatusReport['run']>
}

/** If a run has the hosts locked, returns its state and advice on it. The hosts are queried only if that run was interrupted. */
export async function readRunState(context: RunContext, io: Io): Promise<UnfinishedRun | undefined> {
  const leases = listLeasesInSnapshot(context.observation.before).filter(
    ({ state, holder }) =>
      (state === 'held' || state === 'interrupted') && !isIdOfExecCommand(holder?.run ?? ''),
  )
  // If several runs hold locks, report the newest first. An older run cannot lock its hosts again until the newest has ended.
  const [newest] = leases.toSorted((a, b) => (b.holder?.run ?? '').localeCompare(a.holder?.run ?? '', 'en'))
  const lease = leases.find(isHeldByLiveRun) ?? newest
  if (!lease?.holder) return undefined
  const { holder } = lease
  const id = sanitizeOutput(holder.run)
  const runsDir = resolve(io.cwd, RUNS_DIR)
  const fromHost = existsSync(join(runsDir, id)) ? undefined : lease.host
  const address = { id, file: context.playbook.file, fromHost }
  const judge = async (): Promise<Judged> => {
    if (isHeldByLiveRun(lease)) return { state: judgeRun({ running: 'it is in progress' }) }
    if (holder.drill)
      return { state: judgeRun(await readStateOfUnfinishedDrill(join(runsDir, '../drills', id), context)) }
    return fromHost === undefined
      ? judgeRunThatHoldsHosts(loadRun(runsDir, id), context, io)
      : judgeRunFromHost(fromHost, context, io)
  }
  const { state, mayBeClosed, isOldPlanUnwanted } = await judge().catch((error: unknown): Judged => {
    if (!(error instanceof CommandError || error instanceof Unreachable)) throw error
    const unreadable = `${error.message}${error.help === undefined ? '' : `; ${error.help}`}`
    return { state: judgeRun({ unreadable }) }
  })
  const manualWays = isOldPlanUnwanted
    ? ` Run \`${formatCommand({ verb: 'repair', file: address.file })}\` when all its hosts are back.`
    : describeManualWaysToEndRun(state, address)
  const report = {
    id,
    interrupted: state.is !== 'running',
    by: sanitizeOutput(`${holder.who}@${holder.from}`),
    since: sanitizeOutput(holder.since),
    state: state.is,
    advice: sanitizeOutput(`State: ${state.why}.${manualWays}`),
  }
  const mayGoOnWithoutHosts = state.is === 'waiting' && mayBeClosed !== undefined
  const say = mayGoOnWithoutHosts
    ? adviseOnWaitingRun(state.hosts, address, isOldPlanUnwanted)
    : `${RUN_ADVICE[state.is]}: ${state.why}.${state.is === 'resumable' ? '' : manualWays}`
  const command = adviseOnRun(state, address)
  const closing = {
    heading: `close run ${id}. Nothing is undone, and the rest of its plan does not run`,
    repair: { verb: 'closeRun', run: id, fromHost: state.is === 'resumedElsewhere' ? state.host : fromHost },
  } as const
  const isGivenUp = command?.verb === 'abandon'
  const advice: Advice[] = [
    {
      say: sanitizeOutput(say),
      next: command ? [formatCommand(command)] : [],
      ...(command && (isGivenUp || mayBeClosed) && closing),
      ...(isGivenUp && { isRepair: true }),
    },
  ]
  // Put this advice second, so that a script that follows the first advice never abandons the run.
  if (mayGoOnWithoutHosts)
    advice.push({
      say: 'close the unfinished run, and repair the cluster',
      ...closing,
      next: [],
      isRepair: true,
      givesUp: state.hosts,
    })
  return { advice, report }
}

function adviseOnWaitingRun(
  hosts: readonly string[],
  address: RunAddress,
  isOldPlanUnwanted = false,
): string {
  const resume = isOldPlanUnwanted ? undefined : adviseOnRun({ is: 'resumable', why: '' }, address)
  const command = formatCommand(resume ?? { verb: 'repair', file: address.file })
  return `bring ${hosts.join(', ')} back (power, network), then run \`${command}\`.`
}

interface Judged {
  readonly state: RunState
  /** True if `runbook repair` is allowed to end this resumable run. Undefined if the run's journal is unavailable. */
  readonly mayBeClosed?: boolean
  /** True if the run should not be resumed once its unreachable host is back, because `runbook repair` should take over. */
  readonly isOldPlanUnwanted?: boolean
}

/**
 * Interrupted runs of these commands are not resumed. `runbook repair` makes a new plan from the cluster's current state instead.
 */
const REPAIR_VERBS = ['converge', 'recover', 'fetch', 'restore']
const MAINTENANCE_VERBS = ['backup', 'collect']

async function judgeRunThatHoldsHosts(run: StoredRun, context: RunContext, io: Io): Promise<Judged> {
  rememberInventoryOfRun(run.origin)
  const verb = run.plan.steps.some(isUndo) ? 'rollback' : getVerb(run.origin)
  const isOrdered = isRestoreOfSelectedData(run) || isRunOfCopy(run)
  const isOldPlanUnwanted =
    (REPAIR_VERBS.includes(verb) && !isOrdered) || (MAINTENANCE_VERBS.includes(verb) && !context.isHealthy)
  const { state, evidence } = await judgeStoppedRun(run, { cluster: context, isOldPlanUnwanted }, io)
  const mayBeClosed = [...REPAIR_VERBS, ...MAINTENANCE_VERBS, 'apply'].includes(verb)
  if (!['resumable', 'outdated', 'waiting'].includes(state.is)) return { state, mayBeClosed }
  const giveUp = (why: string): Judged => ({ state: judgeRun({ ...evidence, givenUp: why }), mayBeClosed })
  if (state.is === 'waiting' && (await isRecoveryDue(context)))
    return giveUp(`${state.why}, and its locks keep the recovery from starting`)
  const mayRunUnseen = listPossiblyStartedCommands(run).some(({ step }) =>
    context.diagnosis.silent.includes(step.host),
  )
  if (state.is === 'waiting' && mayRunUnseen) return { state, mayBeClosed, isOldPlanUnwanted }
  if (isOldPlanUnwanted) return giveUp('a repair makes a new plan for the current state of the cluster')
  if (verb !== 'apply' || !wouldCarryEditIntoDamage(run, state, context)) return { state, mayBeClosed }
  if (await canRepairWithoutEdit(state, context))
    return giveUp('the cluster is repaired first, and the edit waits for the next apply')
  if (state.is === 'waiting' || !context.diagnosis.edit) return { state, mayBeClosed }
  const why = `${state.why}. This applies the playbook edit, which the repair needs`
  return { state: { ...state, why }, mayBeClosed }
}

async function isRecoveryDue({ isLost, adviseWithoutRun }: RunContext): Promise<boolean> {
  return isLost && (await adviseWithoutRun()).some(({ repair }) => repair?.verb === 'recover')
}

/**
 * True if the cluster should be repaired before this `runbook apply` is resumed.
 * Resuming would roll out changes, such as a playbook edit, onto a cluster that has unrelated damage.
 */
function wouldCarryEditIntoDamage(run: StoredRun, state: RunState, context: RunContext): boolean {
  const { diagnosis, playbook, observation, isHealthy } = context
  // Resuming is as good as repairing, except after a playbook edit or the replacement of a dead machine.
  // `runbook apply` would set up the new host without knowing which machine it replaces.
  const differsFromRepair = diagnosis.edit ?? (diagnosis.mayStepsBeEdited || takeInSuccessors.when(diagnosis))
  if (isHealthy || !differsFromRepair) return false
  const { steps } = replayJournal(run)
  const touchedHosts = run.plan.steps.filter(({ id }) => steps.get(id)?.touched).map(({ host }) => host)
  const isOwnDamage = listBrokenHosts(playbook.topology, observation.facts).every(host =>
    touchedHosts.includes(host),
  )
  return state.is !== 'resumable' || diagnosis.isStorageAway || !isOwnDamage
}

async function canRepairWithoutEdit(state: RunState, context: RunContext): Promise<boolean> {
  if (context.diagnosis.isStorageAway) return true
  // A half-finished change of UCP's certificates must be completed before any repair, because DTR trusts only one CA.
  if (context.playbook.baseline?.unavoidableEditKeys?.includes('ucp.certificates')) return false
  const stages = (await context.adviseWithoutRun()).filter(({ isRepair }) => isRepair)
  return stages.some(({ givesUp }) => state.is !== 'waiting' || !givesUp)
}

/**
 * Advises resuming the last `runbook apply` if the user stopped it early.
 * Such a run holds no host locks, so it can be found only in the local runs folder.
 */
export async function adviseOnStoppedRun(context: StoppedRunContext, io: Io): Promise<Advice | undefined> {
  try {
    const run = loadRun(resolve(io.cwd, RUNS_DIR), undefined)
    const { by, inputs } = run.origin
    const isApply =
      isRunOfPlaybook(run.origin, context.playbook.path) && by === undefined && inputs !== undefined
    if (!isApply || replayJournal(run).outcome !== 'stopped') return undefined
    const hasWork = (step: Step): boolean =>
      !isWaitOnlyStep(step) && !isGoalMet(step, context.observation.facts)
    if (!listUnfinishedSteps(run).some(hasWork)) return undefined
    if (await hasPlaybookChanged(run, { ...io, err: () => undefined })) return undefined
    const { state } = await judgeStoppedRun(run, { cluster: context }, io)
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
  finished: 'resume the run to unlock its hosts',
  resumedElsewhere: 'resume the run from its newer copy',
  outdated: 'finish the run with a new plan',
  replaced: 'abandon the run',
  toAbandon: 'abandon the run',
  waiting: 'bring the hosts back',
  drill: 'finish the run',
  withoutCopy: "find the run's journal",
  unknown: 'fix the error that keeps the run from being read',
}

/** Describes the manual ways to end a run, besides or instead of the advised command. */
function describeManualWaysToEndRun(state: RunState, address: RunAddress): string {
  const giveUp = adviseOnRun({ is: 'toAbandon', why: '' }, address)
  const abandon = giveUp && `\`${formatCommand(giveUp)}\``
  const lockBreak = formatCommand({ verb: 'lock break', file: address.file, flags: { reason: 'WHY' } })
  if (state.is === 'withoutCopy' || (state.is === 'drill' && !state.hasJournal))
    return ` The run's journal is not on this machine. If no other machine has it, check with ps that no host still runs its commands, then \`${lockBreak}\`.`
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

/** Judges a run that was started on another machine, from a temporary copy of its journal. */
async function judgeRunFromHost(host: string, context: RunContext, io: Io): Promise<Judged> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'runbook-run-'))
  const fetched = await fetchRun(host, context.playbook, context.sessions, folder.path).catch(
    (error: unknown) => {
      if (error instanceof CommandError && ['usage', 'invalid', 'refused'].includes(error.exit)) return error
      throw error
    },
  )
  if (!(fetched instanceof CommandError))
    return await judgeRunThatHoldsHosts(loadRun(folder.path, fetched.id), context, io)
  const silentHosts = [...context.observation.unreachable.keys()]
  // An unreachable host may have the run's missing journal. Wait for that host, unless the cluster is down and needs a recovery.
  const mustGoOn = silentHosts.length > 0 && (await isRecoveryDue(context))
  return { state: judgeRun({ withoutCopy: fetched.message, silentHosts: mustGoOn ? [] : silentHosts }) }
}
