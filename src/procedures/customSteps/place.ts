import type { ProductSteps } from '../../compile/product.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import type { Code } from '../../findings/registry.ts'
import type { HostName, Step, StepId } from '../../plan/step.ts'
import { createBarrierStep } from './barrier.ts'
import { orderByBatch, type RankHosts } from './batches.ts'
import type { ExpandedEntry } from './expansion.ts'

export interface Placement {
  readonly steps: readonly Step[]
  readonly findings: readonly Finding[]
}

/** Consecutive playbook steps that run on the same hosts. */
export type Stretch = readonly ExpandedEntry[]

/**
 * Inserts the user's steps among the built-in steps, by adding dependencies. Below, X is a product, such as UCP, or a step kind.
 * - A step with `before: X` runs just before X, once everything that X depends on is done.
 * - A step with `after: X` runs just after X, before anything that depends on X.
 * - A step with neither key runs last. Only the built-in steps for services that the user's steps install come later.
 * Steps at the same position keep their playbook order.
 * If two consecutive steps run on different hosts, the second waits until the first has finished on all its hosts.
 * @param kinds returns every step kind that a plan of this playbook can contain
 */
export function insertPlaybookSteps(
  products: readonly ProductSteps[],
  expanded: readonly ExpandedEntry[],
  kinds: () => ReadonlySet<string>,
  rank: RankHosts = () => 0,
): Placement & { readonly stretches: readonly Stretch[] } {
  const stretches: Stretch[] = []
  const findings: Finding[] = []
  const productSteps = products.flatMap(({ steps }) => steps)
  const graph = new StepGraph(productSteps)
  const following = new Set(
    products.flatMap(({ followsCustomSteps, steps }) => (followsCustomSteps ? idsOf(steps) : [])),
  )
  const windowOf = (key: 'after' | 'before', anchorName: string): InsertionWindow | 'unknown' | 'none' => {
    const index = products.findIndex(({ name }) => name === anchorName)
    if (index >= 0) return findNeighbourStepsForInsertion(key, index, products)
    const ofKind = productSteps.filter(step => step.kind === anchorName)
    if (ofKind.length > 0) return { [key]: idsOf(ofKind) }
    return kinds().has(anchorName) ? 'none' : 'unknown'
  }
  const groups = Map.groupBy(expanded, ({ spec }) =>
    JSON.stringify([spec.after ?? null, spec.before ?? null]),
  )
  // Steps without `before` or `after` run at the end of the plan. Insert them last, so that they follow all other inserted steps.
  const ordered = [...groups.values()].sort((a, b) => Number(isPlacedLast(a)) - Number(isPlacedLast(b)))
  for (const group of ordered) {
    const [first] = group
    if (first === undefined) continue
    const reportOnGroup = (code: Code, key: string, message: string, help?: string): readonly Finding[] =>
      group.map(({ path }) => createFinding(code, [...path, key], message, help))
    const windows = { after: {} as InsertionWindow, before: {} as InsertionWindow }
    const problems = (['after', 'before'] as const).flatMap(key => {
      const anchorName = first.spec[key]
      if (anchorName === undefined) return []
      const window = windowOf(key, anchorName)
      if (window === 'none')
        return reportOnGroup('RB0912', key, `this plan has no step '${anchorName}', so the step is left out`)
      if (window !== 'unknown') {
        windows[key] = window
        return []
      }
      const names = [...products.map(({ name }) => name), ...kinds()].sort()
      const help = `products and kinds of steps here: ${names.join(', ')}`
      return reportOnGroup('RB0910', key, `no product or kind of step is called '${anchorName}'`, help)
    })
    findings.push(...problems)
    if (problems.length > 0) continue
    const after = windows.after.after ?? windows.before.after
    const before =
      isPlacedLast(group) && following.size > 0
        ? [...following]
        : (windows.before.before ?? windows.after.before)
    if (after !== undefined && before !== undefined && graph.runsBefore(before, after)) {
      const [earlier = '', later = ''] = [first.spec.before, first.spec.after]
      const message = `'${later}' runs after '${earlier}', so no step can satisfy both 'after' and 'before'`
      const help = "delete one of 'before' and 'after', or swap them"
      findings.push(...reportOnGroup('RB0911', 'before', message, help))
      continue
    }
    stretches.push(...insertGroup(orderByBatch(group, rank), graph, after, before))
  }
  const steps = graph.steps().toSorted((a, b) => Number(following.has(a.id)) - Number(following.has(b.id)))
  return { steps, findings, stretches }
}

/**
 * Making M steps wait for N steps takes M × N dependencies. Above this limit, we put one empty step between the two sets instead.
 */
const MAX_DIRECT_DEPENDENCIES = 1000

