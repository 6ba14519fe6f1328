import { resolve as resolvePath } from 'node:path'
import { exits, CommandError, withPlaybookPath } from '../../adapters/terminal/exit.ts'
import { formatCommand, formatFlagName } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { OnFailure } from '../../adapters/terminal/options.ts'
import { rememberFlagsOfRun, withRunOfInventory } from '../../workflow/runs/inventoryOfRun.ts'
import { judgeRun, type RunState } from '../../diagnosis/run.ts'
import { isUndo } from '../../plan/reversible.ts'
import type { Step } from '../../plan/step.ts'
import { loadToolsToRun } from '../../steps/language/interpreters.ts'
import type { RunArgs } from '../../workflow/apply/planRequest.ts'
import { markAbandoned } from '../../workflow/runs/abandoned.ts'
import { type AnswerFlags, answerOpenQuestions, findRunToAnswer } from '../../workflow/runs/answerFlag.ts'
import {
  concludeFailedRun,
  concludeRun,
  releaseRestoredSet,
  suggestCommandInSummary,
} from '../../workflow/runs/conclude.ts'
import type { DisplayFlags } from '../../workflow/runs/display.ts'
import { loadOrFetchRun } from '../../workflow/runs/fetchRun.ts'
import { confirmFetchedWork } from '../../workflow/runs/fetchedWork.ts'
import { disconnectAfter } from '../../workflow/observe/hostSessions.ts'
import { judgeStoppedRun, type RunQuestion } from '../../workflow/planning/judgeStoppedRun.ts'
import { releaseRun } from '../../workflow/runs/lock.ts'
import { recordRegistryWipeBeforeResume } from '../../workflow/runs/lostData.ts'
import {
  listUnfinishedSteps,
  mayHaveStepsStillRunning,
  replayJournal,
} from '../../workflow/runs/openCommands.ts'
import {
  findMovedBranches,
  hasPlaybookChanged,
  createFailedRunAdviser,
  createNextCommandSuggesterForFailedRun,
  describeEdit,
  adviseApply,
  getRunAddress,
} from '../../workflow/runs/outdated.ts'
import { connectToContinueRun } from '../../workflow/runs/reconnect.ts'
import { rollBackIfRequested } from '../../workflow/runs/rollback.ts'
import {
  findReplacingRun,
  requireWritableJournal,
  type StoredRun,
  loadRun,
  formatRunArgument,
} from '../../workflow/runs/runFolder.ts'
import { type LockedRun, runLocked, listHostsToLock } from '../../workflow/runs/runLocked.ts'
import { createRunRefusal } from '../../workflow/runs/runRefusal.ts'
import { readFolderEvidence } from '../../workflow/runs/runEvidence.ts'
import { parseWaiver, requireWaivable } from '../../workflow/runs/waivers.ts'
import { readVerdictAfterRun } from '../../workflow/status/verdictAfterRun.ts'
import { createRemedyConsultant } from '../../workflow/status/consult.ts'
import { finishRunWithNewPlan } from './replan.ts'
import { planRunAgain } from '../../workflow/planning/planAgain.ts'
import { prepareContinuation, requireEditableRun } from '../../workflow/runs/continuation.ts'
import { settleOpenSteps } from '../../workflow/runs/settleSteps.ts'
import type { Assumptions } from '../../workflow/runs/inDoubt.ts'
import {
  listRequestsToDecide,
  requireRequestsDecided,
  requireRequestsOfCleanupDecided,
} from '../../workflow/runs/requestQuestions.ts'
import { isIrreversibleInGroup } from '../../run/keptSteps.ts'
import { sendsOnce } from '../../run/sentRequests.ts'
import { reportRisksOfRun } from '../../workflow/apply/reportRisks.ts'

export interface ResumeArgs extends DisplayFlags, AnswerFlags, Omit<RunArgs, 'dryRun'> {
  /** Id of the run to resume. With `--from-host`, a playbook path instead. */
  readonly run?: string
  /** Outcome to assume for an interrupted step: 'STEP=done' or 'STEP=not-done'. */
  readonly assume?: string
  readonly waive?: string
  readonly reason?: string
  readonly fromHost?: string
  /** Finishes the run with a new plan based on the hosts' current state. */
  readonly replan?: boolean
  /** Finishes the run using the edited playbook. User-defined steps that have already finished are not repeated. */
  readonly edited?: boolean
  readonly dryRun?: boolean
  readonly out?: string
  readonly plan?: string
  /** Used with `--edited`: the name of an already finished step from which to run the playbook again. */
  readonly startAt?: string
}

