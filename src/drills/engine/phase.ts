import { planDigest } from '../../plan/canonical.ts'
import type { Phase } from '../../plan/drill.ts'
import { listPlanQueries } from '../../plan/refs.ts'
import type { HostName, Json } from '../../plan/step.ts'
import { filterEventsOfRun } from './state.ts'
import {
  type Answer,
  formatGroupCounts,
  type PhaseContext,
  sleepUnlessStopped,
  PhaseEnd,
  type PhasePlan,
  pollUntil,
} from './context.ts'
import { FAULTS_FACT, getObservedFaults } from './watch.ts'
import { execute } from '../../run/execute.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { monotonicMs } from '../../run/world.ts'

const SOAK_POLL_MS = 1_000

/** @throws PhaseEnd if the phase fails or is stopped; Unanswered if a question gets no answer */
export async function runPhase(phase: Phase, context: PhaseContext): Promise<void> {
  const { stage, record, watch, signal, state } = context
  const { world } = stage
  switch (phase.kind) {
    case 'backup':
    case 'fault':
      return executePhasePlan(phase, context)
    case 'detect': {
      if (phase.by === 'human') {
        const { by, answer } = await waitForAnswer(phase, context)
        record({ kind: 'detected', by, detail: formatAnswer(answer) })
        return
      }
      const wasDetected = await pollUntil(
        () => watch.trouble() !== undefined,
        phase.timeoutSeconds,
        world,
        signal,
      )
      if (!wasDetected) throw new PhaseEnd('failed', `nothing was noticed within ${phase.timeoutSeconds} s`)
      record({ kind: 'detected', by: 'monitor', detail: watch.trouble() ?? '' })
      return
    }
    case 'declare': {
      const { by, answer } = await waitForAnswer(phase, context)
      const isDeclined =
        answer === false ||
        (typeof answer === 'object' && answer !== null && (answer as { ok?: Json }).ok === false)
      if (isDeclined) throw new PhaseEnd('stopped', `${by} said no`)
      record({ kind: 'declared', by, detail: formatAnswer(answer) })
      return
    }
    case 'recover':
    case 'failback':
      if (phase.recipe === 'undo') return runUndoPhase(phase.hosts, phase.id, context)
      if (phase.undoFaults && state().faults.length > 0) await undoActiveFaults(context, phase.id)
      return executePhasePlan(phase, context)
    case 'verify': {
      const isHealthy = (): boolean =>
        watch.servicesAreGood() &&
        (phase.groups === 'full' ? watch.groupsAreFull() : watch.groupsHaveMajority())
      await watch.look()
      const becameHealthy = await pollUntil(isHealthy, phase.withinSeconds, world, signal)
      if (!becameHealthy)
        throw new PhaseEnd(
          'failed',
          `not well after ${phase.withinSeconds} s: ${formatGroupCounts(watch.groups())}`,
        )
      const endMs = monotonicMs(world.clock) + phase.soakSeconds * 1000
      while (monotonicMs(world.clock) < endMs) {
        if (!isHealthy())
          throw new PhaseEnd(
            'failed',
            `it was well, and is not any more: ${formatGroupCounts(watch.groups())}`,
          )
        await sleepUnlessStopped(SOAK_POLL_MS, world, signal)
      }
      return
    }
    case 'manual': {
      const { by, answer } = await waitForAnswer(phase, context)
      record({ kind: 'manual', phase: phase.id, by, answer })
      return
    }
  }
}

async function waitForAnswer(phase: Phase, { stage, signal }: PhaseContext): Promise<Answer> {
  const answer = await stage.answer(phase)
  await sleepUnlessStopped((answer.afterSeconds ?? 0) * 1000, stage.world, signal, stage.napMs)
  return answer
}

function formatAnswer(answer: Json): string {
  return typeof answer === 'string' ? answer : JSON.stringify(answer)
}

