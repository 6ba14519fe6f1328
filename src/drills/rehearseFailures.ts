import type { RehearsalResult } from '../plan/rehearsed.ts'
import type { Plan } from '../plan/step.ts'
import type { DrillOutcome } from '../run/drillEvent.ts'
import { computeDrillState } from './engine/state.ts'
import type { Event } from '../run/event.ts'
import { readFactsFromHosts } from '../run/observe.ts'
import { openSessions, type World } from '../run/world.ts'
import type { Estate } from '../twin/estate.ts'
import { type CallCounter, type Fault, faultKinds, ControllerKilled, injectFault } from '../twin/faults.ts'
import type { Io } from '../workflow/terminal/io.ts'
import {
  type FaultSampling,
  sampleIntegers,
  mulberry32,
  createSimulatedHosts,
} from '../workflow/review/rehearsal.ts'
import { buildPlaceholderAnswers } from './answers.ts'
import { createSimulatedWorld, runDrillSegment } from './runSegment.ts'
import type { ValidDrill } from './load.ts'

interface SimulationResult {
  readonly events: readonly Event[]
  readonly outcome: DrillOutcome
  readonly calls: number
  /** Faults that remain active after all undo timers have fired, as in 'd1: stop-1'. */
  readonly on: readonly string[]
}

const LONGEST_TIMER_MS = 7 * 86_400_000

/**
 * Simulates a drill once without errors, then repeatedly with failures injected into the controller's calls, resuming
 * each time like `drill resume`. Verifies that no fault stays active, however the drill ends.
 */
export async function rehearseDrillFaults(
  loaded: ValidDrill,
  draw: FaultSampling,
  io: Io,
): Promise<{ readonly events: readonly Event[]; readonly rehearsed: RehearsalResult }> {
  const { estate } = await createSimulatedHosts(loaded.playbook, loaded.playbook)
  const baseline = await simulateDrill(loaded, estate, [], io)
  const faults = baseline.calls * faultKinds.length
  const drawn = [...sampleIntegers(faults, draw.most === 0 ? faults : draw.most, draw.seed)].sort(
    (a, b) => a - b,
  )
  const faultByIndex = (number: number): Fault => ({
    at: Math.floor(number / faultKinds.length),
    kind: faultKinds[number % faultKinds.length] ?? 'exit-1',
  })
  const random = mulberry32(draw.seed)
  const pairs = Array.from({ length: draw.pairs ?? 0 }, () => {
    const first = faultByIndex(Math.floor(random() * faults))
    const left = (baseline.calls - first.at) * faultKinds.length
    return [first, faultByIndex(Math.floor(random() * left))]
  })
  const stuck: string[] = []
  let early = 0
  let completed = 0
  for (const injected of [...drawn.map(number => [faultByIndex(number)]), ...pairs]) {
    draw.tell?.(++completed, drawn.length + pairs.length)
    const description = injected
      .map(({ kind, at }) => `${kind} at call ${at + 1}`)
      .join(', then in what is left of it ')
    const end = await simulateDrill(loaded, estate, injected, io)
    if (end.on.length > 0)
      stuck.push(`${description}: ended ${end.outcome}, and still on: ${end.on.join(', ')}`)
    else if (end.outcome !== 'done') early += 1
  }
  return {
    events: baseline.events,
    rehearsed: {
      from: `hosts as ${loaded.playbook.topology.name} wants them`,
      calls: baseline.calls,
      faults,
      injected: drawn.length,
      ...(pairs.length > 0 && { pairs: pairs.length }),
      seed: draw.seed,
      inDoubt: early,
      stuck: [...baseline.on.map(fault => `undisturbed, and still on: ${fault}`), ...stuck],
      diverged: [],
      wrong: [],
    },
  }
}

/** @param faults one failure to inject per attempt; a final attempt runs without a failure */
async function simulateDrill(
  loaded: ValidDrill,
  before: Estate,
  faults: readonly Fault[],
  io: Io,
): Promise<SimulationResult> {
  const world = createSimulatedWorld(loaded.playbook, structuredClone(before))
  const { hosts, connect } = world
  const drill = { ...loaded.drill, mode: 'rehearse' as const }
  const answers = buildPlaceholderAnswers(drill)
  const events: Event[] = []
  const plans = new Map<string, Plan>()
  let outcome: DrillOutcome = 'stopped'
  let calls = 0
  for (const [part, fault] of [...faults, undefined].entries()) {
    const counted: CallCounter = { count: 0, probes: new Set(), dead: false }
    const failingConnect = injectFault(connect, counted, fault)
    try {
      outcome = await runDrillSegment(
        {
          ...{ of: { ...loaded, drill }, id: 'rehearsal', answers, past: [...events], io },
          emit(event) {
            if (counted.dead) throw new ControllerKilled()
            events.push(event)
          },
          signal: new AbortController().signal,
          kept: phase => plans.get(phase),
          keep: (phase, { plan }) => void plans.set(phase, plan),
        },
        { ...world, connect: failingConnect },
        openSessions(hosts, failingConnect),
        'pretended',
      )
    } catch (error) {
      if (!(error instanceof ControllerKilled)) throw error
      outcome = 'stopped'
    }
    if (part === 0) calls = counted.count
    // A drill that has finished or was aborted on purpose is not resumed.
    if (outcome === 'done' || outcome === 'aborted') break
  }
  const on =
    computeDrillState(events).faults.length === 0 && outcome === 'done'
      ? []
      : await listFaultsActiveAfterUndoTimers(world)
  return { events, outcome, calls, on }
}

async function listFaultsActiveAfterUndoTimers(world: World): Promise<readonly string[]> {
  await world.clock.sleep(LONGEST_TIMER_MS)
  const refs = Object.keys(world.hosts).map(host => ({ fact: 'drill.faults', host }))
  const observed = await readFactsFromHosts(refs, world, openSessions(world.hosts, world.connect))
  return refs.flatMap(({ fact, host }) => {
    const answer = observed.facts.get(`${fact}@${host}`) as
      | { readonly [id: string]: { readonly state: string } }
      | null
      | undefined
    return Object.entries(answer ?? {}).flatMap(([id, { state }]) =>
      state === 'undone' ? [] : [`${host}: ${id}`],
    )
  })
}
