/**
 * The steps that users write under `steps:` in a playbook. Begin reading in this order:
 * 1. `stepKind.ts` defines what a kind of step provides, and `kinds/sysctl.ts` is a short example. `kindTable.ts` has all kinds.
 * 2. `expand.ts` turns each playbook entry into one step per host and loop item, using the expressions in `language/`.
 * 3. `placing/place.ts` orders those steps among the products' steps. The rest of `placing/` adds batches, drains and `onChange`.
 * 4. `rules.ts` reports errors in the playbook, and `pages.ts` explains them.
 */
import type { Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { Quorum, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { settle } from '../accept.ts'
import { productSteps } from '../compile.ts'
import type { Product, ProductSteps } from '../product.ts'
import { facts, kinds, model } from './actions.ts'
import { followers } from './followers.ts'
import { askNotes, forgetSteps, forgottenFindings } from './forgotten.ts'
import { withAnswers } from './knownAfter.ts'
import { decidedFact, decidedHosts, makeSteps } from './make.ts'
import { pages } from './pages.ts'
import { place, type Placement } from './place.ts'
import { amongOthers } from './reboot.ts'
import { findings, rules } from './rules.ts'
import { hasStepTools } from './tools.ts'

/**
 * Wraps the playbook's `steps:` as a product. Await `loadStepTools()` before checking or compiling a playbook that has steps.
 * @param products all other products, in dependency order
 */
export function ownSteps(products: readonly Product[]): Product {
  const placed = (topology: Topology, knownFacts: Facts): Placement =>
    placeOwn(topology, knownFacts, productSteps(topology, products, knownFacts), products)
  return {
    name: 'steps',
    wanted: topology => (topology.steps ?? []).length > 0,
    facts: [...facts, decidedFact],
    asks: topology => [...decidedHosts(topology), ...askNotes(topology)],
    plays: { converge: () => [] },
    quorums: () => [],
    healthy: () => [],
    status: () => [],
    rules: topology =>
      settle(topology, pages, [...rules(topology), ...(hasStepTools() ? placedRules(topology, placed) : [])]),
    findings: (topology, knownFacts) => [
      ...findings(topology, knownFacts),
      ...(topology.only === undefined ? forgottenFindings(topology, knownFacts) : []),
      ...placed(topology, knownFacts).findings.filter(({ code }) => code === 'RB0912'),
    ],
    pages,
    kinds,
    model,
    place: ({ topology, facts: knownFacts }, made) => [
      ...placeAll(topology, knownFacts, made, products),
      // With `--only`, a note may belong to a step that was merely not selected, so nothing is cleaned up.
      ...(topology.only === undefined ? forgetSteps(topology, knownFacts) : []),
    ],
    followers,
  }
}

function placeAll(
  topology: Topology,
  knownFacts: Facts,
  stepsByProduct: readonly ProductSteps[],
  products: readonly Product[],
): readonly Step[] {
  const { made: expanded } = makeSteps(topology, knownFacts)
  const lastStepIds = new Set(
    expanded.flatMap(({ spec, steps }) =>
      spec.before === undefined && spec.after === undefined ? steps.map(({ id }) => id) : [],
    ),
  )
  const quorums = (): readonly Quorum[] => products.flatMap(product => product.quorums(topology, knownFacts))
  return placeOwn(
    topology,
    knownFacts,
    stepsByProduct.filter(({ name }) => name !== 'steps'),
    products,
  ).steps.map(step =>
    amongOthers(step, topology, knownFacts, quorums, lastStepIds.has(step.id) && topology.only === undefined),
  )
}

/** Inserts the playbook's steps among the products' steps, and links them to the facts that they wait for. */
function placeOwn(
  topology: Topology,
  knownFacts: Facts,
  stepsByProduct: readonly ProductSteps[],
  products: readonly Product[],
): Placement {
  const { made: expanded } = makeSteps(topology, knownFacts)
  const kinds = (): ReadonlySet<string> => kindsOf(topology, products)
  const { steps, findings } = place(stepsByProduct, expanded, kinds)
  const linked = withAnswers(steps, expanded, stepsByProduct, topology, kinds)
  return { steps: linked.steps, findings: [...findings, ...linked.findings] }
}

/** Returns the step kinds that the products would plan for empty hosts. */
function kindsOf(topology: Topology, products: readonly Product[]): ReadonlySet<string> {
  return new Set(
    productSteps(topology, products, new Map()).flatMap(({ steps }) => steps.map(({ kind }) => kind)),
  )
}

function placedRules(
  topology: Topology,
  placeSteps: (topology: Topology, facts: Facts) => Placement,
): readonly Finding[] {
  try {
    return placeSteps(topology, new Map()).findings
  } catch {
    // A playbook with other errors may have no plan at all. Other rules report those errors.
    return []
  }
}
