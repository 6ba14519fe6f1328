import type { ProductSteps } from '../../compile/product.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { factKey } from '../../plan/fact.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { FactRef, HostName, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  listStepEntries,
  listGroupEntries,
  isNamedWithinScopeOf,
  findFileOfFact,
  qualifyName,
} from '../../steps/entries.ts'
import { StepError } from '../../steps/errors.ts'
import { listFactQueries, locateFact } from '../../steps/language/playbookFacts.ts'
import { getRegisteredFactName, queryForItem } from '../../steps/language/registered.ts'
import type { ExpandedEntry } from './expansion.ts'
import { findReachable, idsOf, type Placement } from './place.ts'
import { withOutputLimit, readsRegisteredOutput } from '../../plan/wrapped.ts'

/** An entry of the playbook's `facts:` with the key `after`. Its command can run only once the named steps have finished. */
interface RuntimeFact {
  readonly name: string
  readonly after: string
  readonly isRegistered: boolean
  /** The steps that must finish before the fact can be read on this host. */
  readonly steps: readonly StepId[]
}

/**
 * Makes sure that no step uses a value from `facts:` too early. A fact's `after` key names the steps that must run before it can
 * be read. Those steps are saved in the using step's `knownAfter`, and a wrong order is reported as an error.
 */
export function linkRuntimeFacts(
  allSteps: readonly Step[],
  expanded: readonly ExpandedEntry[],
  products: readonly ProductSteps[],
  topology: Topology,
  stepKinds: () => ReadonlySet<string>,
): Placement & { readonly skipped?: readonly Finding[] } {
  if (Object.values(topology.facts ?? {}).every(({ after }) => after === undefined))
    return { steps: allSteps, findings: [] }
  const findStepsNamed = (name: string, prefix: string | undefined) => {
    const file = findFileOfFact(topology.steps ?? [], prefix)
    const groups = file ? [...file.groups, file.spec] : []
    const named = expanded
      .filter(entry => isNamedWithinScopeOf(entry, name, { groups }))
      .flatMap(({ steps }) => steps)
    return named.length > 0 ? named : findStepsOfProductOrKind(name, allSteps, products)
  }
  const runtimeFactsByKey = mapFactsToStepsThatMustRunFirst(topology, expanded, findStepsNamed)
  const byId = new Map(allSteps.map(step => [step.id, step]))
  const factsByStep = new Map<StepId, readonly RuntimeFact[]>()
  const listFactsIn = (...parts: readonly unknown[]): readonly RuntimeFact[] =>
    [...new Set(collectFactKeys(parts))].flatMap(key => runtimeFactsByKey.get(key) ?? [])
  /** The values whose size must be limited. A value that serves only as the list of a `forEach` loop may be larger. */
  const limited = new Set<RuntimeFact>()
  for (const step of allSteps) {
    const values = listFactsIn(step.goal, step.run, step.onlyFor, step.undo)
    for (const fact of values) limited.add(fact)
    const runtimeFacts = [...values, ...listFactsIn(step.loop)]
    if (runtimeFacts.length > 0) factsByStep.set(step.id, runtimeFacts)
  }
  const listAncestors = (id: StepId): ReadonlySet<StepId> =>
    findReachable([id], next => byId.get(next)?.needs ?? [])
  const siblings = new Map(expanded.flatMap(({ steps }) => steps.map(({ id }) => [id, steps] as const)))
  /**
   * Extra dependencies for steps that use a value from another host. Without them, a step could run before that host has the
   * value.
   */
  const addedNeeds = new Map<StepId, StepId[]>()
  const tooEarly = expanded.flatMap(({ path, steps, name }) => {
    const unavailable = steps.flatMap(({ id }) => {
      const runtimeFacts = factsByStep.get(id) ?? []
      const ancestors = runtimeFacts.length === 0 ? new Set<StepId>() : listAncestors(id)
      const waitFor = (other: StepId): boolean => {
        const comesLater = siblings.get(other)?.some(sibling => ancestors.has(sibling.id)) === true
        if (!comesLater || listAncestors(other).has(id)) return false
        addedNeeds.getOrInsert(id, []).push(other)
        return true
      }
      return runtimeFacts.filter(fact => !fact.steps.every(other => ancestors.has(other) || waitFor(other)))
    })
    return unavailable.slice(0, 1).map(fact => {
      const message = `'${name}' uses 'facts.${fact.name}' too early: that fact is known only after '${fact.after}'`
      return createFinding('RB0921', path, message, `put it after '${fact.after}'`)
    })
  })
  const usedFacts = [...new Set([...factsByStep.values()].flat())]
  const registering = new Set([...limited].flatMap(fact => (fact.isRegistered ? fact.steps : [])))
  const steps = allSteps.map(drafted => {
    const step = registering.has(drafted.id) ? limitRegisteredOutput(drafted) : drafted
    const knownAfter = [...new Set((factsByStep.get(step.id) ?? []).flatMap(fact => fact.steps))]
    if (knownAfter.length === 0) return step
    return { ...step, needs: [...new Set([...step.needs, ...(addedNeeds.get(step.id) ?? [])])], knownAfter }
  })
  return {
    steps,
    findings: [...reportUnknownAfterTargetsOfFacts(topology, products, stepKinds()), ...tooEarly],
    skipped:
      topology.only?.startAt === undefined || topology.continues ? [] : reportSkippedRegisters(usedFacts),
  }
}

