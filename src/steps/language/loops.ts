import { mapValues } from '../../plan/collections.ts'
import { MAX_STEPS } from '../../plan/limits.ts'
import type { HostName, Json } from '../../plan/step.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import { FILE_NAME_SEPARATOR, type StepEntry, groupsInSameFile, locateStep } from '../entries.ts'
import { StepError, UndecidedError, type KeyPath } from '../errors.ts'
import { type Data, isList, isMap, describeType } from './data.ts'
import { type ExpressionLanguage, getUntypedLanguage } from './expression.ts'
import { type ValueReader, createValueReader } from './reader.ts'
import type { Scope } from './scope.ts'
import { createTooLargeError } from './size.ts'
import { buildSlugs } from './slug.ts'
import { buildScopeOfFile, evaluateExpressionsDeep, selectFactsOfFile } from './fileScope.ts'
import {
  chooseSourceHost,
  collectValues,
  createSkippedError,
  SkippedError,
  getRegisteredFactName,
  listRegisteredNames,
  RUNTIME_ITEM,
  type Results,
  withResults,
} from './registered.ts'
import { enterRuntimeLoop, findRuntimeList } from './runtimeLoop.ts'

const STEP_LIMIT = `${MAX_STEPS} steps`
const PATH_KEYS_PER_LEVEL = 2

/** A playbook step for one combination of items of its enclosing loops. */
export interface StepInstance {
  readonly entry: StepEntry
  /** The step's name including its loop items, such as 'Account ann'. */
  readonly name: string
  /** The step's name, prefixed with the names of the `uses` steps that include its file, such as 'people: Account ann'. */
  readonly title: string
  readonly items: readonly string[]
  /** The prefix of the step's id if the step comes from an included file, such as 'node-exporter.'. */
  readonly prefix: string
  readonly scopes: ReadonlyMap<HostName, Scope>
}

export interface LoopContext {
  readonly language: ExpressionLanguage
  readonly scopeOf: (host: HostName) => Scope
  readonly pathOf: (host: HostName, name: string) => KeyPath
  readonly reportError: (path: KeyPath, error: StepError) => void
  /** Called for a loop list or condition that cannot be evaluated until a host has been queried. */
  readonly reportUndecided: (path: KeyPath, host: HostName, why: UndecidedError) => void
  readonly readOutputOfItem: (fact: string, host: HostName, items: readonly string[]) => Data | Error
  /**
   * Called for each step that includes a file (`uses`), with the step's position in the playbook and the included file's
   * variables for each host.
   */
  readonly onIncludedFile?: (path: KeyPath, scopes: ReadonlyMap<HostName, Scope>) => void
}

/** The current loop items: their labels for step names, and the variables in scope on each host. */
interface LoopFrame {
  readonly labels: readonly string[]
  readonly prefix: string
  readonly titlePrefix: string
  /** The labels of the current items of all enclosing loops, including loops outside the current `uses` file. */
  readonly items: readonly string[]
  readonly scopes: ReadonlyMap<HostName, Scope>
}

/**
 * Expands `forEach` and `uses`, in playbook order. A looped group runs all its steps for one item before the next item.
 * @throws StepError if that gives too many steps
 */
export function expandLoops(specs: readonly StepSpec[], loopContext: LoopContext): readonly StepInstance[] {
  const hosts = [...new Set(specs.flatMap(spec => spec.hosts))]
  const scopes = new Map(hosts.map(host => [host, loopContext.scopeOf(host)]))
  const frame = { labels: [], items: [], prefix: '', titlePrefix: '', scopes }
  return expandSpecs(specs, [], [], frame, { ...loopContext, counts: { steps: 0, items: 0 }, loopIds: [] })
    .instances
}

/** Counts steps and loop items, to enforce size limits. Even a loop that produces no steps takes time to expand. */
type CountingContext = LoopContext & {
  readonly counts: { steps: number; items: number }
  readonly loopIds: string[]
}

/**
 * Creates the error for a playbook that expands to too many steps. The error's location is the outermost `forEach` around the
 * step.
 */
