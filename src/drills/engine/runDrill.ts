import type { Drill, Phase } from '../../plan/drill.ts'
import { nameQuorums } from '../../plan/quorumNames.ts'
import { type DrillOutcome, isDrillEvent } from '../../run/drillEvent.ts'
import { type CanaryContext, startCanaries, runCanaryOnce } from './canaries.ts'
import { verifyCanaryWrites } from './verifyWrites.ts'
import { runPhase, undoActiveFaults } from './phase.ts'
import {
  type DrillContext,
  type GuardResult,
  type PhaseContext,
  PhaseEnd,
  Unanswered,
  pollUntil,
} from './context.ts'
import { DrillRecorder } from './recorder.ts'
import { computeDrillState, filterEventsOfRun, listRestoredBackups } from './state.ts'
import {
  createDrillMonitor,
  type DrillMonitor,
  formatAbortRule,
  formatQuorumMemberCounts,
  type GroupCounts,
} from './watch.ts'
import type { Event } from '../../run/event.ts'
import { isObject } from '../../plan/check.ts'

/**
 * Runs the unfinished phases of a drill, while testing the registry and the cluster's health in the background. If the
 * drill has to be aborted, its injected faults are undone.
 * @throws any error that the event listener `emit` throws
 */
export async function runDrill(setup: DrillContext): Promise<DrillOutcome> {
  const { drill, id, runtime, identity, past, by } = setup
  const recorder = new DrillRecorder(setup)
  const { events, record, emit, state, fail } = recorder
  const before = state()
  const resumed = past.length > 0
  record({ kind: 'drill-started', drill: id, name: drill.name, mode: drill.mode, ...identity, by, resumed })
  if (setup.whyEffectIsUnknown !== undefined && !resumed)
    record({ kind: 'caveat', detail: setup.whyEffectIsUnknown, voidsFigures: true })
  const monitor = attachDrillMonitor(setup, recorder)
  const startedMs = before.startedAt === undefined ? runtime.clock.now() : Date.parse(before.startedAt)
  const signal = AbortSignal.any([setup.signal, recorder.signal])
  const context: PhaseContext = { setup, events, record, emit, state, signal, monitor }
  const canaryContext = { ...setup, record, events }
  const backgroundChecks: Promise<void>[] = []
  let isOver = false
  let stopCanaries: (() => Promise<void>) | undefined
  let ending: { readonly outcome: DrillOutcome; readonly detail?: string } = { outcome: 'done' }
  try {
    await prepareCanariesWithRetry(canaryContext, before.next.pull)
    stopCanaries = startCanaries(canaryContext, before, fail)
    backgroundChecks.push(enforceAbortRules(context, recorder, startedMs, () => isOver).catch(fail))
    if (before.done.size === 0 && !hasStartedInjectingFault(setup))
      await checkPreconditions(context, recorder)
    for (const phase of drill.mode === 'readiness' ? [] : drill.phases) {
      if (state().done.has(phase.id)) continue
      if (phase.kind === 'fault' && !hasStartedInjectingFault(setup, [phase]))
        await requireRestorableBackups(context, phase)
      await runPhaseAndRecordOutcome(phase, context, recorder)
      // Check the cluster in the background, because waiting for dead hosts would delay the recovery.
      backgroundChecks.push(monitor.refresh().catch(fail))
      if (phase.checkpoint !== undefined)
        record({ kind: 'checkpoint', phase: phase.id, name: phase.checkpoint })
    }
    if (state().faults.length > 0) await undoActiveFaults(context, 'end')
    await monitor.refresh()
    // Stop the drill's test clients before checking for lost data, so that no test write is missed.
    await stopCanaries()
    await verifyCanaryWrites(canaryContext, state())
    // A backup made before the drill does not contain the drill's test image. Verify such a restore by pulling the
    // tags that the backup lists.
    const restored = listRestoredBackups(events, 'registry').at(-1)
    if (restored && setup.pullTagsOf)
      ending = { outcome: 'done', detail: await setup.pullTagsOf(restored.set) }
  } catch (error) {
    if (!isPhaseEndError(error)) throw error
    const { abortReason } = recorder
    ending =
      abortReason === undefined
        ? { outcome: getPhaseOutcome(error), detail: error.message }
        : { outcome: 'aborted', detail: abortReason }
    if (abortReason !== undefined && !setup.signal.aborted)
      await undoActiveFaults({ ...context, signal: setup.signal }, 'abort')
    if (!setup.signal.aborted) await wipeAfterFailure({ ...context, signal: setup.signal }, recorder)
  } finally {
    isOver = true
    await stopCanaries?.()
    await Promise.all(backgroundChecks)
  }
  if (recorder.fatal) throw recorder.fatal.error
  record({ kind: 'drill-ended', ...ending })
  return ending.outcome
}

