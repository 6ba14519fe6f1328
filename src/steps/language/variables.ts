import { formatJsonValue } from '../../os/text.ts'
import { mapValues } from '../../plan/collections.ts'
import { findSopsReference } from '../../plan/sopsFile.ts'
import type { Json } from '../../plan/step.ts'
import { getFileChoice } from '../../plan/valuesByFile.ts'
import { StepError, UndecidedError, type KeyPath } from '../errors.ts'
import { type Data, type DataMap, DeferredValue } from './data.ts'
import { getUntypedLanguage } from './expression.ts'
import { splitExpressions, createValueReader } from './reader.ts'
import type { HostText, Scope } from './scope.ts'

export type HostValues = Pick<Scope, 'vars' | 'failed' | 'hostTextsOfVars'>

/** Variables as written in the playbook, with their expressions unevaluated. */
export type RawVars = { readonly [name: string]: Json }

const valuesCache = new WeakMap<RawVars, HostValues>()

/** Evaluates a host's variables. An invalid variable is reported only when a step uses it. */
export function evaluateHostVars(
  vars: RawVars,
  hostVars: RawVars | undefined,
  baseScope: Omit<Scope, 'vars'>,
): HostValues {
  if (hostVars === undefined && !hasExpression(vars) && !baseScope.hostTextsOfVars)
    return valuesCache.getOrInsertComputed(vars, () => ({ vars: dropNullValues(vars) }))
  const merged = dropNullValues({ ...vars, ...hostVars })
  const pathOf = (name: string): KeyPath =>
    hostVars !== undefined && Object.hasOwn(hostVars, name)
      ? ['hosts', baseScope.host.name, 'vars', name]
      : ['vars', name]
  return hasExpression(merged) || baseScope.hostTextsOfVars
    ? new VariableResolver(merged, baseScope, pathOf).resolveAll()
    : { vars: merged }
}

/** Evaluates the variables of an included file. Its defaults may refer to the values that the including step passes. */
export function evaluateIncludedFileVariables(
  defaults: RawVars,
  passedValues: DataMap,
  baseScope: Omit<Scope, 'vars'>,
  pathOfVariable: (name: string) => KeyPath,
  failedValues: ReadonlyMap<string, Error>,
): HostValues {
  return new VariableResolver(
    dropNullValues(defaults),
    baseScope,
    pathOfVariable,
    passedValues,
    failedValues,
  ).resolveAll()
}

export function hasExpression(value: Json): boolean {
  return JSON.stringify(value).includes('${{')
}

/** A variable that is left empty counts as undefined. */
function dropNullValues(raw: RawVars): RawVars {
  return Object.values(raw).includes(null)
    ? Object.fromEntries(Object.entries(raw).filter(([, value]) => value !== null))
    : raw
}

/** Evaluates `${{ … }}` in variables, in dependency order, and detects cycles. */
class VariableResolver {
  readonly #raw: RawVars
  readonly #baseScope: Omit<Scope, 'vars'>
  readonly #pathOf: (name: string) => KeyPath
  readonly #resolved: Map<string, Data>
  readonly #hostTexts: { [name: string]: readonly HostText[] }
  readonly #failed: Map<string, Error>

  constructor(
    raw: RawVars,
    baseScope: Omit<Scope, 'vars'>,
    pathOf: (name: string) => KeyPath,
    passedValues: DataMap = {},
    failedValues: ReadonlyMap<string, Error> = new Map(),
  ) {
    this.#failed = new Map(failedValues)
    this.#resolved = new Map(Object.entries(passedValues))
    this.#hostTexts = { ...baseScope.hostTextsOfVars }
    this.#raw = raw
    this.#baseScope = baseScope
    this.#pathOf = pathOf
  }

  resolveAll(): HostValues {
    for (const name of Object.keys(this.#raw)) this.#resolve(name, [])
    return {
      vars: Object.fromEntries(this.#resolved),
      ...(Object.keys(this.#hostTexts).length > 0 && { hostTextsOfVars: this.#hostTexts }),
      ...(this.#failed.size > 0 && { failed: this.#failed }),
    }
  }

  #resolve(name: string, dependents: readonly string[]): void {
    if (this.#resolved.has(name) || this.#failed.has(name) || !Object.hasOwn(this.#raw, name)) return
    const chain = [...dependents, name]
    if (dependents.includes(name)) {
      const [first = '', ...others] = chain.slice(dependents.indexOf(name))
      const message = `'${first}' needs ${others.map(other => `'${other}'`).join(', which needs ')}`
      throw new StepError('RB0930', [], message, 'give one of these variables a literal value')
    }
    try {
      const value = this.#selectFromVarsFile(this.#raw[name] ?? null, chain)
      if (value !== null) this.#resolved.set(name, this.#evaluateDeep(value, [], chain))
    } catch (error) {
      if (!(error instanceof StepError || error instanceof UndecidedError)) throw error
      const needsLocation = error instanceof StepError && error.variablePath === undefined
      this.#failed.set(
        name,
        needsLocation
          ? error.with({ path: [], variablePath: [...this.#pathOf(name), ...error.path] })
          : error,
      )
    }
  }

  /** Looks up a value in the variable file that applies to this host. Returns null if the variable is undefined there. */
  #selectFromVarsFile(value: Json, chain: readonly string[]): Json {
    const choice = getFileChoice(value)
    if (choice === undefined) return value
    const tried: string[] = []
    for (const name of choice.names) {
      const file = formatJsonValue(this.#evaluateDeep(name, [], chain) as Json)
      if (Object.hasOwn(choice.files, file))
        return choice.files[file] ?? this.#selectFromVarsFile(choice.otherwise ?? null, chain)
      tried.push(`'${file}'`)
    }
    const message = `${this.#baseScope.host.name} needs the variable file ${tried.join(' or ')}, which does not exist`
    const help = 'create that file, or make the entry a list that ends with a default file'
    throw new StepError('RB0925', [], message, help)
  }

  #evaluateDeep(value: Json, path: KeyPath, chain: readonly string[]): Data {
    if (typeof value === 'string')
      return value.includes('${{') ? this.#evaluateText(value, path, chain) : value
    if (typeof value !== 'object' || value === null || !hasExpression(value)) return value
    if (Array.isArray(value))
      return (value as readonly Json[]).map((child, i) => this.#evaluateDeep(child, [...path, i], chain))
    return mapValues(value as RawVars, (child, name) => this.#evaluateDeep(child, [...path, name], chain))
  }

  #evaluateText(text: string, path: KeyPath, chain: readonly string[]): Data {
    // Fast path for SOPS references. Evaluating hundreds of them as expressions would copy all variables each time.
    const encrypted = findSopsReference(text)
    if (encrypted !== undefined) return new DeferredValue(encrypted)
    for (const piece of splitExpressions(text, path)) {
      if (typeof piece === 'string') continue
      for (const name of getUntypedLanguage().listVarNames(piece.expression)) this.#resolve(name, chain)
    }
    const scope = { ...this.#baseScope, vars: Object.fromEntries(this.#resolved), failed: this.#failed }
    const read = createValueReader(getUntypedLanguage(), { ...scope, hostTextsOfVars: this.#hostTexts })
    const [name = '', hostTexts] = [chain.at(-1), read.listHostValues(text)]
    if (hostTexts.length > 0) this.#hostTexts[name] = [...(this.#hostTexts[name] ?? []), ...hostTexts]
    return read.plain(text, path)
  }
}
