import type { Digest, Plan, StepId } from '../plan/step.ts'
import { isDrillEvent } from './drillEvent.ts'
import type { Event, Failure, HeldStep, StepResult, Outcome, Rescue } from './event.ts'
import { planDigest } from '../plan/canonical.ts'
import { getTemplateId } from '../plan/itemValues.ts'
import { type Lists, listItemIds, withListedItems } from '../plan/listedItems.ts'

export type StepState = 'waiting' | 'running' | 'done' | 'failed' | 'in-doubt'

export interface StepRun {
  readonly state: StepState
  /** Number of the step's current attempt, or 0 if the step never started. */
  readonly attempt: number
  /** Indexes of the operations that are known to have succeeded in this attempt. */
  readonly ended: readonly number[]
  /** Index of the operation that has started and is not known to have ended. */
  readonly open?: number
  /** True if any operation of any attempt may have reached a host. */
  readonly touched: boolean
  /**
   * Set if the step was sent to its host as part of a multi-step job, and the host has not reported on the step yet. The step may
   * have started.
   */
  readonly sent?: true
  /**
   * The step that precedes this step in a multi-step job, as 'id.attempt'. The job's first step has the job's name here.
   * Cleared once the host reports on this step.
   */
  readonly previousInSequence?: string
  /** Set when the step's group starts over, after a retry or a resume. Cleared when the step starts again. */
  readonly reopened?: true
  /** Set if the step's group has started over, but the operator has chosen not to repeat this step. */
  readonly kept?: true
  /** Set if the step's loop has started over, and its item is not in the new list. The step then counts as done. */
  readonly dropped?: true
  readonly how?: StepResult
  /** Set if a `rescue` or `always` step was skipped because it needs an output that no earlier step saved. Names that output. */
  readonly lacks?: string
  /** Set if the step was skipped, either at the operator's request or because an earlier step of its group failed. */
  readonly skipped?: true
  readonly startedAt?: string
  readonly endedAt?: string
  readonly failure?: Failure
  /** Set if the step failed, but the run continues with the `rescue` steps in `by`. The failed step then counts as done. */
  readonly rescued?: { readonly failure: Failure; readonly by: readonly StepId[] }
}

/** State of a run, computed from its events. */
export interface Run {
  readonly id: string
  readonly plan: Digest
  readonly steps: ReadonlyMap<StepId, StepRun>
  readonly outcome?: Outcome
  /** Steps that had not started when the run ended, because they would have broken a cluster's quorum. */
  readonly held?: readonly HeldStep[]
  /**
   * Set once a step group has ended early. `steps` lists the `rescue` and `always` steps to run, and `repeat` lists the steps
   * that a resumed run must run again. Cleared when the resumed run starts those groups over.
   */
  readonly cleanup?: { readonly steps: readonly StepId[]; readonly repeat: readonly StepId[] }
  /**
   * The operator's last answer to each step's prompt. It is kept across failures and resumes, until the step's group starts over.
   */
  readonly answers?: ReadonlyMap<StepId, EventOfKind<'answered'>>
  readonly lists?: Lists
  /**
   * After a failure that `rescue` steps handle, the group's remaining steps map to 'skip', and its `rescue` steps map to 'run'.
   */
  readonly detours?: ReadonlyMap<StepId, 'skip' | 'run'>
}

const FIRST_OP = 0
const NOT_STARTED: StepRun = { state: 'waiting', attempt: 0, ended: [], touched: false }

export function attemptKey(step: StepId, attempt: number): string {
  return `${step}.${attempt}`
}

export function createRunState(id: string, plan: Plan, digest: Digest): Run {
  const approved = plan.steps.filter(({ isItem }) => !isItem)
  return { id, plan: digest, steps: new Map(approved.map(step => [step.id, NOT_STARTED])) }
}

/**
 * Returns the run's state after one more event. Used both for live runs and for journals that are read back.
 * @throws if the event is invalid in the current state (an edited journal, or a bug)
 */
export function applyEvent(run: Run, event: Event): Run {
  return advanceRun(run, event, copySteps)
}

