import type { Fact } from '../../../src/plan/fact.ts'
import type { Plan, Step } from '../../../src/plan/step.ts'
import type { Event } from '../../../src/run/event.ts'
import { executePlan } from '../../../src/run/execute.ts'
import type { Run } from '../../../src/run/fold.ts'
import { createRedact } from '../../../src/run/redact.ts'
import type { ExecuteOptions } from '../../../src/run/stepContext.ts'
import type { Runtime } from '../../../src/run/runtime.ts'
import { createVirtualClock } from '../../../src/simulator/clock.ts'
import { connectSimulator } from '../../../src/simulator/connect.ts'
import type { Simulation, Simulator } from '../../../src/simulator/simulation.ts'
import type { SimulationSetup } from '../../../src/simulator/simulateRun.ts'
import { toySimulation } from '../../support/toy.ts'

/** A counter by name: 'number add x' counts it up, which a second time would be one too many. */
const fact: Fact = {
  name: 'number',
  about: 'the number, null when there is none',
  scope: 'host',
  probe: args => ({ argv: ['number', 'show', typeof args === 'string' ? args : ''] }),
  parse: ({ code, stdout }) => (code !== 0 ? undefined : stdout === '' ? null : Number(stdout)),
  shellCheck: (_, is) => ({
    holds: typeof is === 'number' ? `0|${is}|*` : '0||*',
    known: ['0|[0-9]*|', '0||'],
  }),
}
export const simulator: Simulator = ({ argv }, host, simulation) => {
  const [program, verb, name = ''] = argv
  if (program !== 'number') return undefined
  const state = simulation.hosts[host]?.state ?? {}
  if (verb === 'show')
    return { code: 0, stdout: name in state ? JSON.stringify(state[name]) : '', stderr: '' }
  if (verb === 'fail') return { code: 3, stdout: '', stderr: 'no' }
  if (verb === 'idle') return { code: 0, stdout: '', stderr: '' }
  if (verb === 'late' && !('isTime' in state)) return { code: 4, stdout: '', stderr: 'not yet' }
  state[name] = Number(state[name] ?? 0) + 1
  return { code: 0, stdout: 'counted\n', stderr: '' }
}
export const step = (name: string, needs: readonly string[], changes: Partial<Step> = {}): Step => ({
  id: name,
  kind: 'number.add',
  title: name,
  section: '',
  host: 'a',
  needs,
  requires: needs.map(need => ({ fact: 'number', host: 'a', args: need, is: 1 })),
  during: [],
  goal: [{ fact: 'number', host: 'a', args: name, is: 1 }],
  run: [{ exec: { argv: ['number', 'add', name] }, timeoutSeconds: 5 }],
  withinSeconds: 5,
  takes: { p50Seconds: 1, p90Seconds: 1 },
  risk: 'none',
  inDoubt: 'repeat',
  ...changes,
})
export const setup: SimulationSetup = {
  simulation: toySimulation(['a']),
  simulators: [simulator],
  facts: new Map([[fact.name, fact]]),
  secret: () => '',
  file: () => '',
  width: 10,
}

/** One run without anything between it and the simulator. */
export async function go(
  plan: Plan,
  {
    simulation = structuredClone(setup.simulation),
    heard = [],
    runtime: changes = {},
    ...options
  }: Partial<ExecuteOptions> & { simulation?: Simulation; heard?: string[]; runtime?: Partial<Runtime> } = {},
): Promise<{ readonly run: Run; readonly events: readonly Event[]; readonly simulation: Simulation }> {
  const clock = createVirtualClock(0)
  const connect = connectSimulator(simulation, [simulator], clock, {
    heard: (_, { argv }, how) => heard.push(`${how} ${argv.slice(1).join(' ')}`),
  })
  const runtime: Runtime = {
    ...{ hosts: plan.hosts, connect, facts: setup.facts, clock, redact: createRedact() },
    ...{ secret: () => '', file: () => '', ask: () => Promise.reject(new Error('nobody')) },
    ...changes,
  }
  const events: Event[] = []
  const run = await executePlan(plan, runtime, {
    ...{ runId: 'R', observed: { facts: new Map(), refs: [] }, width: 10 },
    ...{ signal: new AbortController().signal, emit: (event: Event) => events.push(event) },
    ...options,
  })
  return { run, events, simulation }
}
