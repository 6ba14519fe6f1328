import { beforeAll, describe, expect, it } from 'vitest'
import { ensureEngineState } from '../../../../src/simulated/state/docker.ts'
import { getSimulatedDtr, type SimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import type { Plan } from '../../../../src/plan/step.ts'
import { registrationFact } from '../../../../src/products/dtr/registration.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { listDueSteps } from '../dueSteps.ts'
import { example, observe, planOf, createSetup } from './onSimulator.ts'

const topology = example('minimal')
const { host = '', id = '' } = topology.dtr?.replicas[0] ?? {}
const dtrOf = (simulation: Simulation) => getSimulatedDtr(simulation) as SimulatedDtr

async function run(plan: Plan, before: Simulation) {
  const copy = structuredClone(before)
  for (const state of Object.values(copy.hosts)) state.jobs = {}
  const { run, simulation } = await simulateRun(plan, createSetup(topology, copy), { guardProbes: true })
  return { simulation, failed: [...run.steps].flatMap(([step, { failure }]) => (failure ? step : [])) }
}

async function planAnew(simulation: Simulation) {
  const facts = await observe(topology, createSetup(topology, simulation))
  const plan = planOf(topology, facts)
  return { plan, work: listDueSteps(plan, facts) }
}

describe('an installer that fails at its registration with UCP', () => {
  let firstPlan: Plan
  let broken: Simulation
  beforeAll(async () => {
    const { simulation } = createSetup(topology)
    firstPlan = (await planAnew(simulation)).plan
    simulation.shared['dtrTrouble'] = { [host]: 'unregistered' }
    const first = await run(firstPlan, simulation)
    expect(first.failed).toEqual([`dtr.install@${host}`])
    broken = first.simulation
    dtrOf(broken).repositories.push('team/pushed-meanwhile')
  })

  const situations: [string, (simulation: Simulation) => void][] = [
    ['is starting', () => undefined],
    ['runs', simulation => (simulation.clockMs += 60_000)],
    [
      'was stopped',
      simulation => {
        for (const [name, container] of Object.entries(ensureEngineState(simulation, host).containers))
          if (name.endsWith(id)) container.exitCode = 0
      },
    ],
    [
      'runs on a host that has rebooted',
      simulation => {
        simulation.clockMs += 60_000
        Reflect.deleteProperty(simulation.hosts[host]?.files ?? {}, `/run/runbook-dtr-${id}`)
      },
    ],
  ]
  describe.each(situations)('while the replica %s', (_, change) => {
    it.each(['the same', 'a new'])('is made up for by %s plan, which keeps the registry', async which => {
      const simulation = structuredClone(broken)
      change(simulation)
      const done = await run(which === 'a new' ? (await planAnew(simulation)).plan : firstPlan, simulation)
      expect(done.failed).toEqual([])
      expect(dtrOf(done.simulation).unregistered).toBeUndefined()
      expect(dtrOf(done.simulation).repositories).toContain('team/pushed-meanwhile')
      expect((await planAnew(done.simulation)).work).toEqual([])
    })
  })
})

describe('the registration in UCP’s configuration', () => {
  const parse = (stdout: string, code = 0) =>
    registrationFact.parse({ code, stdout, stderr: '' }, { name: 'dtr.example.com' })

  it.each([
    ['  host_address = "old.example.com"\n  host_address = "DTR.example.com:443"\n', true],
    ['  host_address = "dtr.example.com:444"\n', false],
    ['', false],
  ])('is read from %j', (blocks, registered) => {
    expect(parse(`${blocks}# end\n`)).toEqual({ registered })
  })

  it('is unknown if the answer is cut off or refused, and null where no UCP listens', () => {
    expect([parse(''), parse('', 22), parse('', 7)]).toEqual([undefined, undefined, null])
  })
})
