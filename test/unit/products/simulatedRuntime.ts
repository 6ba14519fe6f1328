import type { Topology } from '../../../src/playbook/topology.ts'
import { createRedact } from '../../../src/run/redact.ts'
import type { Runtime } from '../../../src/run/runtime.ts'
import { createVirtualClock } from '../../../src/simulator/clock.ts'
import { connectSimulator } from '../../../src/simulator/connect.ts'
import type { SimulationSetup } from '../../../src/simulator/simulateRun.ts'
import type { Simulator } from '../../../src/simulator/simulation.ts'

/** The runtime of a planning, whose probes are guarded. It works on the simulation itself, not on a copy. */
export function createRuntime(
  { hosts }: Topology,
  setup: SimulationSetup,
  simulation = setup.simulation,
): Runtime {
  const clock = createVirtualClock(simulation.clockMs)
  const connect = connectSimulator(simulation, setup.simulators, clock, { guardProbes: true })
  const ask = (): Promise<never> => Promise.reject(new Error('planning asks nobody'))
  return { ...setup, hosts, connect, clock, ask, redact: createRedact() }
}

/** The simulator is asked before those of the setup. */
export function withSimulator(setup: SimulationSetup, simulator: Simulator): SimulationSetup {
  return { ...setup, simulators: [simulator, ...setup.simulators] }
}
