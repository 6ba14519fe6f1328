import { getOrCompute } from '../../plan/cached.ts'
import type { Finding } from '../../plan/finding.ts'
import type { HostName, Step, StepId } from '../../plan/step.ts'
import type { ProductSteps } from '../../catalog/product.ts'
import { createBarrierStep } from './barrier.ts'
import type { ExpandedEntry } from '../expand.ts'
import { stepFinding } from '../pages.ts'
import { orderByBatch } from './batches.ts'

/** The products' and the playbook's steps combined, and the findings about their placement. */
export interface Placement {
  readonly steps: readonly Step[]
  readonly findings: readonly Finding[]
}

/**
 * Inserts the playbook's steps among the products' steps by extending `needs`. X is a product or a step kind:
 * - `before: X` runs after the dependencies of X and before the first steps of X.
 * - `after: X` runs after the last steps of X and before the dependents of X.
 * - A step with neither runs last.
 * Steps at the same position keep their playbook order on each host. If the set of hosts changes from one step to the next, the
 * later step waits for all hosts.
 * @param kinds returns every step kind that a plan of this playbook can contain
 */
export function insertPlaybookSteps(
  products: readonly ProductSteps[],
  expanded: readonly ExpandedEntry[],
  kinds: () => ReadonlySet<string>,
): Placement {
  const findings: Finding[] = []
  const graph = new StepGraph(products.flatMap(({ steps }) => steps))
  const all = products.flatMap(({ steps }) => steps)
  const windowOf = (key: 'after' | 'before', point: string): InsertionWindow | 'unknown' | 'none' => {
    const index = products.findIndex(({ name }) => name === point)
    if (index >= 0) return findInsertionWindowAtProduct(key, index, products)
    const ofKind = all.filter(step => step.kind === point)
    if (ofKind.length > 0) return { [key]: idsOf(ofKind) }
    return kinds().has(point) ? 'none' : 'unknown'
  }
  const groups = new Map<string, ExpandedEntry[]>()
  for (const entry of expanded) {
    const key = JSON.stringify([entry.spec.after ?? null, entry.spec.before ?? null])
    getOrCompute(groups, key, () => []).push(entry)
  }
  // Insert steps with `before` or `after` first, so that steps without a position end up after them too.
  const ordered = [...groups.values()].sort((a, b) => Number(isPlacedLast(a)) - Number(isPlacedLast(b)))
  for (const group of ordered) {
    const [first] = group
    if (first === undefined) continue
    const windows = { after: {} as InsertionWindow, before: {} as InsertionWindow }
    const problems = (['after', 'before'] as const).flatMap(key => {
      const point = first.spec[key]
      const window = point === undefined ? {} : windowOf(key, point)
      if (window === 'none')
        return createFindingForEachEntry(
          'RB0912',
          group,
          key,
          `this plan has no step '${point ?? ''}', so the step is left out`,
        )
      if (window !== 'unknown') {
        windows[key] = window
        return []
      }
      const names = [...products.map(({ name }) => name), ...kinds()].sort()
      const help = `products and kinds of steps here: ${names.join(', ')}`
      return createFindingForEachEntry('RB0910', group, key, `nothing here is called '${point ?? ''}'`, help)
    })
    findings.push(...problems)
    if (problems.length > 0) continue
    const after = windows.after.after ?? windows.before.after
    const before = windows.before.before ?? windows.after.before
    if (after !== undefined && before !== undefined && graph.leads(before, after)) {
      const [earlier = '', later = ''] = [first.spec.before, first.spec.after]
      const message = `'${later}' itself comes after '${earlier}', so nothing can come after the one and before the other`
      findings.push(
        ...createFindingForEachEntry(
          'RB0911',
          group,
          'before',
          message,
          "delete one of 'before' and 'after', or swap them",
        ),
      )
      continue
    }
    insertGroup(group, graph, after, before)
  }
  return { steps: graph.steps(), findings }
}

/** Above this number of dependency edges between two stages, a barrier step is inserted. Smaller plans read better without one. */
const MAX_DIRECT_DEPENDENCIES = 1000

/** The steps between which a playbook step is inserted. */
interface InsertionWindow {
  readonly after?: readonly StepId[]
  readonly before?: readonly StepId[]
}

/**
 * Finds where to insert a step relative to a product.
 * A product without steps still has a position, between its neighbours.
 */
function findInsertionWindowAtProduct(
  key: 'after' | 'before',
  index: number,
  products: readonly ProductSteps[],
): InsertionWindow {
  const ownSteps = products[index]?.steps ?? []
  if (ownSteps.length > 0) return { [key]: idsOf(ownSteps) }
  const earlier = products.slice(0, index).findLast(({ steps }) => steps.length > 0)
  if (earlier !== undefined) return { after: idsOf(earlier.steps) }
  const later = products.slice(index).find(({ steps }) => steps.length > 0)
  return later === undefined ? {} : { before: idsOf(later.steps) }
}

function idsOf(steps: readonly Step[]): readonly StepId[] {
  return steps.map(step => step.id)
}

function isPlacedLast([first]: readonly ExpandedEntry[]): boolean {
  return first?.spec.after === undefined && first?.spec.before === undefined
}

function createFindingForEachEntry(
  code: string,
  group: readonly ExpandedEntry[],
  key: 'before' | 'after',
  message: string,
  help?: string,
): readonly Finding[] {
  return group.map(({ path }) => stepFinding(code, [...path, key], message, help))
}

