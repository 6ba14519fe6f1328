import { expect, it } from 'vitest'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import { listRequiredFacts } from '../../../../src/compile/compile.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { canReuseFactsWithoutRereading } from '../../../../src/workflow/runs/stableFacts.ts'
import { example, observe, planOf, createSetup } from '../../products/dtr/onSimulator.ts'

const topology = example('minimal')
const known = new Map(products.flatMap(({ facts }) => facts.map(fact => [fact.name, fact])))

async function readActual(simulation?: Simulation) {
  const setup = createSetup(topology, simulation)
  const facts = await observe(topology, setup)
  const plan = planOf(topology, facts)
  return { setup, facts, plan, refs: listRequiredFacts(topology, products, plan) }
}

it('a host without a cluster does not change by itself, and a cluster does', async () => {
  const { setup, facts, plan, refs } = await readActual()
  expect(canReuseFactsWithoutRereading(refs, facts, known)).toBe(true)
  const whole = await readActual((await simulateRun(plan, setup, {})).simulation)
  expect(canReuseFactsWithoutRereading(whole.refs, whole.facts, known)).toBe(false)
})

it('what could not be told may be anything', async () => {
  const { facts, refs } = await readActual()
  const swarm = refs.find(({ fact }) => fact === 'docker.swarm')
  const less = new Map([...facts].filter(([key]) => swarm === undefined || key !== factKey(swarm)))
  expect(canReuseFactsWithoutRereading(refs, less, known)).toBe(false)
})