/** Some loops read their list of items during the run. Returns the plan with the steps for all items that the journal lists. */
export function withItemsOfJournal(plan: Plan, events: readonly Event[]): Plan {
  if (!events.some(({ kind }) => kind === 'items-listed')) return plan
  return withListedItems(plan, applyEvents(createRunState('', plan, planDigest(plan)), events).lists)
}

/** Like `applyEvent`, but mutates `run.steps` to avoid copying all steps for each event. */
export function applyEventInPlace(run: Run, event: Event): Run {
  return advanceRun(run, event, steps => steps as StepMap)
}

export function applyEvents(run: Run, events: readonly Event[]): Run {
  return events.reduce(applyEventInPlace, { ...run, steps: copySteps(run.steps) })
}

type StepMap = Map<StepId, StepRun>
type ToWritable = (steps: Run['steps']) => StepMap
type EventOfKind<Kind extends Event['kind']> = Extract<Event, { kind: Kind }>
type SequenceResult = EventOfKind<'came-back'>

const copySteps: ToWritable = steps => new Map(steps)

function advanceRun(run: Run, event: Event, writable: ToWritable): Run {
  if (isDrillEvent(event)) return run
  if (run.outcome !== undefined && event.kind !== 'run-started') {
    throw new Error(`the journal has a ${event.kind} event after the end of the run`)
  }
  switch (event.kind) {
    case 'run-started':
      if (event.plan !== run.plan)
        throw new Error(`the run's journal belongs to plan ${event.plan}, but the run's plan is ${run.plan}`)
      return resetStepsForResume(run, writable(run.steps))
    case 'cleanup-started': {
      const { steps = [], repeat = [] } = run.cleanup ?? {}
      return { ...run, cleanup: { steps: [...steps, ...event.steps], repeat: [...repeat, ...event.repeat] } }
    }
    case 'steps-reopened':
      return reopenStepsAfterCleanup(withoutDecisions(run, event.steps), event, writable(run.steps))
    case 'items-listed':
      return addItems(run, event, writable(run.steps))
    case 'sent-ahead':
      return { ...run, steps: markStepsSentInSequence(run, event, writable(run.steps)) }
    case 'came-back':
      return { ...run, steps: resetStepsThatSequenceNeverReached(run, event, writable(run.steps)) }
    case 'output':
    case 'waiting':
      getStepAndAssertState(run, event.step, event, ['running'])
      return run
    case 'run-ended':
      return { ...run, outcome: event.outcome, ...(event.held && { held: event.held }) }
    default: {
      const step = advanceStep(run, event)
      const answers = event.kind === 'answered' && { answers: new Map(run.answers).set(event.step, event) }
      const detours = event.kind === 'step-failed' && event.rescue && addDetours(run, event.rescue)
      return { ...run, ...answers, ...detours, steps: writable(run.steps).set(event.step, step) }
    }
  }
}

/**
 * Resets the steps' states at the start of a resume. If runbook was killed while it ran `rescue` or `always` steps, the failed
 * steps stay failed, so that the resumed run ends in the same way as the killed run would have.
 */
function resetStepsForResume({ outcome, held: _held, ...run }: Run, steps: StepMap): Run {
  const wasKilledDuringCleanup = run.cleanup !== undefined && outcome === undefined
  for (const [id, step] of steps) {
    const isFailureStillBeingCleanedUp = wasKilledDuringCleanup && step.failure !== undefined
    if (!isFailureStillBeingCleanedUp) steps.set(id, resetStepForResume(step))
  }
  return { ...run, steps }
}

function resetStepForResume(step: StepRun): StepRun {
  const { state, sent: wasQueuedOnHost } = step
  const wasInterrupted = state === 'running' || state === 'in-doubt'
  if (wasInterrupted) return keepPlaceInHostQueue(step, { ...clearFailure(step), state: 'in-doubt' })
  if (wasQueuedOnHost) return presumeHostStartedQueuedStep(step)
  return state === 'failed' ? resetForNextAttempt(step) : step
}

function resetForNextAttempt({ attempt, touched: mayHaveChangedHost }: StepRun): StepRun {
  return { ...NOT_STARTED, attempt, touched: mayHaveChangedHost }
}

