import { factKey } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { FactRef, HostName, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { ProductSteps } from '../../catalog/product.ts'
import { listFactQueries } from '../language/playbookFacts.ts'
import { listStepEntries, listGroupEntries, isReferredToAs } from '../entries.ts'
import type { ExpandedEntry } from '../expand.ts'
import { StepError } from '../errors.ts'
import { stepFinding } from '../pages.ts'
import { findReachable, type Placement } from './place.ts'

/** A playbook fact with `after`, which has a value only once certain steps have run. */
interface LateFact {
  readonly name: string
  readonly after: string
  /** The steps that must finish before the fact can be read on this host. */
  readonly steps: readonly StepId[]
}

/**
 * Links each step that uses a run-time fact (one with `after`) to the steps that must precede it, and reports
 * uses that come too early.
 * @param kinds returns every step kind that a plan of this playbook can contain
 */
export function linkLateFacts(
  allSteps: readonly Step[],
  expanded: readonly ExpandedEntry[],
  products: readonly ProductSteps[],
  topology: Topology,
  kinds: () => ReadonlySet<string>,
): Placement {
  if (Object.values(topology.facts ?? {}).every(({ after }) => after === undefined))
    return { steps: allSteps, findings: [] }
  const late = indexRuntimeFactsByKey(allSteps, expanded, products, topology)
  const byId = new Map(allSteps.map(step => [step.id, step]))
  const used = new Map<StepId, readonly LateFact[]>()
  for (const step of allSteps) {
    const lateFacts = [...new Set(collectFactKeys([step.goal, step.run, step.onlyFor, step.undo]))].flatMap(
      key => late.get(key) ?? [],
    )
    if (lateFacts.length > 0) used.set(step.id, lateFacts)
  }
  const tooEarly = expanded.flatMap(({ path, steps, name }) => {
    const wrong = steps.flatMap(({ id }) => {
      const lateFacts = used.get(id) ?? []
      const ancestors =
        lateFacts.length === 0 ? new Set<StepId>() : findReachable([id], next => byId.get(next)?.needs ?? [])
      return lateFacts.filter(fact => fact.steps.some(other => !ancestors.has(other)))
    })
    return wrong.slice(0, 1).map(fact => {
      const message = `'${name}' uses 'facts.${fact.name}', which is known only after '${fact.after}', and does not come after that`
      return stepFinding('RB0921', path, message, `put it after '${fact.after}'`)
    })
  })
  const steps = allSteps.map(step => {
    const knownAfter = [...new Set((used.get(step.id) ?? []).flatMap(fact => fact.steps))]
    return knownAfter.length === 0 ? step : { ...step, knownAfter }
  })
  return { steps, findings: [...reportFactsWithUnknownAfterTarget(topology, products, kinds()), ...tooEarly] }
}

function reportFactsWithUnknownAfterTarget(
  { facts = {}, steps = [] }: Topology,
  products: readonly ProductSteps[],
  kinds: ReadonlySet<string>,
): readonly Finding[] {
  const stepNames = [...listGroupEntries(steps), ...listStepEntries(steps)].map(({ spec }) => spec.name)
  const names = [...new Set([...stepNames, ...products.map(({ name }) => name), ...kinds])]
  return Object.entries(facts).flatMap(([fact, { after }]) => {
    if (after === undefined || names.includes(after)) return []
    const message = `no step, group or product is called '${after}'`
    const help = suggestName(after, names, 'names here')
    return [stepFinding('RB0921', ['facts', fact, 'after'], message, help)]
  })
}

/** Indexes the playbook facts that are read during the run (those with `after`) by `factKey`. */
function indexRuntimeFactsByKey(
  allSteps: readonly Step[],
  expanded: readonly ExpandedEntry[],
  products: readonly ProductSteps[],
  topology: Topology,
): ReadonlyMap<string, LateFact> {
  const factsByKey = new Map<string, LateFact>()
  for (const [name, { after }] of Object.entries(topology.facts ?? {})) {
    if (after === undefined) continue
    const producers = findStepsByName(after, allSteps, expanded, products)
    for (const ref of listFactQueries(topology).get(name)?.values() ?? [])
      if (!(ref instanceof StepError))
        factsByKey.set(factKey(ref), { name, after, steps: selectProducerIds(ref.host, producers) })
  }
  return factsByKey
}

/** Returns the ids of the steps that a run-time fact waits for: those on the given host, or all if that host has none. */
function selectProducerIds(host: HostName, producers: readonly Step[]): readonly StepId[] {
  const onHost = producers.filter(step => step.host === host)
  return (onHost.length > 0 ? onHost : producers).map(({ id }) => id)
}

/** Resolves the name of a playbook step, a group, a product or a step kind to its steps. */
function findStepsByName(
  name: string,
  allSteps: readonly Step[],
  expanded: readonly ExpandedEntry[],
  products: readonly ProductSteps[],
): readonly Step[] {
  const matching = expanded
    .filter(entry => isReferredToAs(entry, name, { groups: [] }))
    .flatMap(({ steps }) => steps)
  if (matching.length > 0) return matching
  return (
    products.find(product => product.name === name)?.steps ?? allSteps.filter(({ kind }) => kind === name)
  )
}

function collectFactKeys(value: unknown): readonly string[] {
  if (typeof value !== 'object' || value === null) return []
  const { fact, host } = value as Partial<FactRef>
  const keys = typeof fact === 'string' && typeof host === 'string' ? [factKey(value as FactRef)] : []
  return [...keys, ...Object.values(value).flatMap(collectFactKeys)]
}
