import { beforeAll, describe, expect, it } from 'vitest'
import { ensureEngineState } from '../../../../src/simulated/state/docker.ts'
import { getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import type { Plan } from '../../../../src/plan/step.ts'
import { computeQuorumMargins } from '../../../../src/plan/quorum.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { type SimulatedRun, simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { example, observe, planOf, createSetup } from './onSimulator.ts'
import { rowsOf } from '../../../support/members.ts'

const topology = example('dtr-ha')
const ids = (topology.dtr?.replicas ?? []).map(one => one.id).sort()
const failed = ({ run }: SimulatedRun) =>
  [...run.steps].flatMap(([id, step]) => (step.failure ? [[id, step.failure.why]] : []))
const again = (simulation: Simulation): Simulation => {
  const copy = structuredClone(simulation)
  for (const host of Object.values(copy.hosts)) host.jobs = {}
  return copy
}
const carry = (plan: Plan, simulation: Simulation) =>
  simulateRun(plan, createSetup(topology, simulation), { guardProbes: true })
/** Nine containers each, every table on every member, nothing left of a bootstrapper. */
const isWhole = (simulation: Simulation): boolean =>
  (topology.dtr?.replicas ?? []).every(({ host, id }) => {
    const names = Object.keys(ensureEngineState(simulation, host).containers)
    return names.filter(name => name.endsWith(`-${id}`)).length === 9 && !names.includes('dtr-phase2')
  }) &&
  Object.values(getSimulatedDtr(simulation)?.members ?? {}).every(one => one.bare !== true) &&
  JSON.stringify(Object.keys(getSimulatedDtr(simulation)?.members ?? {}).sort()) === JSON.stringify(ids)

/** How the last join ends, by what became of its second phase. */
describe.each([
  ['dies before the database hears of it', true, 'exit'],
  ['dies with five of nine containers', 'half', 'exit'],
  ['dies before the database is reconfigured', 'bare', 'exit'],
  ['hangs', 'hangs', 'timeout'],
])('a join whose second phase %s', (_, trouble, why) => {
  let plan: Plan
  let broken: SimulatedRun
  beforeAll(async () => {
    const setup = createSetup(topology)
    plan = planOf(topology, await observe(topology, setup))
    setup.simulation.shared['dtrTrouble'] = { d3: trouble }
    broken = await simulateRun(plan, setup, { guardProbes: true })
  })

  it('fails, and is cleared and done anew when the same plan goes on', async () => {
    expect(failed(broken)).toEqual([['dtr.join@d3', why]])
    const done = await carry(plan, again(broken.simulation))
    expect(failed(done)).toEqual([])
    expect(isWhole(done.simulation)).toBe(true)
  })

  it('is cleared and done anew by a new plan, and told as what it is', async () => {
    const setup = createSetup(topology, again(broken.simulation))
    const facts = await observe(topology, setup)
    const next = planOf(topology, facts)
    if (trouble === 'half' || trouble === 'bare') {
      expect(computeQuorumMargins(next.quorums, facts)['DTR database']).toMatchObject({
        members: 3,
        up: 2,
        spare: 0,
      })
      expect(JSON.stringify(rowsOf(topology, facts, /^DTR/))).toMatch(
        trouble === 'half' ? /5 of 9 containers up/ : /some tables have no copy on/,
      )
    }
    const done = await carry(next, setup.simulation)
    expect(failed(done)).toEqual([])
    expect(isWhole(done.simulation)).toBe(true)
  })
})