function keepPlaceInHostQueue({ previousInSequence }: StepRun, newState: StepRun): StepRun {
  return previousInSequence === undefined ? newState : { ...newState, previousInSequence }
}

/** Forgets the prompt answers, loop items and skip decisions of steps that are about to run again. */
function withoutDecisions(run: Run, ids: readonly StepId[]): Run {
  const without = <T>(map: ReadonlyMap<StepId, T>): ReadonlyMap<StepId, T> => {
    if (!ids.some(id => map.has(id))) return map
    const rest = new Map(map)
    for (const id of ids) rest.delete(id)
    return rest
  }
  const { answers, lists, detours } = run
  return {
    ...run,
    ...(answers && { answers: without(answers) }),
    ...(lists && { lists: without(lists) }),
    ...(detours && { detours: without(detours) }),
  }
}

/**
 * Adds the steps for the items that a loop has just read. Items from an earlier pass keep their attempt counts, even if they have
 * left the list. If such an item returned with a fresh count, it would reuse a job name and the host would not run it.
 */
function addItems(run: Run, event: EventOfKind<'items-listed'>, steps: StepMap): Run {
  const { reopened } = getStepAndAssertState(run, event.step, event, ['waiting'])
  if (run.lists?.has(event.step))
    throw new Error(`the run's journal is inconsistent: it lists the loop items of step ${event.step} twice`)
  const ids = new Set(listItemIds(event.steps, event.items))
  for (const [id, step] of reopened ? steps : []) {
    if (id === getTemplateId(id) || !event.steps.includes(getTemplateId(id))) continue
    const open: StepRun = { ...resetForNextAttempt(step), reopened: true, ...(step.kept && { kept: true }) }
    if (!ids.has(id)) steps.set(id, { ...open, state: 'done', dropped: true, endedAt: event.at })
    else if (step.dropped) steps.set(id, open)
  }
  for (const id of ids) steps.getOrInsert(id, NOT_STARTED)
  for (const id of event.finished ?? []) steps.set(id, { ...NOT_STARTED, state: 'done', how: 'already' })
  const lists = new Map(run.lists)
  for (const id of event.steps) lists.set(id, event.items)
  return { ...run, steps, lists }
}

function addDetours(run: Run, { skips, steps }: Rescue): Pick<Run, 'detours'> {
  const detours = new Map(run.detours)
  for (const id of skips) detours.set(id, 'skip')
  for (const id of steps) detours.set(id, 'run')
  return { detours }
}

function reopenStepsAfterCleanup(
  { cleanup, ...run }: Run,
  event: EventOfKind<'steps-reopened'>,
  steps: StepMap,
): Run {
  const [ids, kept] = [new Set(event.steps), new Set(event.kept)]
  for (const [id, step] of steps) {
    if (!ids.has(id)) continue
    const resetUnlessInDoubt = step.state === 'in-doubt' ? step : resetForNextAttempt(step)
    steps.set(id, {
      ...resetUnlessInDoubt,
      reopened: true,
      ...((step.kept ?? kept.has(id)) && { kept: true }),
    })
  }
  const { steps: cleanupSteps = [], repeat: undoneByCleanup = [] } = cleanup ?? {}
  const isStillClosed = (id: StepId): boolean => !ids.has(id)
  const repeat = undoneByCleanup.filter(isStillClosed)
  const isCleanupOver = repeat.length === 0
  if (isCleanupOver) return { ...run, steps }
  return { ...run, steps, cleanup: { steps: cleanupSteps.filter(isStillClosed), repeat } }
}

function markStepsSentInSequence(run: Run, event: EventOfKind<'sent-ahead'>, steps: StepMap): StepMap {
  let previousInSequence = event.sequence
  for (const { step: id, attempt } of event.steps) {
    const step = getStepAndAssertState(run, id, event, ['waiting'])
    if (step.sent || attempt !== step.attempt + 1)
      throw new Error(
        `attempt ${attempt} of step ${id} cannot be sent in a batch after attempt ${step.attempt}`,
      )
    steps.set(id, { ...step, sent: true, ...(previousInSequence !== undefined && { previousInSequence }) })
    previousInSequence = attemptKey(id, attempt)
  }
  return steps
}

