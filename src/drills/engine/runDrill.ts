import type { Phase } from '../../plan/drill.ts'
import type { Json } from '../../plan/step.ts'
import { type DrillEvent, type DrillOutcome, isDrillEvent } from '../../run/drillEvent.ts'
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
import { computeDrillState, filterEventsOfRun } from './state.ts'
import { createDrillMonitor, formatAbortRule, type DrillMonitor } from './watch.ts'
import type { Event } from '../../run/event.ts'

/**
 * Runs a drill from its first unfinished phase, while test clients and health checks run in the background. If an abort
 * rule triggers or the time limit passes, the drill undoes its faults and ends.
 * @throws any error that `emit` throws
 */
export async function runDrill(stage: DrillContext): Promise<DrillOutcome> {
  const { drill, id, world, sessions, identity, past } = stage
  const { clock } = world
  const events: Event[] = [...past]
  const ending = new AbortController()
  let broken: { readonly error: unknown } | undefined
  let abortReason: string | undefined
  const fail = (error: unknown): void => {
    broken ??= { error }
    ending.abort()
  }
  const emit = (event: Event): void => {
    events.push(event)
    stage.emit(event)
  }
  const monitor: { watch?: DrillMonitor } = {}
  // After an operator has undone a fault by hand, no further faults may be injected.
  let isCalledOff = false
  let isInjecting = false
  const abort = (rule: string, detail: string): void => {
    if (abortReason !== undefined || ending.signal.aborted) return
    abortReason = rule
    record({ kind: 'aborted', rule, detail })
    ending.abort()
  }
  const record = (event: DrillEvent): void => {
    if (broken) return
    try {
      emit(world.redact.event({ at: new Date(clock.now()).toISOString(), ...event }))
      monitor.watch?.note(event, clock.now())
      if (event.kind === 'fault' && event.by === 'stop') isCalledOff = true
      if (isCalledOff && isInjecting) abort('`drill stop` was called', '')
    } catch (error) {
      fail(error)
    }
  }
  const state = () => computeDrillState(events)
  const before = state()
  record({
    kind: 'drill-started',
    drill: id,
    name: drill.name,
    mode: drill.mode,
    ...identity,
    by: stage.by,
    resumed: past.length > 0,
  })
  const canaryContext = { id, drill, canaries: stage.canaries, world, sessions, record, napMs: stage.napMs }
  const groupsBefore = past.find(event => event.kind === 'quorums')?.groups
  const watch = createDrillMonitor({
    ...{ drill, quorums: stage.quorums, world, sessions, record },
    faults: () => state().faults,
    ...(groupsBefore && { before: groupsBefore }),
  })
  // When resuming, replay earlier events so that the monitor knows about faults and failures so far.
  for (const event of past) if (isDrillEvent(event)) watch.note(event, Date.parse(event.at))
  monitor.watch = watch
  const startedMs = Date.parse(before.startedAt ?? new Date(clock.now()).toISOString())
  let over = false
  const isOver = (): boolean => over
  const monitorUntilOver = async (): Promise<void> => {
    while (!isOver()) {
      await watch.look()
      const rule = watch.broken(clock.now())
      if (rule) abort(formatAbortRule(rule), watch.trouble() ?? '')
      if (clock.now() - startedMs > drill.maxDurationSeconds * 1000)
        abort(`it takes longer than ${drill.maxDurationSeconds} s`, '')
      const nextMs = clock.now() + stage.watchSeconds * 1000
      while (!isOver() && clock.now() < nextMs) await clock.sleep(Math.min(nextMs - clock.now(), stage.napMs))
    }
  }
  const stopSignal = AbortSignal.any([stage.signal, ending.signal])
  let outcome: DrillOutcome = 'done'
  let detail: string | undefined
  let canaries: RunningCanaries | undefined
  let pendingChecks: Promise<void> | undefined
  const parts = { stage, events, record, emit, state, signal: stopSignal, watch }
  try {
    await prepareCanaries(canaryContext, before.next.pull)
    canaries = startCanaries(canaryContext, before, fail)
    pendingChecks = monitorUntilOver().catch(fail)
    if (before.done.size === 0 && !hasStartedFault(stage)) await checkPreconditions(parts)
    for (const phase of drill.mode === 'readiness' ? [] : drill.phases) {
      if (state().done.has(phase.id)) continue
      isInjecting = phase.kind === 'fault'
      if (isInjecting) await watch.look()
      record({ kind: 'phase-started', phase: phase.id, title: phase.title })
      try {
        await runPhase(phase, parts)
      } catch (error) {
        if (!(error instanceof PhaseEnd) && !(error instanceof Unanswered)) throw error
        const ended = error instanceof PhaseEnd ? error.outcome : 'stopped'
        record({ kind: 'phase-ended', phase: phase.id, outcome: ended, detail: error.message })
        if (ended === 'failed' && wasFaultUndoneTooEarly(phase, events))
          abort('its faults were undone before the recovery', '')
        throw error
      }
      record({ kind: 'phase-ended', phase: phase.id, outcome: 'done' })
      // Check the cluster in the background, because waiting for dead hosts would delay the recovery.
      pendingChecks = Promise.all([pendingChecks, watch.look()]).then(() => undefined, fail)
      if (phase.checkpoint !== undefined)
        record({ kind: 'checkpoint', phase: phase.id, name: phase.checkpoint })
    }
    if (state().faults.length > 0) await undoActiveFaults(parts, 'end')
    await watch.look()
    // Stop the test clients first, so that the list of writes to verify is complete.
    await canaries.stop()
    await verifyCanaryWrites(canaryContext, state())
  } catch (error) {
    if (!(error instanceof PhaseEnd) && !(error instanceof Unanswered)) throw error
    outcome = abortReason !== undefined ? 'aborted' : error instanceof PhaseEnd ? error.outcome : 'stopped'
    detail = abortReason ?? error.message
    if (abortReason !== undefined && !stage.signal.aborted)
      await undoActiveFaults({ ...parts, signal: stage.signal }, 'abort')
  } finally {
    over = true
    await canaries?.stop()
    await pendingChecks
  }
  if (broken !== undefined) throw broken.error
  record({ kind: 'drill-ended', outcome, ...(detail !== undefined && { detail }) })
  return outcome
}