export function blameLoops({ spec, path, groups }: StepEntry, limit: string): StepError {
  const lineage = [...groups, spec]
  const loops = lineage.filter(({ forEach }) => forEach !== undefined).map(({ name }) => `'${name}'`)
  const depth = lineage.findIndex(({ forEach }) => forEach !== undefined)
  const cause =
    depth < 0 ? `step '${spec.name}'` : `the ${loops.length > 1 ? 'loops' : 'loop'} of ${loops.join(' and ')}`
  return createTooLargeError(
    depth < 0 ? path : [...path.slice(0, PATH_KEYS_PER_LEVEL * (depth + 1)), 'forEach'],
    `with ${cause}, the playbook expands to more than ${limit}`,
  )
}

interface Expanded {
  readonly instances: readonly StepInstance[]
  readonly results: Results
}

/** Expands a list of steps. Also returns the variables after the last step, including outputs saved with `register`. */
function expandSpecs(
  specs: readonly StepSpec[],
  parentPath: KeyPath,
  groups: readonly StepSpec[],
  firstFrame: LoopFrame,
  loopContext: CountingContext,
): Expanded & { readonly frame: LoopFrame } {
  let frame = firstFrame
  const allResults: Results[] = []
  const instances = specs.flatMap((spec, i): readonly StepInstance[] => {
    const entry: StepEntry = { spec, path: locateStep(spec, parentPath, i), groups }
    const frames =
      spec.forEach === undefined
        ? [restrictLoopScopesToStepHosts(spec, frame)]
        : listLoopIterationsAcrossHosts(entry, spec.forEach, frame, loopContext)
    const { counts } = loopContext
    const count = frames.reduce((sum, { scopes }) => sum + Math.max(1, scopes.size), 0)
    if (spec.steps === undefined) counts.steps += count
    if (spec.forEach !== undefined) counts.items += count
    if (counts.steps > MAX_STEPS || counts.items > 2 * MAX_STEPS) throw blameLoops(entry, STEP_LIMIT)
    const iterations = frames.map(itemFrame => ({ ...expandOnce(entry, itemFrame, loopContext), itemFrame }))
    const results =
      spec.forEach === undefined ? iterations[0]?.results : collectResultsOfLoop(spec, iterations)
    if (results !== undefined && results.size > 0) {
      allResults.push(results)
      const scopes = [...frame.scopes].map(([host, scope]) => [host, withResults(scope, results)] as const)
      frame = { ...frame, scopes: new Map(scopes) }
    }
    return iterations.flatMap(iteration => iteration.instances)
  })
  return { instances, results: new Map(allResults.flatMap(results => [...results])), frame }
}

/** Expands a step or group for the current items of its loops. */
function expandOnce(entry: StepEntry, frame: LoopFrame, loopContext: CountingContext): Expanded {
  const { spec, path, groups } = entry
  const { register, steps, outputs } = spec
  if (steps === undefined) {
    const { prefix, items, scopes } = frame
    const name = buildLoopStepName(entry, frame)
    const fact = getRegisteredFactName(spec)
    const results = new Map<string, (host: HostName) => Data | Error>()
    const isLooped = [...groups, spec].some(({ forEach }) => forEach !== undefined)
    if (register && fact && isLooped)
      results.set(register, host => loopContext.readOutputOfItem(fact, host, items))
    return { instances: [{ entry, name, title: frame.titlePrefix + name, items, prefix, scopes }], results }
  }
  const inner = expandSpecs(
    steps,
    path,
    [...groups, spec],
    enterIncludedFile(entry, frame, loopContext),
    loopContext,
  )
  const results = new Map(spec.uses ? [] : inner.results)
  if (register && outputs) {
    const values = new Map<HostName, Data | Error>()
    for (const [host, scope] of inner.frame.scopes)
      values.set(host, evaluateOutputs(entry, scope, loopContext))
    results.set(register, reader => {
      const host = chooseSourceHost(spec, reader)
      return values.get(host) ?? createSkippedError(register, spec, host)
    })
  }
  return { instances: inner.instances, results }
}

/**
 * Evaluates the `outputs` (return values) of a group of steps for one host. Errors are returned instead of thrown, because they
 * matter only if a later step reads the outputs on that host.
 */
