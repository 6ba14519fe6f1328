import type { Drill, Phase } from '../../plan/drill.ts'
import type { Json } from '../../plan/step.ts'
import { type DrillOutcome, isDrillEvent } from '../../run/drillEvent.ts'
import { type CanaryContext, type RunningCanaries, startCanaries, runCanaryOnce } from './canaries.ts'
import { verifyCanaryWrites } from './verifyWrites.ts'
import { runPhase, undoActiveFaults } from './phase.ts'
import {
  type DrillContext,
  formatGroupCounts,
  type PhaseContext,
  PhaseEnd,
  Unanswered,
  pollUntil,
} from './context.ts'
import { DrillRecorder } from './recorder.ts'
import { computeDrillState, filterEventsOfRun } from './state.ts'
import { createDrillMonitor, formatAbortRule } from './watch.ts'
import type { Event } from '../../run/event.ts'

/**
 * Runs a drill from its first unfinished phase, while test clients and health checks run in the background. If an abort
 * rule triggers or the time limit passes, the drill undoes its faults and ends.
 * @throws any error that `emit` throws
 */
export async function runDrill(stage: DrillContext): Promise<DrillOutcome> {
  const { drill, id, world, sessions, identity, past, by } = stage
  const recorder = new DrillRecorder(stage)
  const { events, record, emit, state, fail } = recorder
  const before = state()
  const resumed = past.length > 0
  record({ kind: 'drill-started', drill: id, name: drill.name, mode: drill.mode, ...identity, by, resumed })
  const watch = attachMonitor(stage, recorder)
  const startedMs = before.startedAt === undefined ? world.clock.now() : Date.parse(before.startedAt)
  const signal = AbortSignal.any([stage.signal, recorder.signal])
  const context: PhaseContext = { stage, events, record, emit, state, signal, watch }
  const canaryContext = { id, drill, canaries: stage.canaries, world, sessions, record, napMs: stage.napMs }
  const backgroundChecks: Promise<void>[] = []
  let isOver = false
  let canaries: RunningCanaries | undefined
  let ending: { readonly outcome: DrillOutcome; readonly detail?: string } = { outcome: 'done' }
  try {
    await prepareCanariesWithRetry(canaryContext, before.next.pull)
    canaries = startCanaries(canaryContext, before, fail)
    backgroundChecks.push(enforceAbortRules(context, recorder, startedMs, () => isOver).catch(fail))
    if (before.done.size === 0 && !hasStartedFault(stage)) await checkPreconditions(context)
    for (const phase of drill.mode === 'readiness' ? [] : drill.phases) {
      if (state().done.has(phase.id)) continue
      await runRecordedPhase(phase, context, recorder)
      // Check the cluster in the background, because waiting for dead hosts would delay the recovery.
      backgroundChecks.push(watch.look().then(() => undefined, fail))
      if (phase.checkpoint !== undefined)
        record({ kind: 'checkpoint', phase: phase.id, name: phase.checkpoint })
    }
    if (state().faults.length > 0) await undoActiveFaults(context, 'end')
    await watch.look()
    // Stop the test clients first, so that the list of writes to verify is complete.
    await canaries.stop()
    await verifyCanaryWrites(canaryContext, state())
  } catch (error) {
    if (!isPhaseEnd(error)) throw error
    const { abortReason } = recorder
    ending =
      abortReason === undefined
        ? { outcome: getPhaseOutcome(error), detail: error.message }
        : { outcome: 'aborted', detail: abortReason }
    if (abortReason !== undefined && !stage.signal.aborted)
      await undoActiveFaults({ ...context, signal: stage.signal }, 'abort')
  } finally {
    isOver = true
    await canaries?.stop()
    await Promise.all(backgroundChecks)
  }
  if (recorder.fatal) throw recorder.fatal.error
  record({ kind: 'drill-ended', ...ending })
  return ending.outcome
}

const isPhaseEnd = (error: unknown): error is PhaseEnd | Unanswered =>
  error instanceof PhaseEnd || error instanceof Unanswered

const getPhaseOutcome = (error: PhaseEnd | Unanswered) =>
  error instanceof PhaseEnd ? error.outcome : 'stopped'

function attachMonitor({ drill, quorums, world, sessions, past }: DrillContext, recorder: DrillRecorder) {
  const groupsBefore = past.find(event => event.kind === 'quorums')?.groups
  const monitor = createDrillMonitor({
    ...{ drill, quorums, world, sessions, record: recorder.record },
    faults: () => recorder.state().faults,
    ...(groupsBefore && { before: groupsBefore }),
  })
  // When resuming, replay earlier events so that the monitor knows about faults and failures so far.
  for (const event of past) if (isDrillEvent(event)) monitor.note(event, Date.parse(event.at))
  recorder.monitor = monitor
  return monitor
}