/** Wipes the spare hosts after a failed drill too, so that no copy of the data stays on them. */
async function wipeAfterFailure(context: PhaseContext, recorder: DrillRecorder): Promise<void> {
  const wipe = context.setup.drill.phases.find(({ kind }) => kind === 'wipe')
  const hasStarted = (id: string) =>
    recorder.events.some(event => event.kind === 'phase-started' && event.phase === id)
  if (!wipe || hasStarted(wipe.id) || !hasStarted('restore')) return
  await runPhaseAndRecordOutcome(wipe, context, recorder).catch((error: unknown) => {
    if (!isPhaseEndError(error)) throw error
  })
}

const isPhaseEndError = (error: unknown): error is PhaseEnd | Unanswered =>
  error instanceof PhaseEnd || error instanceof Unanswered

const getPhaseOutcome = (error: PhaseEnd | Unanswered) =>
  error instanceof PhaseEnd ? error.outcome : 'stopped'

function attachDrillMonitor(setup: DrillContext, recorder: DrillRecorder) {
  const { past } = setup
  const before = past.find(event => event.kind === 'quorums')?.groups
  const faults = () => recorder.state().faults
  const monitor = createDrillMonitor({ ...setup, record: recorder.record, faults, before })
  // When resuming, replay earlier events so that the monitor knows about faults and failures so far.
  for (const event of past) if (isDrillEvent(event)) monitor.trackEvent(event, Date.parse(event.at))
  recorder.monitor = monitor
  return monitor
}

/** Polls the cluster until the drill is over, and aborts it when an abort rule triggers or the time limit passes. */
async function enforceAbortRules(
  { setup, monitor }: PhaseContext,
  recorder: DrillRecorder,
  startedMs: number,
  isOver: () => boolean,
): Promise<void> {
  const { clock } = setup.runtime
  const { maxDurationSeconds } = setup.drill
  while (!isOver()) {
    await monitor.refresh()
    const rule = monitor.findTriggeredAbortRule(clock.now())
    if (rule) recorder.abort(formatAbortRule(rule), monitor.firstProblem() ?? '')
    if (clock.now() - startedMs > maxDurationSeconds * 1000)
      recorder.abort(`it takes longer than ${maxDurationSeconds} s`)
    const nextMs = clock.now() + setup.watchSeconds * 1000
    while (!isOver() && clock.now() < nextMs)
      await clock.sleep(Math.min(nextMs - clock.now(), setup.maxSleepMs))
  }
}

async function runPhaseAndRecordOutcome(
  phase: Phase,
  context: PhaseContext,
  recorder: DrillRecorder,
): Promise<void> {
  recorder.isInjectingFault = phase.kind === 'fault'
  if (recorder.isInjectingFault) await context.monitor.refresh()
  recorder.record({ kind: 'phase-started', phase: phase.id, title: phase.title })
  try {
    await runPhase(phase, context)
  } catch (error) {
    if (!isPhaseEndError(error)) throw error
    const outcome = getPhaseOutcome(error)
    recorder.record({ kind: 'phase-ended', phase: phase.id, outcome, detail: error.message })
    if (outcome === 'failed' && wereFaultsUndoneExternallyBeforeRecovery(phase, recorder.events))
      recorder.abort('the faults were undone before the recovery')
    throw error
  }
  recorder.record({ kind: 'phase-ended', phase: phase.id, outcome: 'done' })
}

async function prepareCanariesWithRetry(context: CanaryContext, sequence: number): Promise<void> {
  if (context.canaries === undefined) return
  for (let attempt = 0; attempt < 3; attempt += 1) {
    const job = `${context.id}.canary-prepare.${attempt}.${sequence}`
    if ((await runCanaryOnce(context.canaries.prepare, context, job))?.ok === true) return
  }
}

/** True if the drill began to inject a fault before it was interrupted. If so, the cluster may be unhealthy on purpose. */
function hasStartedInjectingFault({ id, drill, past }: DrillContext, phases = drill.phases): boolean {
  const faultRuns = phases.filter(({ kind }) => kind === 'fault').map(phase => `${id}.${phase.id}`)
  return faultRuns.some(run => filterEventsOfRun(past, run).some(event => event.kind === 'op-started'))
}

/**
 * True if a person or a host's timer undid the injected faults before the recovery began, which leaves nothing to recover from.
 */
function wereFaultsUndoneExternallyBeforeRecovery({ id, kind }: Phase, events: readonly Event[]): boolean {
  const hasRecoveryPlan = events.some(event => event.kind === 'planned' && event.phase === id)
  return (
    (kind === 'detect' || (kind === 'recover' && !hasRecoveryPlan)) &&
    computeDrillState(events).faults.length === 0 &&
    events.some(event => event.kind === 'fault' && event.state === 'undone' && event.by !== 'drill')
  )
}

