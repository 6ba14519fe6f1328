import { planDigest } from '../../plan/canonical.ts'
import { isRepairPhase, nameStage, type Phase } from '../../plan/drill.ts'
import { listPlanQueries } from '../../plan/refs.ts'
import type { HostName, Json } from '../../plan/step.ts'
import { type ActiveFault, filterEventsOfRun } from './state.ts'
import {
  type Answer,
  type PhaseContext,
  sleepUnlessStopped,
  PhaseEnd,
  type PhasePlan,
  pollUntil,
} from './context.ts'
import { formatQuorumMemberCounts, getObservedFaults, readHostFaults } from './watch.ts'
import { executePlan } from '../../run/execute.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { monotonicMs } from '../../run/runtime.ts'
import { isObject } from '../../plan/check.ts'
import { summarizeFailure } from '../../views/failure.ts'
import { MAX_REPAIR_STAGES } from '../../workflow/repair/stages.ts'

const SOAK_POLL_MS = 1_000
/** When a simulation cannot predict a fault's effect, the drill pretends to detect the fault after this many seconds. */
const ASSUMED_DETECTION_SECONDS = 20

/** Runs one drill phase. @throws PhaseEnd if it fails or is stopped, Unanswered if a prompt gets no answer */
export async function runPhase(phase: Phase, context: PhaseContext): Promise<void> {
  const { setup, record, monitor, signal, state } = context
  const { runtime } = setup
  switch (phase.kind) {
    case 'backup':
    case 'fault':
      return executeStages(phase, context)
    case 'detect': {
      if (phase.by === 'human') {
        const { by, answer } = await waitForAnswer(phase, context)
        record({ kind: 'detected', by, detail: formatAnswer(answer) })
        return
      }
      const hasProblem = (): boolean => monitor.firstProblem() !== undefined
      const isAssumed = setup.whyEffectIsUnknown !== undefined
      const seconds = isAssumed ? ASSUMED_DETECTION_SECONDS : phase.timeoutSeconds
      const wasDetected = await pollUntil(hasProblem, seconds, runtime, signal)
      if (!wasDetected && !isAssumed)
        throw new PhaseEnd('failed', `no failure was detected within ${phase.timeoutSeconds} s`)
      record({ kind: 'detected', by: 'monitor', detail: monitor.firstProblem() ?? 'assumed' })
      return
    }
    case 'declare': {
      const { by, answer } = await waitForAnswer(phase, context)
      const isDeclined = answer === false || (isObject(answer) && answer['ok'] === false)
      if (isDeclined) throw new PhaseEnd('stopped', `${by} said no`)
      record({ kind: 'declared', by, detail: formatAnswer(answer) })
      return
    }
    case 'recover':
    case 'failback':
      if (phase.recipe === 'undo') return runUndoPhase(phase.hosts, phase.id, context)
      if (phase.undoFaults && state().faults.length > 0) await undoActiveFaults(context, phase.id)
      return executeStages(phase, context)
    case 'verify': {
      const isHealthy = (): boolean =>
        monitor.servicesAreGood() &&
        (phase.groups === 'full' ? monitor.areQuorumsAtFullSize() : monitor.groupsHaveMajority())
      await monitor.refresh()
      const becameHealthy = await pollUntil(isHealthy, phase.withinSeconds, runtime, signal)
      const unhealthyError = (problem: string) => {
        const clients = monitor.listBadServices().map(service => `the test client '${service}' is not served`)
        const signs = [...clients, formatQuorumMemberCounts(monitor.memberCounts())]
        return new PhaseEnd('failed', `${problem}: ${signs.filter(sign => sign !== '').join('; ')}`)
      }
      if (!becameHealthy) throw unhealthyError(`not healthy after ${phase.withinSeconds} s`)
      const endMs = monotonicMs(runtime.clock) + phase.soakSeconds * 1000
      while (monotonicMs(runtime.clock) < endMs) {
        if (!isHealthy()) throw unhealthyError('the cluster was healthy, but has failed again')
        await sleepUnlessStopped(SOAK_POLL_MS, runtime, signal)
      }
      return
    }
    case 'manual': {
      const { by, answer } = await waitForAnswer(phase, context)
      record({ kind: 'manual', phase: phase.id, by, answer })
      for (const [name, wanted] of Object.entries(phase.passesWith ?? {})) {
        const given = isObject(answer) ? answer[name] : undefined
        if (given !== wanted)
          throw new PhaseEnd(
            'failed',
            `'${name}' should be ${wanted}, and ${by} answered ${JSON.stringify(given)}`,
          )
      }
      return
    }
    default:
      return setup.runSparePhase?.(phase, context)
  }
}

async function waitForAnswer(phase: Phase, { setup, signal }: PhaseContext): Promise<Answer> {
  const answer = await setup.answer(phase)
  await sleepUnlessStopped((answer.afterSeconds ?? 0) * 1000, setup.runtime, signal, setup.maxSleepMs)
  return answer
}

/** Plans and runs a drill phase. A repair phase runs one plan ("stage") after another, until nothing is left to repair. */
async function executeStages(phase: Phase, context: PhaseContext): Promise<void> {
  const { setup, signal } = context
  for (let stage = 1; stage <= (isRepairPhase(phase) ? MAX_REPAIR_STAGES : 1); stage++) {
    const name = nameStage(phase, stage)
    const planned = await setup.planOf(phase, name).catch((error: unknown) => {
      if (!(error instanceof Error)) throw error
      throw new PhaseEnd(signal.aborted ? 'stopped' : 'failed', error.message)
    })
    if (!planned) return
    await executePhasePlan(phase, `${setup.id}.${name}`, planned, context)
  }
}