/** Resumes a run from its journal. Finished steps are skipped, and interrupted steps are checked first. */
export async function resume(typed: ResumeArgs, io: Io): Promise<number> {
  const args = typed.fromHost === undefined ? withRunOfInventory(typed, io.cwd) : typed
  requireCompatibleFlags(args)
  const waiver = parseWaiver(args)
  const selected = await selectRunToResume(args, resolvePath(io.cwd, args.runsDir), io)
  const code = await resumeRun({ ...selected, waiver }, args, io)
  return args.dryRun ? code : reportRisksOfRun(code, 'the run', selected.storedRun, io)
}

async function resumeRun(
  { storedRun, assumed = new Map(), waiver }: RunToResume & Pick<LockedRun, 'waiver'>,
  args: ResumeArgs,
  io: Io,
): Promise<number> {
  const runsDir = resolvePath(io.cwd, args.runsDir)
  const { at, plan, origin, past } = storedRun
  rememberFlagsOfRun(origin)
  // A failed garbage collection would leave the registry read-only, so always roll it back.
  const onFailure = origin.by?.verb === 'collect' && !plan.steps.some(isUndo) ? 'rollback' : args.onFailure
  if (origin.fetched) {
    const stepsAhead = listStepsThatResumeMayRun(storedRun, onFailure)
    await confirmFetchedWork(storedRun, stepsAhead, args.yes === true, io)
  }
  if (args.edited === true) return continueWithEditedPlaybook(args, storedRun, io)
  if (args.replan === true) return finishRunWithNewPlan(args, storedRun, io)
  const folderEvidence = readFolderEvidence(storedRun)
  if (folderEvidence.unstarted !== undefined) {
    io.err(`${folderEvidence.unstarted}; making a new plan from the current state\n`)
    return finishRunWithNewPlan(args, storedRun, io)
  }
  requireWritableJournal(at)
  if (past.note !== undefined) io.err(`${at.journal}: ${past.note}\n`)
  if (judgeRun(folderEvidence).is === 'finished') return concludeFinishedRun(storedRun, args, io)
  const { assume, requests } = splitAssumptions(assumed, storedRun)
  const isEdited = await hasPlaybookChanged(storedRun, io)
  await loadToolsToRun(plan)
  await using connection = await connectToContinueRun(origin, plan, io)
  const { runtime, sessions, refs } = connection
  try {
    const assumedDone = assume?.done ? assume.step : assumed.keys().find(id => assumed.get(id))
    await requireResumable(storedRun, { connection: { runtime, sessions }, assumedDone }, io)
    requireRequestsDecided(storedRun, assumed, {}, io)
    if (waiver) await requireWaivable(waiver, { ...storedRun, runtime, sessions })
    const answering = args.answer === undefined ? runtime : answerOpenQuestions(runtime, storedRun, args, io)
    await recordRegistryWipeBeforeResume(storedRun, { runtime, sessions }, io)
    markAbandoned(at, 'nobody')
    const changes = [
      ...(isEdited ? [describeEdit(storedRun)] : []),
      ...(await findMovedBranches(storedRun, runtime, sessions)),
    ]
    for (const change of changes) io.err(`${change}; the resumed run still follows its original plan\n`)
    const adviseOnEdit = async (): Promise<string> => {
      const apply = adviseApply(storedRun, io.cwd)
      const isRefused = (await planRunAgain(storedRun, io)).isAccepted === false
      return formatCommand(isRefused ? { verb: 'status', file: apply.file } : apply)
    }
    // Suggest another `runbook apply` if the playbook was edited during the run. Never do so for a one-off task (`procedure:
    // true`), because all of its steps would run again.
    const isApplyOutdated = changes.length > 0 && origin.by === undefined && !plan.procedure
    const code = await runLocked({
      plan,
      at,
      past,
      ...(assume && { assume }),
      requests,
      waiver,
      observed: { facts: new Map(), refs },
      runtime: answering,
      sessions,
      output: args.output,
      verbose: args.verbose === true,
      nesting: args.nesting,
      parallel: args.parallel,
      next: {
        done: isApplyOutdated ? adviseOnEdit : suggestCommandInSummary(storedRun, io.cwd),
        resume: `runbook resume ${formatRunArgument(at, io.cwd)}`,
        failed: createNextCommandSuggesterForFailedRun(storedRun, io.cwd, {
          isOutdated: changes.length > 0,
          tryNewPlan: run => planRunAgain(run, io),
        }),
        remedy: createFailedRunAdviser(storedRun, createRemedyConsultant(io)),
      },
      readVerdict: () => readVerdictAfterRun(storedRun, io),
      io,
      lockedHosts: listHostsToLock(plan),
      ...(origin.winds && { continues: origin.winds }),
      lockTimeout: args.lockTimeout,
      despiteFreeze: args.despiteFreeze,
      ...(onFailure && { onFailure }),
    })
    if (code === exits.interrupted) requireRequestsOfCleanupDecided(storedRun, loadRun(runsDir, at.id), io)
    if (code === exits.failed) await concludeFailedRun(storedRun, args, io)
    if (code === exits.ok) await concludeRun(storedRun, args, io)
    if (code === exits.ok) await releaseRestoredSet(storedRun, io)
    if (code === exits.ok && origin.by?.verb === 'backup' && !origin.by.trial) {
      const { trialRestoreNewBackupSet } = await import('./backupTrial.ts')
      const { file } = getRunAddress(storedRun, io.cwd)
      return await trialRestoreNewBackupSet({ ...args, file, set: origin.by.set, dryRun: false }, io)
    }
    return await rollBackIfRequested(code, onFailure, at.id, { ...args, runsDir, readVerdictAfterRun }, io)
  } catch (error) {
    throw withPlaybookPath(error, origin.named)
  }
}

