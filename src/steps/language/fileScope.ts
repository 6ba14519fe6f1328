/** Builds the scope of a step file's expressions: its own variables and facts, and the hosts. */
import { mapValues } from '../../plan/collections.ts'
import type { Json } from '../../plan/step.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import type { StepEntry } from '../entries.ts'
import { type KeyPath, StepError, UndecidedError } from '../errors.ts'
import type { Data, DataMap } from './data.ts'
import { getUntypedLanguage } from './expression.ts'
import type { FactValues } from './hostScopes.ts'
import { createValueReader, type ValueReader } from './reader.ts'
import type { Scope } from './scope.ts'
import { evaluateIncludedFileVariables, type RawVars } from './variables.ts'

export function evaluateExpressionsDeep(value: Json, read: ValueReader, path: KeyPath): Data {
  if (typeof value !== 'object' || value === null) return read.plain(value, path)
  if (Array.isArray(value))
    return (value as readonly Json[]).map((child, i) => evaluateExpressionsDeep(child, read, [...path, i]))
  return mapValues(value as RawVars, (child, name) => evaluateExpressionsDeep(child, read, [...path, name]))
}

export function withoutLocalValues(scope: Scope): Omit<Scope, 'vars'> {
  const {
    item: _,
    itemAt,
    hostTextsOfItem,
    vars: __,
    hostTextsOfVars,
    failed,
    facts,
    failedFacts,
    ...shared
  } = scope
  return shared
}

export function buildScopeOfFile(
  uses: NonNullable<StepSpec['uses']>,
  usesPath: KeyPath,
  shared: Omit<Scope, 'vars'>,
  passedVars: DataMap,
): Scope {
  const pathOf = (key: string): KeyPath => [...usesPath, Object.hasOwn(uses.with, key) ? 'with' : 'vars', key]
  return { ...shared, ...evaluateIncludedFileVariables(uses.vars, passedVars, shared, pathOf), pathOf }
}

/** Picks a step file's facts from all facts of the playbook, under the names that the file uses. */
export function selectFactsOfFile(
  { facts = {}, failedFacts = new Map() }: FactValues,
  prefix: string,
): FactValues {
  const select = <T>(entries: Iterable<readonly [string, T]>): [string, T][] =>
    [...entries].flatMap(([fullName, value]) => {
      const name = fullName.slice(prefix.length)
      return fullName.startsWith(prefix) && !name.includes(':') ? [[name, value] as [string, T]] : []
    })
  const [values, failed] = [select(Object.entries(facts)), select<Error>(failedFacts)]
  return values.length + failed.length === 0
    ? {}
    : { facts: Object.fromEntries(values), failedFacts: new Map(failed) }
}

/**
 * Returns the scope in which the commands of a step file's facts are built, before any host is asked.
 * A value under `with` that cannot be known so early fails only the facts that use it.
 */
export function buildScopeForFactsOfFile({ spec, path, groups }: StepEntry, playbookScope: Scope): Scope {
  return [...groups, spec].reduce((scope, { uses }, depth) => {
    if (uses === undefined) return scope
    const read = createValueReader(getUntypedLanguage(), scope)
    const passedVars: { [name: string]: Data } = {}
    const unknown = new Map<string, Error>()
    for (const [name, value] of Object.entries(uses.with))
      try {
        passedVars[name] = evaluateExpressionsDeep(value, read, ['with', name])
      } catch (error) {
        if (!(error instanceof StepError || error instanceof UndecidedError)) throw error
        unknown.set(name, error)
      }
    const defaults = Object.fromEntries(Object.entries(uses.vars).filter(([name]) => !unknown.has(name)))
    const usesPath = path.slice(0, 2 * (depth + 1))
    const inner = buildScopeOfFile(
      { ...uses, vars: defaults },
      usesPath,
      withoutLocalValues(scope),
      passedVars,
    )
    return { ...inner, failed: new Map([...(inner.failed ?? []), ...unknown]) }
  }, playbookScope)
}