async function prepareCanaries(context: CanaryContext, sequence: number): Promise<void> {
  for (let attempt = 0; attempt < 3; attempt += 1) {
    const job = `${context.id}.canary-prepare.${attempt}.${sequence}`
    if ((await runCanaryOnce(context.canaries.prepare, context, job))?.ok === true) return
  }
}

/** True if a fault command was already sent. Preconditions are then skipped, as the fault may be why they fail. */
function hasStartedFault({ id, drill, past }: DrillContext): boolean {
  return drill.phases.some(
    phase =>
      phase.kind === 'fault' &&
      filterEventsOfRun(past, `${id}.${phase.id}`).some(event => event.kind === 'op-started'),
  )
}

/**
 * True if a phase failed because `drill stop` or a timer had already undone the fault. Retrying would fail the same
 * way.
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
  for (const guard of drill.require) {
    const [ok, detail] =
      guard === 'canaries-good'
        ? (await servicesAreGood())
          ? [true, 'every service could be used']
          : [false, 'a service fails before anything is broken']
        : guard === 'quorums-full'
          ? [
              watch.groupsAreFull() &&
                Object.values(watch.groups()).every(group => group.up === group.members),
              formatGroupCounts(watch.groups()),
            ]
          : guard === 'business-hours'
            ? [stage.isBusinessHours(), 'Monday to Friday, 9 to 17 here']
            : [...((await confirmOnCallInformed(stage)) ?? [null, 'not asked in this mode'])]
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
    title: 'Whoever is on call knows',
    kind: 'manual',
    prompt: 'Does whoever is on call know that this drill begins?',
    expect: { ok: 'boolean' },
  })
  const isYes = typeof reply === 'object' && reply !== null && (reply as { ok?: Json }).ok === true
  return [isYes, `said by ${by}`]
}