export async function executePhasePlan(
  phase: Phase,
  run: string,
  planned: PhasePlan,
  context: PhaseContext,
): Promise<void> {
  const { setup, events, record, emit, signal, state } = context
  const { sessions } = setup
  const { plan, runtime = setup.runtime, assumption } = planned
  if (assumption) record(assumption)
  record({
    kind: 'planned',
    phase: phase.id,
    plan: planDigest(plan),
    steps: plan.steps.map(({ id, host, title }) => ({ step: id, host, title })),
    ...(planned.restores && { restores: planned.restores }),
  })
  const faultsByStep = new Map(planned.faults.map(fault => [fault.step, fault]))
  const past = filterEventsOfRun(events, run)
  // A drill can be interrupted between injecting a fault and recording it. When resuming, add those missing records.
  for (const event of past) {
    const injected = event.kind === 'step-done' ? faultsByStep.get(event.step) : undefined
    if (injected && !events.some(other => other.kind === 'fault' && other.fault === injected.fault))
      record(createInjectionEvent(injected))
  }
  const runState = await executePlan(plan, runtime, {
    runId: run,
    past,
    observed: planned.observed,
    width: setup.width,
    ...(setup.continued && { continued: setup.continued }),
    signal,
    sessions,
    emit: event => {
      emit(event)
      if (event.kind !== 'step-done') return
      const injected = faultsByStep.get(event.step)
      if (injected && !state().faults.some(active => active.fault === injected.fault))
        record(createInjectionEvent(injected))
    },
  })
  if (runState.outcome === 'done') return
  const unconfirmedFaults = planned.faults.filter(({ step }) =>
    ['failed', 'in-doubt'].includes(runState.steps.get(step)?.state ?? ''),
  )
  await recordPossiblyActiveFaults(unconfirmedFaults, context)
  const [step, failed] = [...runState.steps].find(([, stepState]) => stepState.failure) ?? []
  const title = plan.steps.find(({ id }) => id === step)?.title ?? step
  const outcome = runState.outcome ?? 'stopped'
  const reason = failed?.failure ? `${title}: ${summarizeFailure(failed.failure)}` : `the run ${outcome}`
  throw new PhaseEnd(outcome === 'failed' ? 'failed' : 'stopped', reason)
}

const createInjectionEvent = ({ fault, host }: ActiveFault) =>
  ({ kind: 'fault', fault, host, state: 'on', by: 'drill' }) as const

/**
 * When injecting faults fails, some faults may have taken effect anyway. This asks the hosts, and logs each fault as active
 * unless its host confirms that the fault is not active.
 */
async function recordPossiblyActiveFaults(faults: PhasePlan['faults'], context: PhaseContext): Promise<void> {
  const { setup, record } = context
  if (faults.length === 0) return
  const hosts = faults.map(({ host }) => host)
  const { facts } = await readHostFaults(hosts, setup.runtime, setup.sessions)
  for (const { fault, host } of faults) {
    const hostFaults = getObservedFaults(facts, host)
    const isHostSilent = hostFaults === undefined
    const isActiveOrAboutToBe = ['on', 'armed'].includes(hostFaults?.[fault]?.state ?? '')
    if (isHostSilent || isActiveOrAboutToBe) record(createInjectionEvent({ fault, host }))
  }
}

/** Undoes the faults on these hosts, or on all hosts if the list is empty. @throws PhaseEnd if a fault remains */
async function runUndoPhase(hosts: readonly HostName[], name: string, context: PhaseContext): Promise<void> {
  const isSelected = (host: HostName): boolean => hosts.length === 0 || hosts.includes(host)
  await undoActiveFaults(context, name, isSelected)
  const remainingFaults = context.state().faults.filter(active => isSelected(active.host))
  const faultList = remainingFaults.map(({ fault, host }) => `${fault} on ${host}`).join(', ')
  if (remainingFaults.length > 0)
    throw new PhaseEnd('failed', `these faults could not be undone: ${faultList}`)
}

/** Undoes the faults that the drill injected. On an unreachable host, a local timer undoes them later. */
export async function undoActiveFaults(
  { setup, state, record, emit, signal }: PhaseContext,
  name: string,
  isSelected: (host: HostName) => boolean = () => true,
): Promise<void> {
  const { runtime, sessions } = setup
  const faults = state().faults.filter(active => isSelected(active.host))
  const plan = setup.undoPlan(faults)
  const refs = listPlanQueries(plan)
  const { facts } = await readFactsFromHosts(refs, runtime, sessions)
  const run = `${setup.id}.undo-${name}.${runtime.clock.now()}`
  const observed = { facts, refs }
  await executePlan(plan, runtime, { runId: run, observed, width: setup.width, signal, sessions, emit })
  const { facts: after } = await readFactsFromHosts(refs, runtime, sessions)
  for (const { fault, host } of faults) {
    const status = getObservedFaults(after, host)?.[fault]
    if (status?.state === 'undone')
      record({ kind: 'fault', fault, host, state: 'undone', by: 'drill', ...(status.off && { off: true }) })
  }
}

const formatAnswer = (answer: Json): string => (typeof answer === 'string' ? answer : JSON.stringify(answer))
