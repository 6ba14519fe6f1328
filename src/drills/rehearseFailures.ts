import type { Io } from '../adapters/terminal/io.ts'
import type { RehearsalResult } from '../plan/rehearsed.ts'
import type { Plan } from '../plan/step.ts'
import type { DrillOutcome } from '../run/drillEvent.ts'
import type { Event } from '../run/event.ts'
import { openSessions, type Runtime } from '../run/runtime.ts'
import {
  type CallCounter,
  type Fault,
  faultKinds,
  ControllerKilled,
  injectFault,
} from '../simulator/faults.ts'
import type { Simulation } from '../simulator/simulation.ts'
import { type FaultSampling, sampleIntegers, createSeededRandom } from '../workflow/plans/rehearsal.ts'
import { buildSimulatedOperatorAnswers } from './answers.ts'
import { computeDrillState } from './engine/state.ts'
import { getObservedFaults, listActiveFaults, readHostFaults } from './engine/watch.ts'
import type { ValidDrill } from './load.ts'
import { createSimulatedRuntime, runDrillSegment, simulateClusterBeforeDrill } from './runSegment.ts'

interface SimulationResult {
  readonly events: readonly Event[]
  readonly outcome: DrillOutcome
  readonly calls: number
  /** Injected faults that remain active even after the hosts' automatic undo timeouts, each as 'HOST: FAULT'. */
  readonly activeFaults: readonly string[]
}

const LONGEST_TIMER_MS = 7 * 86_400_000

/**
 * Checks that a drill never leaves a host broken, even if runbook itself is interrupted. Simulates the drill many
 * times, each time with different calls to the hosts failing.
 */
export async function rehearseDrillFaults(
  loaded: ValidDrill,
  sampling: FaultSampling,
  io: Io,
): Promise<{ readonly events: readonly Event[]; readonly rehearsed: RehearsalResult }> {
  const simulation = await simulateClusterBeforeDrill(loaded, io)
  const baseline = await simulateDrill(loaded, simulation, [], io)
  const faults = baseline.calls * faultKinds.length
  const sampledIndexes = [
    ...sampleIntegers(faults, sampling.most === 0 ? faults : sampling.most, sampling.seed),
  ].sort((a, b) => a - b)
  const faultByIndex = (number: number): Fault => ({
    at: Math.floor(number / faultKinds.length),
    kind: faultKinds[number % faultKinds.length] ?? 'exit-1',
  })
  const random = createSeededRandom(sampling.seed)
  const pairs = Array.from({ length: sampling.pairs ?? 0 }, () => {
    const first = faultByIndex(Math.floor(random() * faults))
    const remainingFaults = (baseline.calls - first.at) * faultKinds.length
    return [first, faultByIndex(Math.floor(random() * remainingFaults))]
  })
  const stuck: string[] = []
  let endedEarly = 0
  let completed = 0
  for (const injected of [...sampledIndexes.map(number => [faultByIndex(number)]), ...pairs]) {
    sampling.tell?.(++completed, sampledIndexes.length + pairs.length)
    const description = injected
      .map(({ kind, at }) => `${kind} at call ${at + 1}`)
      .join(', then after the resume ')
    const result = await simulateDrill(loaded, simulation, injected, io)
    if (result.activeFaults.length > 0)
      stuck.push(
        `${description}: ended ${result.outcome}, and still active: ${result.activeFaults.join(', ')}`,
      )
    else if (result.outcome !== 'done') endedEarly += 1
  }
  return {
    events: baseline.events,
    rehearsed: {
      from: `hosts with ${loaded.playbook.topology.name} applied`,
      calls: baseline.calls,
      faults,
      injected: sampledIndexes.length,
      ...(pairs.length > 0 && { pairs: pairs.length }),
      seed: sampling.seed,
      inDoubt: endedEarly,
      stuck: [...baseline.activeFaults.map(fault => `still active after a normal run: ${fault}`), ...stuck],
      diverged: [],
      wrong: [],
    },
  }
}

/** Simulates a drill that is interrupted by each of the given failures in turn, and resumed after each. */
async function simulateDrill(
  loaded: ValidDrill,
  before: Simulation,
  faults: readonly Fault[],
  io: Io,
): Promise<SimulationResult> {
  const runtime = createSimulatedRuntime(loaded.playbook, structuredClone(before))
  const { hosts, connect } = runtime
  const drill = { ...loaded.drill, mode: 'rehearse' as const }
  const answers = buildSimulatedOperatorAnswers(drill)
  const events: Event[] = []
  const plans = new Map<string, Plan>()
  let outcome: DrillOutcome = 'stopped'
  let calls = 0
  for (const [attempt, fault] of [...faults, undefined].entries()) {
    const callCounter: CallCounter = { count: 0, probes: new Set(), dead: false }
    const failingConnect = injectFault(connect, callCounter, fault)
    try {
      outcome = await runDrillSegment(
        {
          ...{ validDrill: { ...loaded, drill }, id: 'rehearsal', answers, past: [...events], io },
          emit(event) {
            if (callCounter.dead) throw new ControllerKilled()
            events.push(event)
          },
          signal: new AbortController().signal,
          readPhasePlan: phase => plans.get(phase),
          savePhasePlan: (phase, { plan }) => void plans.set(phase, plan),
        },
        { ...runtime, connect: failingConnect },
        openSessions(hosts, failingConnect),
        'simulated',
      )
    } catch (error) {
      if (!(error instanceof ControllerKilled)) throw error
      outcome = 'stopped'
    }
    if (attempt === 0) calls = callCounter.count
    // A drill that has finished or was aborted on purpose is not resumed.
    if (outcome === 'done' || outcome === 'aborted') break
  }
  const activeFaults =
    computeDrillState(events).faults.length === 0 && outcome === 'done'
      ? []
      : await listFaultsRemainingAfterAutoUndo(runtime)
  return { events, outcome, calls, activeFaults }
}

export async function listFaultsRemainingAfterAutoUndo(runtime: Runtime): Promise<readonly string[]> {
  await runtime.clock.sleep(LONGEST_TIMER_MS)
  const hosts = Object.keys(runtime.hosts)
  const { facts } = await readHostFaults(hosts, runtime, openSessions(runtime.hosts, runtime.connect))
  return [
    ...listActiveFaults(facts, hosts).map(({ fault, host }) => `${host}: ${fault}`),
    ...hosts
      .filter(host => getObservedFaults(facts, host) === undefined)
      .map(host => `${host}: unknown, since the host does not answer`),
  ]
}