function insertGroup(
  expanded: readonly ExpandedEntry[],
  graph: StepGraph,
  after: readonly StepId[] | undefined,
  before: readonly StepId[] | undefined,
): void {
  const group = orderByBatch(expanded).filter(({ steps }) => steps.length > 0)
  const last = group.at(-1)
  if (last === undefined) return
  const entry =
    after !== undefined
      ? graph.lastOf(after)
      : before !== undefined
        ? graph.waitedForBy(before)
        : graph.ends()
  const followers =
    before !== undefined ? graph.firstOf(before) : after !== undefined ? graph.waitingFor(after) : []
  /** The most recently inserted step on each host. */
  let previous = new Map<HostName, Step>()
  for (const stage of mergeLoopItems(group)) {
    const hosts = new Set(stage.steps.map(({ host }) => host))
    const sameHosts = isSameHostList([...hosts], [...previous.keys()])
    const predecessors = previous.size === 0 ? entry : idsOf([...previous.values()])
    const needs = sameHosts
      ? []
      : graph.gathered(predecessors, hosts.size, () => createBarrierStep('before', stage, predecessors))
    const last = new Map<HostName, Step>()
    for (const step of stage.steps) {
      const predecessor = last.get(step.host) ?? (sameHosts ? previous.get(step.host) : undefined)
      graph.add({ ...step, needs: predecessor === undefined ? needs : [predecessor.id] })
      last.set(step.host, step)
    }
    previous = last
  }
  const exits = idsOf([...previous.values()])
  const needs = graph.gathered(exits, followers.length, () => createBarrierStep('after', last, exits))
  for (const follower of followers) graph.need(follower, needs)
}

/** Merges the items of a `forEach` step into one stage, so that each host works through its list independently. */
function mergeLoopItems(expanded: readonly ExpandedEntry[]): readonly ExpandedEntry[] {
  const stages: ExpandedEntry[] = []
  for (const entry of expanded) {
    const last = stages.at(-1)
    if (last?.path.join() !== entry.path.join() || entry.spec.forEach === undefined) stages.push(entry)
    else stages.splice(-1, 1, { ...last, steps: [...last.steps, ...entry.steps] })
  }
  return stages
}

function isSameHostList(hosts: readonly HostName[], others: readonly HostName[]): boolean {
  return hosts.length === others.length && hosts.every((host, i) => host === others[i])
}

/** The dependency graph of a plan's steps. */
class StepGraph {
  readonly #steps: Map<StepId, Step>
  constructor(steps: readonly Step[]) {
    this.#steps = new Map(steps.map(step => [step.id, step]))
  }
  steps(): readonly Step[] {
    return [...this.#steps.values()]
  }
  add(step: Step): void {
    if (this.#steps.has(step.id)) throw new Error(`two steps have the id ${step.id}`)
    this.#steps.set(step.id, step)
  }
  need(id: StepId, more: readonly StepId[]): void {
    const step = this.#steps.get(id)
    if (step !== undefined) this.#steps.set(id, { ...step, needs: [...new Set([...step.needs, ...more])] })
  }
  /**
   * Returns the dependencies for later steps that must wait for all of `ids`.
   * `followers` is the number of those later steps.
   * If that would create many edges, adds one barrier step instead, so that the plan does not grow quadratically.
   */
  gathered(ids: readonly StepId[], followers: number, createBarrier: () => Step): readonly StepId[] {
    if (ids.length < 2 || followers < 2 || ids.length * followers <= MAX_DIRECT_DEPENDENCIES) return ids
    const barrierStep = createBarrier()
    this.add(barrierStep)
    return [barrierStep.id]
  }
  /** Returns the steps that no other step depends on. */
  ends(): readonly StepId[] {
    const needed = new Set(this.steps().flatMap(step => step.needs))
    return [...this.#steps.keys()].filter(id => !needed.has(id))
  }
  /** Returns the given steps that do not depend on another of the given steps. */
  firstOf(ids: readonly StepId[]): readonly StepId[] {
    const later = this.#behind(ids)
    return ids.filter(id => !later.has(id))
  }
  /** Returns the given steps that none of the given steps depends on. */
  lastOf(ids: readonly StepId[]): readonly StepId[] {
    const inner = this.#before(ids)
    return ids.filter(id => !inner.has(id))
  }
  /** Returns the direct dependencies of the earliest of the given steps. */
  waitedForBy(ids: readonly StepId[]): readonly StepId[] {
    return [...new Set(this.firstOf(ids).flatMap(id => this.#steps.get(id)?.needs ?? []))]
  }
  /** Returns the earliest steps that depend on the given steps and that none of the given steps depends on. */
  waitingFor(ids: readonly StepId[]): readonly StepId[] {
    const set = new Set(ids)
    const before = this.#before(ids)
    const behind = this.#behind(ids)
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
  leads(from: readonly StepId[], to: readonly StepId[]): boolean {
    const behind = this.#before(to)
    const targets = new Set(to)
    return from.some(id => behind.has(id) || targets.has(id))
  }
  /** Returns the transitive dependencies of the given steps. */
  #before(ids: readonly StepId[]): ReadonlySet<StepId> {
    return findReachable(ids, id => this.#steps.get(id)?.needs ?? [])
  }
  /** Returns the transitive dependents of the given steps. */
  #behind(ids: readonly StepId[]): ReadonlySet<StepId> {
    const followers = new Map<StepId, StepId[]>()
    for (const { id, needs } of this.#steps.values())
      for (const need of needs) getOrCompute(followers, need, () => []).push(id)
    return findReachable(ids, id => followers.get(id) ?? [])
  }
}

export function findReachable(
  ids: readonly StepId[],
  neighboursOf: (id: StepId) => readonly StepId[],
): ReadonlySet<StepId> {
  const seen = new Set<StepId>()
  const pending = [...ids]
  for (let id = pending.pop(); id !== undefined; id = pending.pop())
    for (const neighbour of neighboursOf(id)) {
      if (seen.has(neighbour)) continue
      seen.add(neighbour)
      pending.push(neighbour)
    }
  return seen
}