interface InsertionWindow {
  readonly after?: readonly StepId[]
  readonly before?: readonly StepId[]
}

/**
 * Finds where to insert a step that runs `before` or `after` a product, such as UCP. If that product has no steps in this plan,
 * the step goes between the neighbouring products.
 */
function findNeighbourStepsForInsertion(
  side: 'after' | 'before',
  productIndex: number,
  products: readonly ProductSteps[],
): InsertionWindow {
  const productSteps = products[productIndex]?.steps ?? []
  if (productSteps.length > 0) return { [side]: idsOf(productSteps) }
  const earlier = products.slice(0, productIndex).findLast(({ steps }) => steps.length > 0)
  if (earlier !== undefined) return { after: idsOf(earlier.steps) }
  const later = products.slice(productIndex).find(({ steps }) => steps.length > 0)
  return later === undefined ? {} : { before: idsOf(later.steps) }
}

export function idsOf(steps: readonly Step[]): readonly StepId[] {
  return steps.map(step => step.id)
}

function isPlacedLast([first]: readonly ExpandedEntry[]): boolean {
  return first?.spec.after === undefined && first?.spec.before === undefined
}

function insertGroup(
  expanded: readonly ExpandedEntry[],
  graph: StepGraph,
  after: readonly StepId[] | undefined,
  before: readonly StepId[] | undefined,
): readonly Stretch[] {
  const group = expanded.filter(({ steps }) => steps.length > 0)
  const lastEntry = group.at(-1)
  if (lastEntry === undefined) return []
  const stretches: ExpandedEntry[][] = []
  const { dependencies, dependents } = graph.neighboursOfGap(after, before)
  /** The most recently inserted step on each host. */
  let previous = new Map<HostName, Step>()
  for (const stage of mergeLoopIterationsIntoOneEntry(group)) {
    const hosts = new Set(stage.steps.map(({ host }) => host))
    const sameHosts = isSameHostList([...hosts], [...previous.keys()])
    if (!sameHosts) stretches.push([])
    stretches.at(-1)?.push(stage)
    const predecessors = previous.size === 0 ? dependencies : idsOf([...previous.values()])
    const needs = sameHosts
      ? []
      : graph.joinWithBarrierIfMany(predecessors, hosts.size, () =>
          createBarrierStep('before', stage, predecessors),
        )
    const last = new Map<HostName, Step>()
    for (const step of stage.steps) {
      const predecessor = last.get(step.host) ?? (sameHosts ? previous.get(step.host) : undefined)
      graph.add({ ...step, needs: predecessor === undefined ? needs : [predecessor.id] })
      last.set(step.host, step)
    }
    previous = last
  }
  const exits = idsOf([...previous.values()])
  const needs = graph.joinWithBarrierIfMany(exits, dependents.length, () =>
    createBarrierStep('after', lastEntry, exits),
  )
  for (const dependent of dependents) graph.addDependencies(dependent, needs)
  return stretches
}

/**
 * Merges the iterations of a `forEach` step into a single list of steps, so that hosts do not wait for each other after each
 * item.
 */
function mergeLoopIterationsIntoOneEntry(expanded: readonly ExpandedEntry[]): readonly ExpandedEntry[] {
  const mergedEntries: (ExpandedEntry & { readonly steps: Step[] })[] = []
  for (const entry of expanded) {
    const last = mergedEntries.at(-1)
    const continuesLoop = last?.path.join() === entry.path.join() && entry.spec.forEach !== undefined
    if (continuesLoop && !beginsNextBatch(entry, last)) last.steps.push(...entry.steps)
    else mergedEntries.push({ ...entry, steps: [...entry.steps] })
  }
  return mergedEntries
}

/**
 * True if `entry` starts the next batch of hosts in a rolling update (`atOnce`).
 * Loop iterations of different batches can be adjacent, and must not be merged.
 */
function beginsNextBatch(entry: ExpandedEntry, previous: ExpandedEntry): boolean {
  const runsInBatches = entry.groups.some(({ atOnce }) => atOnce !== undefined)
  if (!runsInBatches) return false
  const previousHosts = new Set(previous.steps.map(({ host }) => host))
  return !entry.steps.some(({ host }) => previousHosts.has(host))
}

function isSameHostList(hosts: readonly HostName[], others: readonly HostName[]): boolean {
  return hosts.length === others.length && hosts.every((host, i) => host === others[i])
}

