import type { Rehearsed } from '../plan/rehearsed.ts'
import type { Plan } from '../plan/step.ts'
import type { DrillOutcome } from '../run/drillEvent.ts'
import { drillState } from './engine/state.ts'
import type { Event } from '../run/event.ts'
import { observe } from '../run/observe.ts'
import { openSessions, type World } from '../run/world.ts'
import type { Estate } from '../twin/estate.ts'
import { type Calls, type Fault, faultKinds, Killed, withFault } from '../twin/faults.ts'
import type { Io } from '../workflow/terminal/io.ts'
import { type Draw, drawNumbers, mulberry32, simulatedHosts } from '../workflow/review/rehearsal.ts'
import { supposedAnswers } from './answers.ts'
import { createSimulatedWorld, runLiveDrill } from './carry.ts'
import type { ValidDrill } from './load.ts'

interface Carried {
  readonly events: readonly Event[]
  readonly outcome: DrillOutcome
  readonly calls: number
  /** Faults that remain active after all undo timers have fired, as in 'd1: stop-1'. */
  readonly on: readonly string[]
}

const TIMERS_MS = 7 * 86_400_000

/**
 * Simulates a drill once without errors, then repeatedly with failures injected into the controller's calls, resuming
 * each time like `drill resume`. Verifies that no fault stays active, however the drill ends.
 */
export async function rehearseDrillFaults(
  loaded: ValidDrill,
  draw: Draw,
  io: Io,
): Promise<{ readonly events: readonly Event[]; readonly rehearsed: Rehearsed }> {
  const { estate } = await simulatedHosts(loaded.playbook, loaded.playbook)
  const baseline = await carried(loaded, estate, [], io)
  const faults = baseline.calls * faultKinds.length
  const drawn = [...drawNumbers(faults, draw.most === 0 ? faults : draw.most, draw.seed)].sort(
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
    const end = await carried(loaded, estate, injected, io)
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
async function carried(
  loaded: ValidDrill,
  before: Estate,
  faults: readonly Fault[],
  io: Io,
): Promise<Carried> {
  const world = createSimulatedWorld(loaded.playbook, structuredClone(before))
  const { hosts, connect } = world
  const drill = { ...loaded.drill, mode: 'rehearse' as const }
  const answers = supposedAnswers(drill)
  const events: Event[] = []
  const plans = new Map<string, Plan>()
  let outcome: DrillOutcome = 'stopped'
  let calls = 0
  for (const [part, fault] of [...faults, undefined].entries()) {
    const counted: Calls = { count: 0, probes: new Set(), dead: false }
    const failingConnect = withFault(connect, counted, fault)
    try {
      outcome = await runLiveDrill(
        {
          ...{ of: { ...loaded, drill }, id: 'rehearsal', answers, past: [...events], io },
          emit(event) {
            if (counted.dead) throw new Killed()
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
      if (!(error instanceof Killed)) throw error
      outcome = 'stopped'
    }
    if (part === 0) calls = counted.count
    // A drill that has finished or was aborted on purpose is not resumed.
    if (outcome === 'done' || outcome === 'aborted') break
  }
  const on = drillState(events).faults.length === 0 && outcome === 'done' ? [] : await stillOn(world)
  return { events, outcome, calls, on }
}

async function stillOn(world: World): Promise<readonly string[]> {
  await world.clock.sleep(TIMERS_MS)
  const refs = Object.keys(world.hosts).map(host => ({ fact: 'drill.faults', host }))
  const observed = await observe(refs, world, openSessions(world.hosts, world.connect))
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