/** Logs the result of a safety check ("guard") in the drill's journal. @throws PhaseEnd if the check failed */
function requireGuard(guard: string, [ok, detail]: GuardResult, { record }: PhaseContext): void {
  record({ kind: 'guard', guard, ok, detail })
  if (ok === false) throw new PhaseEnd('failed', `the precondition ${guard} is not met: ${detail}`)
}

async function requireRestorableBackups(context: PhaseContext, phase?: Phase): Promise<void> {
  const results = (await context.setup.judgeLosses?.(context.state().done, phase)) ?? []
  for (const result of results) requireGuard('backup-restorable', result, context)
}

/**
 * Time allowed for the test clients' first successful request. The clients must then succeed several times in a row, and get
 * extra time for those requests.
 */
const FIRST_SUCCESS_SECONDS = 120

/** Checks the drill's preconditions (`guards.require` in the drill file). @throws PhaseEnd if one does not hold */
async function checkPreconditions(context: PhaseContext, recorder: DrillRecorder): Promise<void> {
  const { setup, monitor, signal } = context
  const { drill, runtime } = setup
  await monitor.refresh()
  const { everySeconds, goodRun } = drill.canaries
  const waitSeconds = FIRST_SUCCESS_SECONDS + goodRun * Math.max(0, ...Object.values(everySeconds))
  let isGood: boolean | undefined
  const servicesAreGood = async (): Promise<boolean> =>
    (isGood ??= await pollUntil(() => monitor.servicesAreGood(), waitSeconds, runtime, signal))
  const checkGuard = async (guard: Drill['require'][number]): Promise<GuardResult> => {
    switch (guard) {
      case 'canaries-good':
        if (await servicesAreGood()) return [true, 'all test clients are served']
        return [false, 'a test client fails before any fault was injected']
      case 'quorums-full':
        return checkQuorumsAreFull(setup, monitor)
      case 'business-hours':
        return [setup.isBusinessHours(), 'Monday to Friday, 9 to 17 here']
      default:
        return confirmOnCallInformed(setup)
    }
  }
  for (const guard of drill.require) requireGuard(guard, await checkGuard(guard), context)
  await requireRestorableBackups(context)
  const willInjectFault = drill.mode !== 'readiness' && drill.phases.some(({ kind }) => kind === 'fault')
  const rule = monitor.findViolatedQuorumRule()
  if (rule && willInjectFault) {
    const reason = `${nameQuorums([rule.quorum ?? ''])}: fewer than ${rule.below} are healthy before any fault`
    recorder.abort(reason)
    throw new PhaseEnd('failed', reason)
  }
  // Always wait for the registry's services to work, so that the drill's measurements start from a healthy state.
  await servicesAreGood()
}

function checkQuorumsAreFull(setup: DrillContext, monitor: DrillMonitor): GuardResult {
  if (setup.quorums.length === 0) return [true, 'the playbook has no quorum, so only clients are checked']
  const counts = monitor.memberCounts()
  if (Object.keys(counts).length === 0) return [false, 'no member answered']
  const isEveryMemberUp = Object.values(counts).every(({ up, members }) => up === members)
  const problems = [...describeMissingMembers(setup, counts), ...describeOtherVoters(counts, setup.allVoters)]
  const isFull = isEveryMemberUp && problems.length === 0 && monitor.areQuorumsAtFullSize()
  return [isFull, [formatQuorumMemberCounts(counts), ...problems].join('; ')]
}

/**
 * Describes each quorum that has fewer members than the playbook lists.
 * Such a quorum looks healthy, but the drill's fault could take away its majority.
 */
function describeMissingMembers({ quorums }: DrillContext, counts: GroupCounts): readonly string[] {
  const tooSmall = quorums.filter(({ name, voters }) => hasFewerMembersThan(voters.length, counts[name]))
  return tooSmall.map(({ name, voters }) => `${nameQuorums([name])} should have ${voters.length} members`)
}

function describeOtherVoters(inPlaybook: GroupCounts, allVoters: GroupCounts = {}): readonly string[] {
  return Object.entries(allVoters)
    .filter(([name, { up, members }]) => up < members && hasFewerMembersThan(members, inPlaybook[name]))
    .map(([name, all]) => `${formatQuorumMemberCounts({ [name]: all })}, counting those not in the playbook`)
}

function hasFewerMembersThan(expected: number, quorum: GroupCounts[string] | undefined): boolean {
  return quorum !== undefined && quorum.members < expected
}

async function confirmOnCallInformed({ drill, answer: askOperator }: DrillContext): Promise<GuardResult> {
  if (drill.mode === 'rehearse' || drill.mode === 'readiness') return [null, 'not asked in this mode']
  const { by: operator, answer: reply } = await askOperator({
    id: 'on-call',
    title: 'Confirm that the on-call engineer knows about the drill',
    kind: 'manual',
    prompt: 'Does the on-call engineer know that this drill begins?',
    expect: { ok: 'boolean' },
  })
  return [isObject(reply) && reply['ok'] === true, `answered by ${operator}`]
}