export class StepGraph {
  readonly #steps: Map<StepId, Step>
  constructor(steps: readonly Step[]) {
    this.#steps = new Map(steps.map(step => [step.id, step]))
  }
  steps(): readonly Step[] {
    return [...this.#steps.values()]
  }
  add(step: Step): void {
    if (this.#steps.has(step.id)) throw new Error(`internal error: two steps have the id ${step.id}`)
    this.#steps.set(step.id, step)
  }
  addDependencies(id: StepId, more: readonly StepId[]): void {
    const step = this.#steps.get(id)
    if (step !== undefined) this.#steps.set(id, { ...step, needs: [...new Set([...step.needs, ...more])] })
  }
  /**
   * Returns the dependencies for steps that must wait for all of `ids`. With many steps on both sides, their number would grow
   * quadratically. In that case, we add one empty step that waits for `ids`, and return just that step.
   */
  joinWithBarrierIfMany(
    ids: readonly StepId[],
    dependents: number,
    createBarrier: () => Step,
  ): readonly StepId[] {
    if (ids.length < 2 || dependents < 2 || ids.length * dependents <= MAX_DIRECT_DEPENDENCIES) return ids
    const barrierStep = createBarrier()
    this.add(barrierStep)
    return [barrierStep.id]
  }
  /**
   * Works out how to insert new steps between the steps in `after` and the steps in `before`.
   * The new steps must wait for `dependencies`, and `dependents` must wait for the new steps.
   */
  neighboursOfGap(after: readonly StepId[] | undefined, before: readonly StepId[] | undefined) {
    if (after && before) return { dependencies: this.lastOf(after), dependents: this.firstOf(before) }
    if (after) return { dependencies: this.lastOf(after), dependents: this.firstDependentsOf(after) }
    if (before) return { dependencies: this.dependenciesOfFirst(before), dependents: this.firstOf(before) }
    return { dependencies: this.finalSteps(), dependents: [] }
  }
  finalSteps(): readonly StepId[] {
    const needed = new Set(this.steps().flatMap(step => step.needs))
    return [...this.#steps.keys()].filter(id => !needed.has(id))
  }
  /** Returns the steps that run first among `ids`: those that depend on no other step in `ids`. */
  firstOf(ids: readonly StepId[]): readonly StepId[] {
    const later = this.transitiveDependents(ids)
    return ids.filter(id => !later.has(id))
  }
  /** Returns the steps that run last among `ids`: those on which no other step in `ids` depends. */
  lastOf(ids: readonly StepId[]): readonly StepId[] {
    const inner = this.#transitiveDependencies(ids)
    return ids.filter(id => !inner.has(id))
  }
  dependenciesOfFirst(ids: readonly StepId[]): readonly StepId[] {
    return [...new Set(this.firstOf(ids).flatMap(id => this.#steps.get(id)?.needs ?? []))]
  }
  /** Returns the steps that directly follow the given steps. A step that lies between two of the given steps does not count. */
  firstDependentsOf(ids: readonly StepId[]): readonly StepId[] {
    const set = new Set(ids)
    const before = this.#transitiveDependencies(ids)
    const behind = this.transitiveDependents(ids)
    const isAfter = (id: StepId): boolean => behind.has(id) && !set.has(id)
    return [...this.#steps.values()]
      .filter(
        ({ id, needs }) =>
          isAfter(id) &&
          !before.has(id) &&
          needs.some(need => set.has(need) || (isAfter(need) && before.has(need))),
      )
      .map(({ id }) => id)
  }
  /** True if a step in `to` depends on a step in `from`, or if the two lists share a step. */
  runsBefore(from: readonly StepId[], to: readonly StepId[]): boolean {
    const behind = this.#transitiveDependencies(to)
    const targets = new Set(to)
    return from.some(id => behind.has(id) || targets.has(id))
  }
  #transitiveDependencies(ids: readonly StepId[]): ReadonlySet<StepId> {
    return findReachable(ids, id => this.#steps.get(id)?.needs ?? [])
  }
  transitiveDependents(ids: readonly StepId[]): ReadonlySet<StepId> {
    return findReachable(ids, indexDirectDependents(this.#steps.values()))
  }
}

export function indexDirectDependents(steps: Iterable<Step>): (id: StepId) => readonly StepId[] {
  const dependents = new Map<StepId, StepId[]>()
  for (const { id, needs } of steps) for (const need of needs) dependents.getOrInsert(need, []).push(id)
  return id => dependents.get(id) ?? []
}

export function findReachable(
  ids: readonly StepId[],
  neighboursOf: (id: StepId) => readonly StepId[],
): ReadonlySet<StepId> {
  const reached = new Set<StepId>()
  const pending = [...ids]
  for (let id = pending.pop(); id !== undefined; id = pending.pop())
    for (const neighbour of neighboursOf(id)) {
      if (reached.has(neighbour)) continue
      reached.add(neighbour)
      pending.push(neighbour)
    }
  return reached
}