function evaluateOutputs({ spec, path }: StepEntry, scope: Scope, context: LoopContext): Data | Error {
  if (scope.itemsOf !== undefined)
    return new UndecidedError(`the items of ${scope.itemsOf} are not known yet`)
  try {
    return evaluateExpressionsDeep(spec.outputs ?? {}, createReaderForScope(scope, context), ['outputs'])
  } catch (error) {
    if (error instanceof UndecidedError) return error
    if (!(error instanceof StepError)) throw error
    return error.with({ path: [], variablePath: error.variablePath ?? [...path, ...error.path] })
  }
}

/** Collects the `register` outputs of all iterations of a loop. Later steps see them as a map, keyed by item name. */
function collectResultsOfLoop(
  spec: StepSpec,
  iterations: readonly (Expanded & { readonly itemFrame: LoopFrame })[],
): Results {
  const collect = (name: string, reader: HostName): Data | Error => {
    if (iterations.some(({ itemFrame }) => itemFrame.items.at(-1) === RUNTIME_ITEM)) {
      const message = `'facts.${name}' is registered in a loop over a runtime value, so it cannot be used outside that loop`
      return new StepError(
        'RB0921',
        [],
        message,
        "put 'forEach' on a group of steps, and use the value inside that group",
      )
    }
    const own = iterations.flatMap(({ itemFrame: { scopes, labels }, results }) => {
      const scope = scopes.get(chooseSourceHost(spec, reader))
      const value = scope && results.get(name)?.(reader)
      if (value === undefined || value instanceof SkippedError) return []
      return {
        value,
        itemsOf: scope?.itemsOf,
        key: findNameOfItem(scope?.item ?? null),
        label: labels.at(-1) ?? '',
      }
    })
    const itemsOf = own.find(one => one.itemsOf !== undefined)?.itemsOf
    if (itemsOf !== undefined) return new UndecidedError(`the items of ${itemsOf} are not known yet`)
    const areKeysDistinct = new Set(own.flatMap(({ key }) => key ?? [])).size === own.length
    return collectValues(
      Object.fromEntries(own.map(one => [areKeysDistinct ? (one.key ?? '') : one.label, one.value] as const)),
    )
  }
  return new Map(listRegisteredNames(spec).map(name => [name, host => collect(name, host)]))
}

/** Returns the context for the steps of an included file. They see only that file's variables, and no outer loop's `item`. */
function enterIncludedFile(entry: StepEntry, frame: LoopFrame, loopContext: LoopContext): LoopFrame {
  const { spec, path, groups } = entry
  const { uses } = spec
  if (uses === undefined) return frame
  const name = buildLoopStepName(entry, frame)
  const scopes = new Map<HostName, Scope>()
  for (const [host, scope] of frame.scopes) {
    const read = createReaderForScope(scope, loopContext)
    const undecidedConditions = [...(scope.open ?? [])]
    const runtimeConditions = [...(scope.later ?? [])]
    try {
      const mayHold = [...groupsInSameFile(groups), spec].every(({ when }) => {
        if (when === undefined) return true
        try {
          const deferred = read.deferConditionToRunTime(when, ['when'])
          if (deferred === undefined) return read.condition(when, ['when'])
          runtimeConditions.push(deferred)
        } catch (error) {
          if (!(error instanceof UndecidedError)) throw error
          loopContext.reportUndecided(path, host, error)
          undecidedConditions.push(when.trim())
        }
        return true
      })
      if (!mayHold) continue
      const passedVars = mapValues(uses.with, (value, key) =>
        evaluateExpressionsDeep(value, read, ['with', key]),
      )
      const ownFacts = selectFactsOfFile(loopContext.scopeOf(host), uses.factPrefix)
      const hostTextsOfVars = mapValues(uses.with, value => read.listHostValues(value))
      const inner = buildScopeOfFile(uses, path, scope, { vars: passedVars, hostTextsOfVars, ...ownFacts })
      scopes.set(host, { ...inner, open: undecidedConditions, later: runtimeConditions })
    } catch (error) {
      if (error instanceof UndecidedError) loopContext.reportUndecided(path, host, error)
      else if (error instanceof StepError) loopContext.reportError([...path, ...error.path], error)
      else throw error
    }
  }
  loopContext.onIncludedFile?.(path, scopes)
  const slug = buildSlugs([name]).get(name) ?? ''
  return {
    labels: [],
    items: frame.items,
    prefix: `${frame.prefix}${slug}.`,
    titlePrefix: frame.titlePrefix + name + FILE_NAME_SEPARATOR,
    scopes,
  }
}

