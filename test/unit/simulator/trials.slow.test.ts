import { describe, expect, it } from 'vitest'
import { listPlanQueries } from '../../../src/plan/refs.ts'
import { readFactsFromHosts } from '../../../src/run/observe.ts'
import { createRedact } from '../../../src/run/redact.ts'
import { openSessions } from '../../../src/run/runtime.ts'
import { createVirtualClock } from '../../../src/simulator/clock.ts'
import { connectSimulator } from '../../../src/simulator/connect.ts'
import {
  classifySimulatedRunOutcome,
  serializeSimulationWithoutJobsAndTimestamps,
} from '../../../src/simulator/outcomes.ts'
import { type Simulation, type Simulator, SETTLED_MS } from '../../../src/simulator/simulation.ts'
import { type Fault, faultKinds, toEquivalentFaultBeforeQuery } from '../../../src/simulator/faults.ts'
import {
  simulateRun,
  simulateFromCheckpoint,
  type SimulationSetup,
} from '../../../src/simulator/simulateRun.ts'
import { createFaultCaseRunner } from '../../../src/simulator/trials.ts'
import type { Plan } from '../../../src/plan/step.ts'
import { example } from '../../simulation/sweep/examples.ts'
import { join, short, toySimulator, toyPlan, toySetup } from '../../support/toy.ts'

const two = ['a', 'b']

/** Every one of these faults the short way, then from beginning to end: cases that have not the same end, and how many have each end. */
async function compared(
  plan: Plan,
  setup: SimulationSetup,
  isWanted: (fault: Fault) => boolean = () => true,
) {
  const trials = await createFaultCaseRunner(plan, setup, {})
  const final = serializeSimulationWithoutJobsAndTimestamps(trials.faultFreeRun.simulation)
  const faults = Array.from({ length: trials.faultFreeRun.calls.count }, (_, at) => at)
    .flatMap(at => faultKinds.map((kind): Fault => ({ at, kind })))
    .filter(
      fault => isWanted(fault) && toEquivalentFaultBeforeQuery(fault, trials.faultFreeRun.calls) === fault,
    )
  const ends: { [kind: string]: number } = {}
  /** A leak is told once: what follows from a rest was looked through when it was played. */
  const told = new Set(trials.faultFreeRun.leaks)
  const unlike: unknown[] = []
  for (const fault of faults) {
    const short = await trials.simulate([fault])
    const long = await simulateRun(plan, setup, {}, fault)
    const end = classifySimulatedRunOutcome(plan, final, long)
    ends[end.kind] = (ends[end.kind] ?? 0) + 1
    for (const leak of short.leaks) told.add(leak)
    const isTold =
      long.leaks.every(leak => told.has(leak)) && short.leaks.every(leak => long.leaks.includes(leak))
    if (!isTold || JSON.stringify(short.end) !== JSON.stringify(end))
      unlike.push({ fault, short, end, leaks: long.leaks })
  }
  return { unlike, ends, leaks: [...told] }
}

describe('a case that begins and ends where others have been', () => {
  it('ends as it does when it is played from start to end', async () => {
    const { unlike, ends } = await compared(toyPlan(two), toySetup(two))
    expect(unlike).toEqual([])
    expect(Object.keys(ends)).toEqual(['recovered'])
  })

  it('has it too where a step takes half done for done', async () => {
    const early: Simulator = (line, host, simulation) => {
      const state = simulation.hosts[host]?.state as { version?: string }
      if (line.argv[1] === 'upgrade') state.version = line.argv[2] ?? ''
      return toySimulator(line, host, simulation)
    }
    const plan = toyPlan(two)
    const steps = plan.steps.map(step =>
      step.kind === 'web.upgrade'
        ? { ...short(step), goal: [{ fact: 'web.member', host: step.host, is: { version: '2' } }] }
        : step,
    )
    const { unlike, ends } = await compared({ ...plan, steps }, { ...toySetup(two), simulators: [early] })
    expect(unlike).toEqual([])
    expect(ends['diverged']).toBeGreaterThan(0)
  })

  it('has it too where only a person can tell, and where a secret is seen', async () => {
    const open = join('a', [])
    const blind = {
      ...open,
      inDoubt: 'ask' as const,
      goal: [],
      requires: [],
      run: [...open.run, { exec: { argv: ['web', 'show', 'tok-12345-secret'] }, timeoutSeconds: 5 }],
    }
    const setup = { ...toySetup(['a']), simulatorOptions: { forgetJobs: true } }
    const { unlike, ends, leaks } = await compared({ ...toyPlan(['a']), steps: [blind] }, setup)
    expect(unlike).toEqual([])
    expect(ends['needs-operator']).toBeGreaterThan(0)
    expect(leaks).toEqual(['argv of web'])
  })

  it('has it too on a whole cluster', async () => {
    const { plan, setup } = await example('minimal')
    const { unlike, ends } = await compared(plan, setup, ({ at, kind }) => (at + kind.length) % 9 === 0)
    expect(unlike).toEqual([])
    expect(ends['recovered']).toBeGreaterThan(10)
  })
})

/** All that a plan asks, answered at this moment of the simulation's time. */
async function answers(plan: Plan, setup: SimulationSetup, simulation: Simulation, nowMs: number) {
  const clock = createVirtualClock(nowMs)
  const connect = connectSimulator(structuredClone(simulation), setup.simulators, clock)
  const ask = (): Promise<never> => Promise.reject(new Error('nobody is there'))
  const runtime = { ...setup, hosts: plan.hosts, connect, clock, ask, redact: createRedact() }
  return (await readFactsFromHosts(listPlanQueries(plan), runtime, openSessions(plan.hosts, connect))).facts
}

it.each(['dtr-ha', 'upgrade-dtr'])(
  'what was done to the hosts of %s has settled when it is said to have',
  async name => {
    const { plan, setup } = await example(name)
    const rests: { readonly simulation: Simulation; readonly nowMs: number }[] = []
    await simulateFromCheckpoint(plan, setup, {}, [], {
      atRest({ simulation, nowMs }) {
        rests.push({ simulation: structuredClone(simulation), nowMs })
        return false
      },
    })
    expect(rests.length).toBeGreaterThan(8)
    for (const { simulation, nowMs } of rests) {
      const [settled, later] = [nowMs + SETTLED_MS, nowMs + 100 * SETTLED_MS]
      expect(await answers(plan, setup, simulation, later)).toEqual(
        await answers(plan, setup, simulation, settled),
      )
    }
  },
)