/** Polls the cluster until the drill is over, and aborts it when an abort rule triggers or the time limit passes. */
async function enforceAbortRules(
  { stage, watch }: PhaseContext,
  recorder: DrillRecorder,
  startedMs: number,
  isOver: () => boolean,
): Promise<void> {
  const { clock } = stage.world
  const { maxDurationSeconds } = stage.drill
  while (!isOver()) {
    await watch.look()
    const rule = watch.broken(clock.now())
    if (rule) recorder.abort(formatAbortRule(rule), watch.trouble() ?? '')
    if (clock.now() - startedMs > maxDurationSeconds * 1000)
      recorder.abort(`it takes longer than ${maxDurationSeconds} s`)
    const nextMs = clock.now() + stage.watchSeconds * 1000
    while (!isOver() && clock.now() < nextMs) await clock.sleep(Math.min(nextMs - clock.now(), stage.napMs))
  }
}

async function runRecordedPhase(phase: Phase, context: PhaseContext, recorder: DrillRecorder): Promise<void> {
  recorder.isInjectingFault = phase.kind === 'fault'
  if (recorder.isInjectingFault) await context.watch.look()
  recorder.record({ kind: 'phase-started', phase: phase.id, title: phase.title })
  try {
    await runPhase(phase, context)
  } catch (error) {
    if (!isPhaseEnd(error)) throw error
    const outcome = getPhaseOutcome(error)
    recorder.record({ kind: 'phase-ended', phase: phase.id, outcome, detail: error.message })
    if (outcome === 'failed' && wasFaultUndoneTooEarly(phase, recorder.events))
      recorder.abort('its faults were undone before the recovery')
    throw error
  }
  recorder.record({ kind: 'phase-ended', phase: phase.id, outcome: 'done' })
}

async function prepareCanariesWithRetry(context: CanaryContext, sequence: number): Promise<void> {
  for (let attempt = 0; attempt < 3; attempt += 1) {
    const job = `${context.id}.canary-prepare.${attempt}.${sequence}`
    if ((await runCanaryOnce(context.canaries.prepare, context, job))?.ok === true) return
  }
}

/**
 * True if a fault command was already sent.
 * A resumed drill then skips its preconditions, which the fault itself may break.
 */
function hasStartedFault({ id, drill, past }: DrillContext): boolean {
  return drill.phases.some(
    phase =>
      phase.kind === 'fault' &&
      filterEventsOfRun(past, `${id}.${phase.id}`).some(event => event.kind === 'op-started'),
  )
}

/**
 * True if a phase failed because `drill stop` or a timer had already undone the injected fault.
 * Retrying would fail the same way.
 */
function wasFaultUndoneTooEarly({ id, kind }: Phase, events: readonly Event[]): boolean {
  const isPlanned = events.some(event => event.kind === 'planned' && event.phase === id)
  return (
    (kind === 'detect' || (kind === 'recover' && !isPlanned)) &&
    computeDrillState(events).faults.length === 0 &&
    events.some(event => event.kind === 'fault' && event.state === 'undone' && event.by !== 'drill')
  )
}

/** @throws PhaseEnd if a condition under `guards.require` does not hold */
async function checkPreconditions({ stage, record, watch, signal }: PhaseContext): Promise<void> {
  const { drill, world } = stage
  await watch.look()
  let isGood: boolean | undefined
  const servicesAreGood = async (): Promise<boolean> =>
    (isGood ??= await pollUntil(() => watch.servicesAreGood(), 120, world, signal))
  const checkGuard = async (guard: Drill['require'][number]): Promise<readonly [boolean | null, string]> => {
    switch (guard) {
      case 'canaries-good':
        return (await servicesAreGood())
          ? [true, 'every service could be used']
          : [false, 'a service fails before anything is broken']
      case 'quorums-full': {
        const areAllUp = Object.values(watch.groups()).every(group => group.up === group.members)
        return [watch.groupsAreFull() && areAllUp, formatGroupCounts(watch.groups())]
      }
      case 'business-hours':
        return [stage.isBusinessHours(), 'Monday to Friday, 9 to 17 here']
      default:
        return (await confirmOnCallInformed(stage)) ?? [null, 'not asked in this mode']
    }
  }
  for (const guard of drill.require) {
    const [ok, detail] = await checkGuard(guard)
    record({ kind: 'guard', guard, ok, detail })
    if (ok === false) throw new PhaseEnd('failed', `${guard} is not so: ${detail}`)
  }
  // Wait for working services even if no guard requires it, so that measurement starts from a healthy state.
  await servicesAreGood()
}

async function confirmOnCallInformed({
  drill,
  answer,
}: DrillContext): Promise<readonly [boolean, string] | undefined> {
  if (drill.mode === 'rehearse' || drill.mode === 'readiness') return undefined
  const { by, answer: reply } = await answer({
    id: 'on-call',
    title: 'Confirm that the on-call engineer knows about the drill',
    kind: 'manual',
    prompt: 'Does the on-call engineer know that this drill begins?',
    expect: { ok: 'boolean' },
  })
  const isYes = typeof reply === 'object' && reply !== null && (reply as { ok?: Json }).ok === true
  return [isYes, `said by ${by}`]
}
