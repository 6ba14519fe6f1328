import type { Io } from '../../src/adapters/terminal/io.ts'
import type { Connect } from '../../src/hosts/session.ts'
import { createBareSimulation } from '../../src/os/bareHost.ts'
import type { Host } from '../../src/plan/step.ts'
import type { Topology } from '../../src/playbook/topology.ts'
import { simulators } from '../../src/procedures/catalog/simulators.ts'
import { connectSimulator } from '../../src/simulator/connect.ts'
import { serveSimulator } from '../../src/simulator/server.ts'
import type { Simulation } from '../../src/simulator/simulation.ts'
import { loadValidPlaybook } from '../../src/workflow/observe/load.ts'
import { createDemoClock } from './demoClock.ts'

/** A simulated cluster that is served over real SSH on this machine. */
export interface SimulatedCluster {
  /** The environment to run commands in, so that they use the simulated clock and hosts. */
  readonly io: Io
  readonly simulation: Simulation
  readonly close: () => Promise<void>
}

/** A simulated cluster that commands reach without SSH. */
export type DirectCluster = Omit<SimulatedCluster, 'close'>

export interface SimulationOptions {
  /** Number of simulated seconds per real second. */
  readonly speedFactor: number
  /** Wraps the connection to the simulated hosts, to inject failures. */
  readonly spoil?: (connect: Connect) => Connect
}

function simulateHosts(simulation: Simulation, { speedFactor, spoil }: SimulationOptions) {
  const clock = createDemoClock(simulation.clockMs, speedFactor)
  const connect = connectSimulator(simulation, simulators, clock)
  return { clock, connect: spoil?.(connect) ?? connect }
}

/** Returns an environment whose commands reach these hosts without SSH, which costs as much as all the rest. */
export function connectSimulatedCluster(simulation: Simulation, io: Io, options: SimulationOptions): Io {
  const { clock, connect } = simulateHosts(simulation, options)
  return { ...io, clock, simulation: { connect, onPlan: () => undefined } }
}

export function simulateCluster(topology: Topology, io: Io, options: SimulationOptions): DirectCluster {
  const simulation = { ...createBareSimulation(topology), clockMs: Date.now() }
  return { io: connectSimulatedCluster(simulation, io, options), simulation }
}

export async function serveSimulatedClusterOverSsh(
  topology: Topology,
  io: Io,
  options: SimulationOptions,
): Promise<SimulatedCluster> {
  const simulation = { ...createBareSimulation(topology), clockMs: Date.now() }
  const { clock, connect } = simulateHosts(simulation, options)
  const served = await serveSimulator(connect, Object.values(topology.hosts))
  const redirect = {
    // If the host's name is not in the playbook, find the simulated host by its address.
    at: (host: Host) =>
      served.at(topology.hosts[host.name] ? host : { ...host, name: findHostNameByAddress(topology, host) }),
    options: { knownHosts: served.knownHosts, privateKeys: [served.clientKey], agent: false as const },
  }
  return { io: { ...io, clock, redirect }, simulation, close: () => served.close() }
}

const forPlaybook =
  <Cluster>(
    simulate: (topology: Topology, io: Io, options: SimulationOptions) => Cluster | Promise<Cluster>,
  ) =>
  async (file: string, io: Io, spoil?: SimulationOptions['spoil']): Promise<Cluster> =>
    simulate((await loadValidPlaybook(file, io)).topology, io, { speedFactor: 2000, ...(spoil && { spoil }) })

export const simulatePlaybook = forPlaybook(simulateCluster)
export const servePlaybookOverSsh = forPlaybook(serveSimulatedClusterOverSsh)

function findHostNameByAddress(topology: Topology, { name, address }: Host): string {
  return Object.values(topology.hosts).find(member => member.address === address)?.name ?? name
}