function restrictLoopScopesToStepHosts({ hosts }: StepSpec, frame: LoopFrame): LoopFrame {
  const scopes = new Map<HostName, Scope>()
  for (const host of hosts) {
    const scope = frame.scopes.get(host)
    if (scope !== undefined) scopes.set(host, scope)
  }
  return { ...frame, scopes }
}

/** Returns one loop iteration per distinct item. Hosts may have different `forEach` lists, so their items are merged. */
function listLoopIterationsAcrossHosts(
  entry: StepEntry,
  forEach: Json,
  frame: LoopFrame,
  loopContext: CountingContext,
): readonly LoopFrame[] {
  const { spec, path } = entry
  const frames = new Map<string, Map<HostName, Scope>>()
  const runtimeLabels = new Set<string>()
  let runtimeLoopId: string | undefined
  let itemCount = 0
  for (const [host, scope] of restrictLoopScopesToStepHosts(spec, frame).scopes) {
    const usedLabels = new Set<string>()
    const fail = (error: unknown, where?: KeyPath): void => {
      if (error instanceof UndecidedError) {
        loopContext.reportUndecided(path, host, error)
        // The list is unknown until the host has been queried. Use a single placeholder iteration for now.
        const itemsOf = typeof forEach === 'string' ? forEach : JSON.stringify(forEach)
        frames.set('', (frames.get('') ?? new Map<HostName, Scope>()).set(host, { ...scope, itemsOf }))
      } else if (error instanceof StepError) loopContext.reportError(where ?? [...path, ...error.path], error)
      else throw error
    }
    try {
      if (!mayConditionHoldForSomeLoopItem(spec, scope, loopContext)) continue
      const createReader = (one: Scope) => createReaderForScope(one, loopContext)
      const list = findRuntimeList(forEach, createReader(scope))
      if (list) {
        runtimeLoopId ??= takeLoopId(frame.titlePrefix + buildLoopStepName(entry, frame), loopContext)
        const { scope: inner, label } = enterRuntimeLoop(entry, runtimeLoopId, list, scope, createReader)
        frames.getOrInsert(label, new Map()).set(host, inner)
        runtimeLabels.add(label)
        continue
      }
      const items = evaluateLoopItems(forEach, scope, loopContext)
      if (items.length > (spec.maxItems ?? Infinity))
        throw new StepError(
          'RB0905',
          ['maxItems'],
          `the list has ${items.length} items on ${host}`,
          "raise 'maxItems'",
        )
      const hostTextsOfItem = createReaderForScope(scope, loopContext).listHostValues(forEach)
      for (const { item, itemKey } of items) {
        if (++itemCount > MAX_STEPS) break
        const pathOf = scope.pathOf ?? ((name: string) => loopContext.pathOf(host, name))
        const where = findSourcePathOfLoopItem(forEach, itemKey, path, pathOf)
        try {
          const inner: Scope = { ...scope, item, itemAt: where, hostTextsOfItem }
          const label = buildLoopItemLabel(entry, inner, loopContext)
          if (usedLabels.has(label)) {
            const message = `two loop items produce the same step name '${[spec.name, ...frame.labels, label].join(' ')}'`
            const help = 'include a value that differs between the items in the step name'
            throw new StepError('RB0931', [], message, help)
          }
          usedLabels.add(label)
          const onHosts = frames.get(label) ?? new Map<HostName, Scope>()
          frames.set(label, onHosts.set(host, inner))
        } catch (error) {
          fail(error, where)
        }
      }
    } catch (error) {
      fail(error)
    }
    if (itemCount > MAX_STEPS) throw blameLoops(entry, STEP_LIMIT)
  }
  return [...frames].map(([label, scopes]) => ({
    ...frame,
    items: label === '' ? frame.items : [...frame.items, runtimeLabels.has(label) ? RUNTIME_ITEM : label],
    labels: label === '' ? frame.labels : [...frame.labels, label],
    scopes,
  }))
}