/** Builds or reloads the plan of a phase and executes it. @throws PhaseEnd if that fails */
async function executePhasePlan(phase: Phase, context: PhaseContext): Promise<void> {
  const { stage, events, record, emit, signal, state } = context
  const { world, sessions } = stage
  const run = `${stage.id}.${phase.id}`
  let planned: PhasePlan
  try {
    planned = await stage.planOf(phase, run)
  } catch (error) {
    if (signal.aborted || !(error instanceof Error)) throw error
    throw new PhaseEnd('failed', error.message)
  }
  const { plan } = planned
  record({
    kind: 'planned',
    phase: phase.id,
    plan: planDigest(plan),
    steps: plan.steps.map(({ id, host, title }) => ({ step: id, host, title })),
  })
  const faultsByStep = new Map(planned.faults.map(fault => [fault.step, fault]))
  const past = filterEventsOfRun(events, run)
  // The drill may have been interrupted after injecting a fault but before recording it.
  for (const event of past) {
    const injected = event.kind === 'step-done' ? faultsByStep.get(event.step) : undefined
    if (injected && !events.some(other => other.kind === 'fault' && other.fault === injected.fault))
      record({ kind: 'fault', fault: injected.fault, host: injected.host, state: 'on', by: 'drill' })
  }
  const ended = await execute(plan, world, {
    runId: run,
    past,
    observed: planned.observed,
    width: stage.width,
    ...(stage.continued && { continued: stage.continued }),
    signal,
    sessions,
    emit: event => {
      emit(event)
      if (event.kind !== 'step-done') return
      const injected = faultsByStep.get(event.step)
      if (injected && !state().faults.some(active => active.fault === injected.fault))
        record({ kind: 'fault', fault: injected.fault, host: injected.host, state: 'on', by: 'drill' })
    },
  })
  if (ended.outcome === 'done') return
  await recordPossiblyActiveFaults(
    planned.faults.filter(({ step }) => ['failed', 'in-doubt'].includes(ended.steps.get(step)?.state ?? '')),
    context,
  )
  const [step, failed] = [...ended.steps].find(([, stepState]) => stepState.failure) ?? []
  const reason = failed?.failure === undefined ? '' : `: ${step ?? ''}: ${failed.failure.why}`
  throw new PhaseEnd(
    ended.outcome === 'failed' ? 'failed' : 'stopped',
    `the run ${ended.outcome ?? 'stopped'}${reason}`,
  )
}

/** Records faults whose injection step failed or has an unknown result as active, unless the host reports otherwise. */
async function recordPossiblyActiveFaults(
  faults: PhasePlan['faults'],
  { stage, record }: PhaseContext,
): Promise<void> {
  if (faults.length === 0) return
  const queries = faults.map(({ host }) => ({ fact: FAULTS_FACT, host }))
  const { facts } = await readFactsFromHosts(queries, stage.world, stage.sessions)
  for (const { fault, host } of faults) {
    const hostFaults = getObservedFaults(facts, host)
    if (hostFaults === undefined || ['on', 'armed'].includes(hostFaults[fault]?.state ?? ''))
      record({ kind: 'fault', fault, host, state: 'on', by: 'drill' })
  }
}

/** Undoes the faults on these hosts, or on all hosts if the list is empty. @throws PhaseEnd if a fault remains */
async function runUndoPhase(
  hosts: readonly HostName[],
  phaseName: string,
  context: PhaseContext,
): Promise<void> {
  const isSelected = (host: HostName): boolean => hosts.length === 0 || hosts.includes(host)
  await undoActiveFaults(context, phaseName, isSelected)
  const remaining = context.state().faults.filter(active => isSelected(active.host))
  if (remaining.length > 0)
    throw new PhaseEnd(
      'failed',
      `not undone: ${remaining.map(active => `${active.fault} on ${active.host}`).join(', ')}`,
    )
}

/** Faults on unreachable hosts are left to the undo timers on those hosts. */
export async function undoActiveFaults(
  { stage, state, record, emit, signal }: PhaseContext,
  name: string,
  isSelected: (host: HostName) => boolean = () => true,
): Promise<void> {
  const { world, sessions } = stage
  const faults = state().faults.filter(active => isSelected(active.host))
  const plan = stage.undoPlan(faults, 'drill')
  const refs = listPlanQueries(plan)
  const { facts } = await readFactsFromHosts(refs, world, sessions)
  const run = `${stage.id}.undo-${name}.${world.clock.now()}`
  await execute(plan, world, {
    ...{ runId: run, observed: { facts, refs }, width: stage.width, signal, sessions, emit },
  })
  const { facts: after } = await readFactsFromHosts(refs, world, sessions)
  for (const { fault, host } of faults) {
    const status = getObservedFaults(after, host)?.[fault]
    if (status?.state === 'undone')
      record({ kind: 'fault', fault, host, state: 'undone', by: 'drill', ...(status.off && { off: true }) })
  }
}