function reportSkippedRegisters(usedFacts: readonly RuntimeFact[]): readonly Finding[] {
  const skipped = usedFacts.filter(({ isRegistered, steps }) => isRegistered && steps.length === 0)
  return [...new Map(skipped.map(({ name, after }) => [name, after]))].map(([name, after]) => {
    const message = `--start-at skips '${after}', which registers 'facts.${name}' for a later step`
    return createFinding('RB0970', [], message, `start at '${after}'`)
  })
}

/** Limits the size of a step's registered output, so that oversized output fails this step and not a later one that reads it. */
function limitRegisteredOutput(step: Step): Step {
  const run = step.run.map(op => {
    if ('register' in op) return { ...op, register: withOutputLimit(op.register) }
    return 'exec' in op ? { ...op, exec: withOutputLimit(op.exec) } : op
  })
  return { ...step, run }
}

function reportUnknownAfterTargetsOfFacts(
  { facts = {}, steps = [] }: Topology,
  products: readonly ProductSteps[],
  stepKinds: ReadonlySet<string>,
): readonly Finding[] {
  const stepNames = [...listGroupEntries(steps), ...listStepEntries(steps)].flatMap(({ spec, groups }) =>
    [...groups, spec].map((_, depth) => qualifyName({ spec, groups: groups.slice(depth) })),
  )
  const names = [...new Set([...stepNames, ...products.map(({ name }) => name), ...stepKinds])]
  return Object.entries(facts).flatMap(([fact, spec]) => {
    const { after } = spec
    if (after === undefined || names.includes(after)) return []
    const message = `no step, group or product is called '${after}'`
    const help = suggestName(after, names, 'names here')
    return [createFinding('RB0921', [...locateFact(fact, spec), 'after'], message, help)]
  })
}

function mapFactsToStepsThatMustRunFirst(
  topology: Topology,
  expanded: readonly ExpandedEntry[],
  findStepsNamed: (name: string, prefix: string | undefined) => readonly Step[],
): ReadonlyMap<string, RuntimeFact> {
  const factsByKey = new Map<string, RuntimeFact>()
  for (const [name, { after, argv = [], prefix, madeOf }] of Object.entries(topology.facts ?? {})) {
    if (after === undefined || madeOf === 'outputs') continue
    const producers =
      madeOf === 'items'
        ? expanded.filter(({ spec }) => getRegisteredFactName(spec) === name)
        : [{ steps: findStepsNamed(after, prefix), items: [] }]
    const queries = [...(listFactQueries(topology).get(name)?.values() ?? [])]
    for (const { steps: awaitedSteps, items } of producers)
      for (const query of queries) {
        if (query instanceof StepError) continue
        const steps = listIdsOfStepsOnHostOrElseAll(query.host, awaitedSteps)
        const key = factKey(madeOf ? queryForItem(query, items) : query)
        factsByKey.set(key, { name, after, isRegistered: readsRegisteredOutput(argv), steps })
      }
  }
  return factsByKey
}

function listIdsOfStepsOnHostOrElseAll(host: HostName, steps: readonly Step[]): readonly StepId[] {
  const onHost = steps.filter(step => step.host === host)
  return idsOf(onHost.length > 0 ? onHost : steps)
}

function findStepsOfProductOrKind(
  name: string,
  allSteps: readonly Step[],
  products: readonly ProductSteps[],
): readonly Step[] {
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