/**
 * Returns a unique id for a loop, such as 'Deploy/2'. The counter is needed because several groups of steps can have the same
 * name.
 */
function takeLoopId(name: string, { loopIds }: CountingContext): string {
  loopIds.push(name)
  return `${name}/${loopIds.filter(other => other === name).length}`
}

/** False if `when` skips the whole loop. It is checked first, so that hosts that skip the step need not define the list. */
function mayConditionHoldForSomeLoopItem({ when }: StepSpec, scope: Scope, context: LoopContext): boolean {
  if (when === undefined || mentionsItem(when)) return true
  const read = createReaderForScope(scope, context)
  return read.deferConditionToRunTime(when, ['when']) !== undefined || read.condition(when, ['when'])
}

const isInIncludedFile = (scope: Scope): boolean => scope.pathOf !== undefined
const isInLoop = ({ item, itemsOf }: Scope): boolean => item !== undefined || itemsOf !== undefined

export function selectExpressionLanguage(
  scope: Scope,
  typedForPlaybookVars: ExpressionLanguage,
): ExpressionLanguage {
  const language = isInIncludedFile(scope) ? getUntypedLanguage() : typedForPlaybookVars
  return isInLoop(scope) ? language.withItemVariable : language
}

function createReaderForScope(scope: Scope, { language }: LoopContext): ValueReader {
  return createValueReader(selectExpressionLanguage(scope, language), scope)
}

export function mentionsItem(text: string): boolean {
  return /\bitem\b/.test(text)
}

function evaluateLoopItems(
  forEach: Json,
  scope: Scope,
  context: LoopContext,
): readonly { readonly item: Data; readonly itemKey: string | number }[] {
  const list = evaluateExpressionsDeep(forEach, createReaderForScope(scope, context), ['forEach'])
  if (isList(list)) return list.map((item, itemKey) => ({ item, itemKey }))
  if (isMap(list)) return Object.entries(list).map(([key, value]) => ({ item: { key, value }, itemKey: key }))
  const message = `'forEach' needs a list or a map, but this is ${describeType(list)}`
  throw new StepError('RB0905', ['forEach'], message, 'as in ${{ vars.users }}')
}

/** Returns the playbook path of a loop item for error messages. The item is often defined under `vars`. */
function findSourcePathOfLoopItem(
  forEach: Json,
  itemKey: string | number,
  stepPath: KeyPath,
  pathOfVariable: (name: string) => KeyPath,
): KeyPath {
  if (typeof forEach !== 'string') return [...stepPath, 'forEach', itemKey]
  const [, variable, memberPath = ''] = /^\$\{\{\s*vars\.(\w+)((?:\.\w+)*)\s*\}\}$/.exec(forEach) ?? []
  if (variable === undefined) return [...stepPath, 'forEach']
  return [...pathOfVariable(variable), ...memberPath.split('.').slice(1), itemKey]
}

function findNameOfItem(item: Data): string | undefined {
  const name = isMap(item) ? (item['name'] ?? item['key'] ?? item['path']) : item
  return typeof name === 'object' || name === undefined ? undefined : String(name)
}

function buildLoopItemLabel({ spec }: StepEntry, scope: Scope, context: LoopContext): string {
  const { item = null } = scope
  if (mentionsItem(spec.name)) return createReaderForScope(scope, context).text(spec.name, ['name'])
  const label = findNameOfItem(item)
  if (label !== undefined) return label
  const help = `use the item in the step's name, as in '${spec.name} \${{ item.id }}'`
  throw new StepError('RB0931', [], "this item has no 'name', 'key' or 'path' to name its step by", help)
}

function buildLoopStepName({ spec }: StepEntry, { labels }: LoopFrame): string {
  const isNameATemplate = spec.forEach !== undefined && mentionsItem(spec.name) && labels.length > 0
  if (!isNameATemplate) return [spec.name, ...labels].join(' ')
  const [renderedName, outerLoopLabels] = [labels.at(-1), labels.slice(0, -1)]
  return [renderedName, ...outerLoopLabels].join(' ')
}
