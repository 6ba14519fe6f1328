import { beforeAll, describe, expect, it } from 'vitest'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { addSafetyFindings } from '../../../../src/workflow/observe/quorumGuard.ts'
import { observeHosts } from '../../../../src/workflow/observe/observation.ts'
import { canonicalJson } from '../../../../src/plan/canonical.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import type { Event } from '../../../../src/run/event.ts'
import { createRedact } from '../../../../src/run/redact.ts'
import { openSessions } from '../../../../src/run/runtime.ts'
import { createVirtualClock } from '../../../../src/simulator/clock.ts'
import { connectSimulator } from '../../../../src/simulator/connect.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun, type SimulationSetup } from '../../../../src/simulator/simulateRun.ts'
import { renderRunSummary } from '../../../../src/views/summary.ts'
import { changes, playbooksOf } from '../../../e2e/changes/changes.ts'
import { example } from '../../../simulation/sweep/examples.ts'

/** Engines are to be upgraded, and one of three managers is dead: with each of the two others the swarm would stand still. */
const change = changes.find(one => one.name === 'upgrade-engines')
let topology: Topology
let setup: SimulationSetup

beforeAll(async () => {
  if (!change) throw new Error('the change is gone')
  topology = (await playbooksOf(change)).after.topology
  const made = await example(change.name)
  const simulation: Simulation = structuredClone(made.setup.simulation)
  const dead = simulation.hosts['m3']
  if (dead) dead.up = false
  setup = { ...made.setup, simulation }
})

async function planned(of: Topology) {
  const clock = createVirtualClock(setup.simulation.clockMs)
  const connect = connectSimulator(structuredClone(setup.simulation), setup.simulators, clock, {
    guardProbes: true,
  })
  const ask = (): Promise<never> => Promise.reject(new Error('planning asks nobody'))
  const runtime = { ...setup, hosts: of.hosts, connect, clock, ask, redact: createRedact() }
  const observation = await observeHosts(of, 'playbook', products, runtime, openSessions(of.hosts, connect), {
    without: ['m3'],
  })
  return addSafetyFindings(observation, ['m3'], of)
}

describe('a step that would cost a group its majority', () => {
  it('is refused, with the step, the group and the way to override it', async () => {
    const { plan, findings } = await planned(topology)
    const found = findings.filter(one => one.code === 'RB0868')
    expect(found.map(({ severity }) => severity)).toEqual(found.map(() => 'error'))
    expect(found[0]?.message).toBe(
      'step docker.upgrade@m1 would leave swarm managers without a quorum: only 1 of 3 members would be up',
    )
    expect(found[0]?.help).toContain('accept RB0868')
    // And nothing does it: the run ends with the step held back.
    const { run } = await simulateRun(plan, setup, {})
    expect(run.held?.map(one => one.step)).toContain('docker.upgrade@m1')
    expect(plan.quorums.every(quorum => quorum.mayBreak === undefined)).toBe(true)
  })

  it('runs alone where the playbook overrides it, and plan, journal and report say why', async () => {
    const reason = 'the third manager is replaced next week'
    const { plan, findings, facts } = await planned({ ...topology, accepts: [{ code: 'RB0868', reason }] })
    const output = findings.filter(one => one.code === 'RB0868')
    expect(output.length).toBeGreaterThan(0)
    for (const one of output) {
      expect(one.severity).toBe('note')
      expect(one.message).toContain(`(accepted: ${reason})`)
    }
    expect(canonicalJson(plan)).toContain(`"mayBreak":"${reason}"`)
    expect(forecastPlan(plan, facts).some(one => (one.lowest['swarm raft']?.spare ?? 0) < 0)).toBe(true)
    const { run, events } = await simulateRun(plan, setup, {})
    expect(run.held).toBeUndefined()
    expect(run.steps.get('docker.upgrade@m1')?.state).toBe('done')
    const began = events.find(event => event.kind === 'run-started') as Event & { overrides?: object[] }
    expect(began.overrides).toContainEqual({ quorum: 'swarm raft', reason })
    expect(renderRunSummary({ plan, run, events, next: '' } as never)).toContain(reason)
  })
})
