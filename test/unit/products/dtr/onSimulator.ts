import { readFileSync } from 'node:fs'
import { loadExample } from '../../../support/answers.ts'
import { compilePlan, listRequiredFacts } from '../../../../src/compile/compile.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { simulators } from '../../../../src/procedures/catalog/simulators.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { factKey, type Facts } from '../../../../src/plan/fact.ts'
import type { FactRef, Json } from '../../../../src/plan/step.ts'
import { readFactsFromHosts } from '../../../../src/run/observe.ts'
import { openSessions } from '../../../../src/run/runtime.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import type { SimulationSetup } from '../../../../src/simulator/simulateRun.ts'
import { createRuntime } from '../simulatedRuntime.ts'

/** Every secret reference of a playbook gets a value that is easy to look for. */
export const CANARY = 'k4n4ry'
export const secret = (reference: string): string => `${CANARY}-${reference.replaceAll(/[^A-Za-z0-9]/g, '')}`

/** A worked example as it is meant. */
export const example = loadExample

export function createSetup(
  topology: Topology,
  simulation: Simulation = createBareSimulation(topology),
): SimulationSetup {
  return {
    simulation,
    simulators,
    facts: new Map(products.flatMap(product => product.facts).map(fact => [fact.name, fact])),
    secret,
    file: file => {
      try {
        return readFileSync(new URL(`../../../../playbooks/${file}`, import.meta.url), 'utf8')
      } catch {
        return `pretend content of ${file}\n`
      }
    },
    width: 8,
  }
}

/** What planning would see of the setup's simulation. */
export async function observe(
  topology: Topology,
  setup: SimulationSetup,
  also: (facts: Facts) => readonly FactRef[] = () => [],
): Promise<Facts> {
  const runtime = createRuntime(topology, setup, structuredClone(setup.simulation))
  // As planning does: answers lead to new questions.
  let facts = new Map<string, Json>()
  const asked = new Set<string>()
  for (let round = 0; round < 4; round++) {
    const open = [
      ...listRequiredFacts(topology, products, compilePlan(topology, '', products, facts)),
      ...also(facts),
    ].filter(ref => !asked.has(factKey(ref)))
    if (open.length === 0) return facts
    for (const ref of open) asked.add(factKey(ref))
    const observed = await readFactsFromHosts(open, runtime, openSessions(topology.hosts, runtime.connect))
    facts = new Map([...facts, ...observed.facts])
  }
  throw new Error('the plan still asks new questions')
}

export const planOf = (topology: Topology, facts: Facts) => compilePlan(topology, 'playbook', products, facts)
