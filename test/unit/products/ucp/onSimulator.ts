import { collectFindings, compilePlan, listRequiredFacts } from '../../../../src/compile/compile.ts'
import { docker } from '../../../../src/procedures/catalog/docker.ts'
import { simulators } from '../../../../src/procedures/catalog/simulators.ts'
import { images, imagesAhead } from '../../../../src/procedures/catalog/images.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { os } from '../../../../src/procedures/catalog/os.ts'
import type { Product } from '../../../../src/compile/product.ts'
import { departure } from '../../../../src/procedures/catalog/departure.ts'
import { swarm } from '../../../../src/procedures/catalog/swarm.ts'
import { ucp } from '../../../../src/procedures/catalog/ucp.ts'
import { factKey, type Facts } from '../../../../src/plan/fact.ts'
import type { Json, Plan } from '../../../../src/plan/step.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { readFactsFromHosts } from '../../../../src/run/observe.ts'
import { openSessions } from '../../../../src/run/runtime.ts'
import type { SimulatedSwarm } from '../../../../src/simulated/state/docker.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun, type SimulationSetup } from '../../../../src/simulator/simulateRun.ts'
import { installOnce } from '../../../support/installOnce.ts'
import { listDueSteps } from '../dueSteps.ts'
import { createRuntime } from '../simulatedRuntime.ts'

export const products: readonly Product[] = [os, imagesAhead, docker, images, ucp, swarm, departure]
export const PASSWORD = 'canary-orange-77'
/** What an engine says of a swarm that waits for its key [moby: daemon/cluster/errors.go]. */
export const LOCKED =
  'Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.'
export const LICENSE = '{"key_id":"canary","private_key":"canary","authorization":"canary"}'

/** A simulator of the platform's hosts; bare unless given. */
export function createSetup(
  topology: Topology,
  simulation: Simulation = createBareSimulation(topology),
): SimulationSetup {
  return {
    simulation,
    simulators,
    facts: new Map(products.flatMap(product => product.facts).map(fact => [fact.name, fact])),
    secret: () => PASSWORD,
    file: () => LICENSE,
    width: 4,
  }
}

/** Everything planning asks, asked of the simulator. */
export async function observe(topology: Topology, setup: SimulationSetup): Promise<Facts> {
  const runtime = createRuntime(topology, setup)
  let facts = new Map<string, Json>()
  const asked = new Set<string>()
  // Answers lead to new questions, as in `observation`.
  for (let round = 0; round < 4; round++) {
    const open = listRequiredFacts(topology, products, planOf(topology, facts)).filter(
      ref => !asked.has(factKey(ref)),
    )
    if (open.length === 0) return facts
    for (const ref of open) asked.add(factKey(ref))
    const observed = await readFactsFromHosts(open, runtime, openSessions(runtime.hosts, runtime.connect))
    for (const lost of observed.unreachable.values()) if (setup.simulation.hosts[lost.host]?.up) throw lost
    facts = new Map([...facts, ...observed.facts])
  }
  throw new Error('the plan asks ever new questions')
}

/** The whole platform of a playbook on the simulator, for what begins from there. */
export function standing(topology: Topology): Promise<Simulation> {
  return installOnce(['platform', topology], () => install(topology))
}

async function install(topology: Topology): Promise<Simulation> {
  const done = await runOn(topology)
  if (done.run.outcome !== 'done') throw new Error(`the platform ended ${done.run.outcome ?? 'nowhere'}`)
  // Names of jobs belong to that run: the next one is another.
  for (const host of Object.values(done.simulation.hosts)) host.jobs = {}
  return done.simulation
}

export function planOf(topology: Topology, facts: Facts): Plan {
  return compilePlan(topology, 'f'.repeat(64), products, facts)
}

export async function planOn(topology: Topology, simulation?: Simulation) {
  const setup = createSetup(topology, simulation)
  const facts = await observe(topology, setup)
  return { setup, facts, plan: planOf(topology, facts) }
}

/** Plans and runs; on bare hosts unless a simulation is given. */
export async function runOn(topology: Topology, simulation?: Simulation) {
  const { plan, setup } = await planOn(topology, simulation)
  return simulateRun(plan, setup, {})
}

/** The steps that an apply would have to run. */
export async function listDueOn(topology: Topology, simulation: Simulation): Promise<readonly string[]> {
  const { plan, facts } = await planOn(topology, simulation)
  return listDueSteps(plan, facts)
}

export async function listFindingsOn(topology: Topology, simulation: Simulation) {
  return collectFindings(topology, products, await observe(topology, createSetup(topology, simulation)))
}

/** The errors that stop a plan for this simulation. */
export async function refused(topology: Topology, simulation: Simulation): Promise<readonly string[]> {
  const findings = await listFindingsOn(topology, simulation)
  return findings
    .filter(({ severity }) => severity === 'error')
    .map(({ code, message }) => `${code} ${message}`)
}

export function getSwarm(simulation: Simulation): SimulatedSwarm {
  const [one] = Object.values(simulation.shared['swarms'] as unknown as { [id: string]: SimulatedSwarm })
  if (!one) throw new Error('no swarm')
  return one
}