function resetStepsThatSequenceNeverReached(run: Run, event: SequenceResult, steps: StepMap): StepMap {
  for (const id of event.steps) {
    const step = getStepAndAssertState(run, id, event, ['waiting', 'in-doubt'])
    if (!isQueuedInSequence(step))
      throw new Error(
        `the run's journal is inconsistent: a host returned step ${id} unstarted, but it was never sent in a batch`,
      )
    steps.set(id, resetStepThatHostNeverStarted(step))
  }
  return steps
}

function isQueuedInSequence({ state, sent: wasSentInSequence, previousInSequence }: StepRun): boolean {
  const isQueuedBehindAnotherStep = previousInSequence !== undefined
  return state === 'waiting' ? wasSentInSequence === true : isQueuedBehindAnotherStep
}

function resetStepThatHostNeverStarted(queuedStep: StepRun): StepRun {
  const { sent: _wasSentInSequence, previousInSequence: _positionInSequence, ...step } = queuedStep
  const didResumePresumeAnAttempt = step.state === 'in-doubt'
  if (!didResumePresumeAnAttempt) return step
  // The last attempt never started, so do not count it. The next attempt will then reuse the same job names.
  const realAttempts = step.attempt - 1
  const mayHaveChangedHost = realAttempts > 0
  return { ...NOT_STARTED, attempt: realAttempts, touched: mayHaveChangedHost }
}

function advanceStep(
  run: Run,
  event: EventOfKind<
    `step-${'started' | 'done' | 'failed'}` | 'op-started' | 'op-ended' | 'answered' | 'assumed'
  >,
): StepRun {
  switch (event.kind) {
    case 'step-started': {
      const step = getStepAndAssertState(run, event.step, event, ['waiting', 'in-doubt', 'running'])
      const isResumed = step.state === 'in-doubt' && event.attempt === step.attempt
      if (!isResumed && event.attempt !== step.attempt + 1) {
        throw new Error(
          `attempt ${event.attempt} of step ${event.step} cannot follow attempt ${step.attempt}`,
        )
      }
      return {
        state: 'running',
        attempt: event.attempt,
        ended: isResumed ? step.ended : [],
        ...(isResumed && step.open !== undefined && { open: step.open }),
        // If the step was sent as part of a multi-step job, the host is already running its first operation.
        ...(step.sent && { open: FIRST_OP }),
        touched: step.touched || step.sent === true,
        startedAt: step.startedAt ?? event.at,
      }
    }
    case 'op-started': {
      const step = getStepAndAssertState(run, event.step, event, ['running'])
      if (step.open !== undefined && step.open !== event.op) {
        throw new Error(
          `step ${event.step} started command ${event.op} before command ${step.open} had finished`,
        )
      }
      return { ...step, open: event.op, touched: true }
    }
    case 'op-ended': {
      const step = getStepAndAssertState(run, event.step, event, ['running'])
      if (step.open !== event.op)
        throw new Error(
          `the run's journal is inconsistent: command ${event.op} of step ${event.step} ended without having started`,
        )
      return keepOnlySettledProgress(step, event.code === 0 ? [event.op] : [])
    }
    case 'answered': {
      const step = getStepAndAssertState(run, event.step, event, ['running'])
      // A prompt that was answered with "no" or "skip" stays unfinished.
      // A resumed run then asks again, and never runs the step's commands without consent.
      return event.answer === false || event.answer === 'skip'
        ? step
        : { ...step, ended: [...step.ended, event.op] }
    }
    case 'assumed': {
      const step = getStepAndAssertState(run, event.step, event, ['in-doubt'])
      return event.done
        ? { ...keepOnlySettledProgress(step), state: 'done', how: 'assumed', endedAt: event.at }
        : resetForNextAttempt(step)
    }
    case 'step-done': {
      const step = getStepAndAssertState(run, event.step, event, ['waiting', 'running', 'in-doubt'])
      // The step found nothing to do, but an earlier attempt may have made the change. In that case, record it as "changed".
      const how = event.how === 'already' && step.touched ? 'changed' : event.how
      const { lacks, skipped, at: endedAt } = event
      return {
        ...keepOnlySettledProgress(step),
        state: 'done',
        how,
        endedAt,
        ...(lacks && { lacks }),
        ...(skipped && { skipped }),
      }
    }
    case 'step-failed': {
      const step = getStepAndAssertState(run, event.step, event, ['waiting', 'running', 'in-doubt'])
      if (event.rescue) {
        const rescued = { failure: event.failure, by: event.rescue.steps }
        return { ...keepOnlySettledProgress(step), state: 'done', how: 'changed', rescued, endedAt: event.at }
      }
      const state = doesFailureLeaveStepOutcomeUnknown(event.failure, step) ? 'in-doubt' : 'failed'
      // 'fenced' means that the host rejected the operation because this run has lost its lock. So the operation is not running.
      let before = step
      if (event.failure.why === 'fenced') before = keepOnlySettledProgress(step)
      else if (step.sent && state === 'in-doubt') before = presumeHostStartedQueuedStep(step)
      return { ...before, state, failure: event.failure, endedAt: event.at }
    }
    default:
      throw new Error(`unknown event ${JSON.stringify(event satisfies never)}`)
  }
}

