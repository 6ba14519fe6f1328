/**
 * Builds the values that expressions inside an included (`uses`) file can see: the file's own variables and facts, and the hosts.
 */
import { mapValues } from '../../plan/collections.ts'
import type { Json } from '../../plan/step.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import type { StepEntry } from '../entries.ts'
import { type KeyPath, StepError, UndecidedError } from '../errors.ts'
import type { Data } from './data.ts'
import { getUntypedLanguage } from './expression.ts'
import type { FactValues } from './hostScopes.ts'
import { createValueReader, type ValueReader } from './reader.ts'
import type { HostText, Scope } from './scope.ts'
import { evaluateIncludedFileVariables, type HostValues, type RawVars } from './variables.ts'

export function evaluateExpressionsDeep(value: Json, read: ValueReader, path: KeyPath): Data {
  if (typeof value !== 'object' || value === null) return read.plain(value, path)
  if (Array.isArray(value))
    return (value as readonly Json[]).map((child, i) => evaluateExpressionsDeep(child, read, [...path, i]))
  return mapValues(value as RawVars, (child, name) => evaluateExpressionsDeep(child, read, [...path, name]))
}

function withoutLocalValues(scope: Scope): Omit<Scope, 'vars'> {
  const {
    item: _,
    itemAt,
    hostTextsOfItem,
    vars: __,
    hostTextsOfVars,
    failed,
    facts,
    failedFacts,
    inheritsFrom,
    unsetVars,
    ...shared
  } = scope
  return shared
}

/** Returns the nearest scope that defines the variable. Follows `inherit` upwards through the including files. */
function findScopeWithVariable(name: string, scope: Scope | undefined): Scope | undefined {
  if (scope === undefined || Object.hasOwn(scope.vars, name) || scope.failed?.has(name)) return scope
  return findScopeWithVariable(name, scope.inheritsFrom)
}

/**
 * Builds the scope for the expressions in an included file.
 * The last argument holds the file's parameters (`with`) and its own facts.
 */
export function buildScopeOfFile(
  uses: NonNullable<StepSpec['uses']>,
  usesPath: KeyPath,
  caller: Scope,
  {
    vars: passedVars,
    failed: failedVars,
    hostTextsOfVars: passedTexts,
    ...ownFacts
  }: HostValues & FactValues,
): Scope {
  const [values, failed, hostTextsOfVars] = [{ ...passedVars }, new Map(failedVars), { ...passedTexts }]
  const inheritedPaths = new Map<string, KeyPath>()
  const inheritable = uses.inherits
    ? Object.keys(uses.vars).filter(name => !Object.hasOwn(uses.with, name))
    : []
  for (const name of inheritable) {
    const owner = findScopeWithVariable(name, caller)
    if (owner === undefined) continue
    const [error, hostTexts] = [owner.failed?.get(name), owner.hostTextsOfVars?.[name]]
    if (error) failed.set(name, error)
    else values[name] = owner.vars[name] ?? null
    if (hostTexts) hostTextsOfVars[name] = hostTexts
    inheritedPaths.set(name, [...usesPath, 'inherit'])
  }
  const pathOf = (key: string): KeyPath =>
    inheritedPaths.get(key) ?? [...usesPath, Object.hasOwn(uses.with, key) ? 'with' : 'vars', key]
  const unsetVars = inheritable.filter(name => uses.vars[name] === null && !inheritedPaths.has(name))
  const shared = { ...withoutLocalValues(caller), ...ownFacts, hostTextsOfVars, unsetVars }
  return {
    ...shared,
    ...evaluateIncludedFileVariables(uses.vars, values, shared, pathOf, failed),
    pathOf,
    ...(uses.inherits && { inheritsFrom: caller }),
  }
}

/** Returns the facts of one included file. They are stored under the file's name prefix, which is removed here. */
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
 * Builds the scope for the `facts:` commands of an included file.
 * No host has been queried yet, so some of the file's parameters may be unknown. Only the facts that use them fail.
 */
export function buildScopeForFactsOfFile({ spec, path, groups }: StepEntry, playbookScope: Scope): Scope {
  return [...groups, spec].reduce((scope, { uses }, depth) => {
    if (uses === undefined) return scope
    const read = createValueReader(getUntypedLanguage(), scope)
    const passedVars: { [name: string]: Data } = {}
    const hostTextsOfVars: { [name: string]: readonly HostText[] } = {}
    const unknown = new Map<string, Error>()
    for (const [name, value] of Object.entries(uses.with))
      try {
        passedVars[name] = evaluateExpressionsDeep(value, read, ['with', name])
        hostTextsOfVars[name] = read.listHostValues(value)
      } catch (error) {
        if (!(error instanceof StepError || error instanceof UndecidedError)) throw error
        unknown.set(name, error)
      }
    return buildScopeOfFile(uses, path.slice(0, 2 * (depth + 1)), scope, {
      vars: passedVars,
      failed: unknown,
      hostTextsOfVars,
    })
  }, playbookScope)
}
