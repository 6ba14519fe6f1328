import type { Product } from '../../../../src/compile/product.ts'
import type { Recipe } from '../../../../src/procedures/recover/recipe.ts'
import type { HostName } from '../../../../src/plan/step.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { openSessions } from '../../../../src/run/runtime.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import {
  type SimulatedRun,
  simulateRun,
  type SimulationSetup,
} from '../../../../src/simulator/simulateRun.ts'
import { excludeHosts } from '../../../../src/workflow/observe/excludeHosts.ts'
import { checkPlaybook } from '../../../../src/workflow/observe/load.ts'
import { type Observation, observeHosts } from '../../../../src/workflow/observe/observation.ts'
import { findPackageRoot } from '../../../../src/adapters/terminal/package.ts'
import { example, installExample } from '../../../simulation/sweep/examples.ts'
import { createRuntime } from '../../products/simulatedRuntime.ts'

/** A cluster that stands as its playbook says, and what planning for it sees. */
export interface Built {
  readonly topology: Topology
  readonly setup: SimulationSetup
  /** What these products see of a simulation, and their plan for it. */
  readonly observe: (
    simulation: Simulation,
    of: readonly Product[],
    lost?: readonly HostName[],
    topology?: Topology,
  ) => Promise<Observation>
}

export async function built(name: string): Promise<Built> {
  const { setup } = await example(name)
  const { topology: whole, digest } = await checkPlaybook(`${findPackageRoot()}/playbooks/${name}.yml`)
  if (!whole || digest === undefined) throw new Error(`${name} is no good playbook`)
  const simulation = await installExample(name)
  return {
    topology: whole,
    setup: { ...setup, simulation },
    async observe(observed, of, lost = [], topology = whole) {
      const runtime = createRuntime(topology, setup, structuredClone(observed))
      const sessions = openSessions(topology.hosts, runtime.connect)
      return excludeHosts(
        await observeHosts(topology, digest, of, runtime, sessions, { without: lost }),
        lost,
      )
    },
  }
}

/** What a recipe makes of a simulation: its plan, its findings, and what the simulation is afterwards. */
export async function recovered(
  { observe, setup }: Built,
  simulation: Simulation,
  recipe: Recipe,
  lost: readonly HostName[] = [],
): Promise<SimulatedRun & { readonly observation: Observation; readonly setup: SimulationSetup }> {
  const observation = await observe(simulation, recipe.products(lost), lost)
  const own = { ...setup, simulation }
  const done = await simulateRun(observation.plan, own, { guardProbes: true })
  for (const host of Object.values(done.simulation.hosts)) host.jobs = {}
  return { ...done, observation, setup: own }
}

export const errors = (observation: Observation): readonly string[] =>
  observation.findings.filter(one => one.severity === 'error').map(one => `${one.code} ${one.message}`)