export function presumeHostStartedQueuedStep(step: StepRun): StepRun {
  const { attempt, ended } = step
  const mayBeRunning = { attempt: attempt + 1, ended, open: FIRST_OP, touched: true }
  return keepPlaceInHostQueue(step, { state: 'in-doubt', ...mayBeRunning })
}

function clearFailure(step: StepRun): StepRun {
  const { open } = step
  return { ...keepOnlySettledProgress(step), ...(open !== undefined && { open }) }
}

function keepOnlySettledProgress(step: StepRun, succeededOps: readonly number[] = []): StepRun {
  const { state, attempt, ended, touched, how, startedAt } = step
  return {
    state,
    attempt,
    ended: [...ended, ...succeededOps],
    touched,
    ...(how && { how }),
    ...(startedAt !== undefined && { startedAt }),
  }
}

/**
 * The `help` text of a step that was cancelled because the user stopped the run.
 * We recognize such steps in a journal by this text.
 */
export const STOP_HELP = 'resume'

/** True if the step did not really fail, but was cancelled because the user stopped the run. */
export const isStopFailure = (failure: Failure): boolean =>
  failure.why === 'interrupted' && failure.help === STOP_HELP

/**
 * True if the run's only failures are prompts that got no answer. We then skip the `rescue` and `always` steps, because the user
 * can resume the run with an answer.
 */
export function isWaitingForAnswer({ steps }: Run): boolean {
  const failures = [...steps.values()].flatMap(({ failure }) => failure ?? [])
  return failures.length > 0 && failures.every(failure => 'unanswered' in failure)
}

/** True if the step's effects may or may not have happened. That includes a command that was killed midway. */
function doesFailureLeaveStepOutcomeUnknown(failure: Failure, step: StepRun): boolean {
  const hasCompletedOperations = step.ended.length > 0
  const mayHaveRunningOperation = step.open !== undefined || step.sent === true
  const hasLostLock = failure.why === 'fenced'
  if (hasLostLock) return hasCompletedOperations
  if (failure.why === 'in-doubt' || failure.why === 'timeout') return true
  const hasLostSightOfHost =
    failure.why === 'unreachable' || failure.why === 'unobservable' || failure.why === 'interrupted'
  const mayHaveActedUnseen = hasLostSightOfHost && !failure.refused
  return mayHaveActedUnseen && (mayHaveRunningOperation || hasCompletedOperations)
}

function getStepAndAssertState(run: Run, id: StepId, event: Event, states: readonly StepState[]): StepRun {
  const step = run.steps.get(id)
  if (!step) throw new Error(`event ${event.kind} names ${id}, which is not a step of this plan`)
  if (!states.includes(step.state))
    throw new Error(
      `the run's journal is inconsistent: event ${event.kind} is not valid while step ${id} is ${step.state}`,
    )
  return step
}

/** True if the step failed, and all the `rescue` steps that handle the failure have succeeded. */
export const isRescued = ({ rescued }: StepRun, run: Run): boolean =>
  rescued?.by.every(id => run.steps.get(id)?.state === 'done') === true