function requireCompatibleFlags(args: ResumeArgs): void {
  const findGiven = (...names: readonly (keyof ResumeArgs)[]) => {
    const name = names.find(one => args[one] !== undefined && args[one] !== false)
    return name && formatFlagName(name)
  }
  const refuse = (message: string, help = 'remove one of them'): never => {
    throw new CommandError('usage', message, help)
  }
  const newPlanFlag = findGiven('replan', 'edited')
  if (args.evidence && args.answer === undefined) refuse('--evidence goes with --answer', 'add --answer yes')
  if (newPlanFlag && args.answer !== undefined)
    refuse(`--answer cannot be combined with ${newPlanFlag}: a new plan asks its own questions`)
  const misfit = args.edited && findGiven('replan', 'waive')
  if (misfit) refuse(`${misfit} cannot be combined with --edited`)
  const planFlag = findGiven('dryRun', 'out', 'plan')
  if (planFlag && !newPlanFlag)
    refuse(`${planFlag} needs --edited or --replan`, 'a plain resume makes no new plan')
  if (args.startAt !== undefined && !args.edited) refuse('--start-at needs --edited', 'add that flag')
}

async function continueWithEditedPlaybook(
  { startAt, ...args }: ResumeArgs,
  run: StoredRun,
  io: Io,
): Promise<number> {
  if (judgeRun(readFolderEvidence(run)).is === 'finished') return concludeFinishedRun(run, args, io)
  requireEditableRun(run, io)
  const assumed = parseAssumptions(args.assume, run)
  // We may skip the finished steps only if their effects are still in place. So first check that no other run has changed the
  // hosts in the meantime, and that no host was reinstalled.
  const journal = await disconnectAfter(
    await connectToContinueRun(run.origin, run.plan, io),
    async connection => {
      await requireResumable(run, { connection, takesEdit: true }, io)
      requireRequestsDecided(run, assumed, { edited: true, startAt }, io)
      return settleOpenSteps(run, assumed, connection.sessions, io)
    },
  )
  const { continuation, lines } = await prepareContinuation(run, journal, startAt, io)
  io.err(`${lines.join('\n')}\n`)
  return finishRunWithNewPlan({ ...args, continuation }, run, io)
}

function parseAssumptions(flag: string | undefined, { at, plan }: StoredRun): Assumptions {
  const entries = (flag?.split(',') ?? []).map(entry => {
    const [, id = '', ending] = /^(.+)=(done|not-done)$/.exec(entry) ?? []
    if (plan.steps.some(step => step.id === id)) return [id, ending === 'done'] as const
    throw new CommandError(
      'usage',
      `--assume cannot be '${entry}'`,
      `write STEP=done or STEP=not-done, with a step of run ${at.id}`,
    )
  })
  return new Map(entries)
}

/**
 * Sorts the `--assume` values, which state the outcome of interrupted steps. Any number of them may be for steps that need the
 * user's decision, such as failed HTTP requests. Without `--edited`, just one may be for an ordinary step.
 */
function splitAssumptions(assumed: Assumptions, run: StoredRun) {
  const asked = new Set(listRequestsToDecide(run).map(({ id }) => id))
  const [assume, second] = [...assumed].flatMap(([step, done]) => (asked.has(step) ? [] : { step, done }))
  if (second)
    throw new CommandError(
      'usage',
      `--assume cannot name both ${assume?.step} and ${second.step}`,
      'name one of them, or add --edited',
    )
  const requests = new Set(
    run.plan.steps.filter(step => sendsOnce(step) || isIrreversibleInGroup(step)).map(({ id }) => id),
  )
  return { assume, requests: new Map([...assumed].filter(([id]) => requests.has(id))) }
}

const isRescueOrAlwaysStep = ({ cleanup }: Step): boolean => cleanup !== undefined

/**
 * Lists the steps that resuming could execute. This can include finished steps, which may be repeated after a `rescue` or
 * `always` step.
 */
function listStepsThatResumeMayRun(run: StoredRun, onFailure: OnFailure | undefined) {
  const { steps } = run.plan
  const mayRepeatDoneSteps = replayJournal(run).cleanup !== undefined || steps.some(isRescueOrAlwaysStep)
  const forwardSteps = mayRepeatDoneSteps ? steps : listUnfinishedSteps(run)
  const undoSteps = steps.map(({ host, undo }) => ({ host, run: undo?.run ?? [] }))
  return [...forwardSteps, ...(onFailure === 'rollback' ? undoSteps : [])]
}

/**
 * Throws if the run cannot be resumed. An unreachable host is not an error here, because our later attempt to lock that host
 * reports why it does not answer.
 */
async function requireResumable(run: StoredRun, question: RunQuestion, io: Io): Promise<void> {
  const { ofOldPlan, state } = await judgeStoppedRun(run, question, io)
  if (ofOldPlan.is === 'resumable' || ofOldPlan.is === 'waiting') return
  await releaseLocksThatWouldBlockNextApply(run, ofOldPlan, io)
  throw createRunRefusal(run, ofOldPlan, io, state)
}

async function releaseLocksThatWouldBlockNextApply(run: StoredRun, state: RunState, io: Io): Promise<void> {
  const wasPlaybookEdited = state.is === 'outdated' && state.cause === 'edited'
  if (wasPlaybookEdited && !mayHaveStepsStillRunning(run)) await releaseRun(run, 'failed', io)
  const wasReplacedByLocalRun = state.is === 'replaced' && findReplacingRun(run.at) !== undefined
  if (wasReplacedByLocalRun) await releaseRun(run, 'replaced', io)
}

/**
 * Handles `runbook resume` for a run whose steps have all finished. Releases the locks left on hosts that were unreachable when
 * the run ended, and verifies the run's result again.
 */
async function concludeFinishedRun(run: StoredRun, args: ResumeArgs, io: Io): Promise<number> {
  const { at } = run
  const { freed, unreachable } = await releaseRun(run, 'ok', io)
  const print = args.output === 'json' ? io.err : io.out
  print(`${at.id} is done already${freed === 0 ? '' : `; hosts that it still locked are free: ${freed}`}\n`)
  for (const failure of unreachable) io.err(`could not reach ${failure.host} to release its lock\n`)
  await concludeRun(run, args, io)
  const next = suggestCommandInSummary(run, io.cwd)
  if (next !== '') io.err(`next: ${next}\n`)
  return exits.ok
}

type RunToResume = { readonly storedRun: StoredRun; readonly assumed?: Assumptions }

async function selectRunToResume(args: ResumeArgs, runsDir: string, io: Io): Promise<RunToResume> {
  const { assume, fromHost } = args
  const onlyAnswers = args.answer !== undefined && (assume ?? fromHost) === undefined
  const run = args.run ?? (onlyAnswers ? findRunToAnswer(runsDir) : undefined)
  if (fromHost !== undefined || assume === undefined || args.edited)
    return { storedRun: await loadOrFetchRun('resume', { run, fromHost }, runsDir, io) }
  const [, stepId, ending] = /^(.+)=(done|not-done)$/.exec(assume) ?? []
  if (stepId === undefined)
    throw new CommandError(
      'usage',
      `--assume cannot be '${assume}'`,
      '--assume STEP=done or --assume STEP=not-done',
    )
  const storedRun = loadRun(runsDir, run)
  if (!assume.includes(',') && !storedRun.plan.steps.some(candidate => candidate.id === stepId))
    throw new CommandError(
      'usage',
      `--assume needs a step of run ${storedRun.at.id}, which has no step '${stepId}'`,
      `runbook resume ${formatRunArgument(storedRun.at, io.cwd)} --assume STEP=${ending}`,
    )
  return { storedRun, assumed: parseAssumptions(assume, storedRun) }
}
