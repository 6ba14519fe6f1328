import { canonicalJson } from '../../plan/canonical.ts'
import type { Json } from '../../plan/step.ts'
import { resolveBuiltin } from './builtins.ts'
import {
  allOf,
  anyOf,
  type CelValue,
  createCall,
  createChoice,
  createLiteral,
  fromPlaybookValue,
  negate,
  requireWhole,
} from './celValue.ts'
import type { Scope } from './scope.ts'
import { createSecret, isSecretVariable } from './secretValues.ts'
import { convertValue, translateWhole } from './strings.ts'
import { UnsupportedError } from './unsupported.ts'
import type { IncludedVariables } from './variables.ts'

/** Values longer than this are stored in a variable instead of being inlined into an expression. */
const MAX_INLINE_CHARS = 60

/** The value of a variable where it is not defined. */
const UNDEFINED: CelValue = { ...createLiteral(null), definedIf: 'false' }

/**
 * Translates a variable, following Ansible's order of precedence.
 * As in Ansible, a definition is evaluated where it is used.
 * One name can therefore become several variables: `port`, `port_2`.
 */
export function resolveName(name: string, scope: Scope): CelValue {
  const { locals, loopVars, params, resolving, store } = scope.fields
  if (resolving.includes(name)) {
    // In a self-referencing parameter such as `port: "{{ port }}"`, the inner name refers to the outer variable.
    if (resolving.filter(other => other === name).length > 1 || !Object.hasOwn(params, name))
      throw new UnsupportedError(`the variable '${name}' refers to itself`)
  } else if (!locals.has(name) && !loopVars.has(name) && Object.hasOwn(params, name))
    return defineVariable(name, params[name] ?? null, scope)
  const known = locals.get(name) ?? loopVars.get(name) ?? store.assigned.get(name)
  if (typeof known === 'string') throw new UnsupportedError(`'${name}' ${known}`)
  return (
    known ??
    resolveBuiltin(name, scope) ??
    resolveIncluded(name, store.included, scope) ??
    resolveUndefined(name, scope)
  )
}

/**
 * Records a `set_fact` assignment. Later tasks see the new value on the hosts where the condition holds.
 * @param isDefault true if the task runs only where the variable is not defined yet
 */
export function assignVariable(
  name: string,
  raw: Json,
  when: string,
  scope: Scope,
  isDefault: boolean,
): void {
  const { store } = scope.fields
  const current = when === 'true' && !isDefault ? undefined : findDefinition(name, scope)
  const condition =
    isDefault && current !== undefined ? allOf([when, negate(current.definedIf ?? 'true')]) : when
  if (condition === 'false') return
  const converted = convertDefinition(name, raw, scope)
  const branch = (): Branch => [condition, inlineOrSave(`${name}_new`, converted, scope)]
  store.assigned.set(
    name,
    condition === 'true'
      ? saveVariable(name, converted, scope)
      : storeChoice(name, [branch()], current ?? UNDEFINED, scope),
  )
}

/** Returns the translated variable, or undefined if it is not defined anywhere. */
function findDefinition(name: string, scope: Scope): CelValue | undefined {
  const { store } = scope.fields
  if (store.assigned.has(name)) return scope.with({ params: {} }).resolve(name)
  return resolveIncluded(name, store.included, scope)
}

/** A converted variable definition: either a plain JSON value, or a CEL expression with its metadata. */
type Converted = { readonly json: Json } | CelValue

function convertDefinition(name: string, raw: Json, scope: Scope): Converted {
  if (isSecretVariable(name, raw)) return createSecret(name)
  if (raw === null) return createLiteral(null)
  const whole = typeof raw === 'string' ? translateWhole(raw, scope) : undefined
  return whole ?? { json: convertValue(raw, scope, [name]) }
}

/**
 * Returns the scope for converting a variable's definition.
 * It omits the task's conditions, so that all tasks share one variable.
 */
function enterDefinition(name: string, scope: Scope): Scope {
  const { store, resolving } = scope.fields
  const situations = store.hosts.map(host => ({ host, locals: {} }))
  return scope.with({ locals: new Map(), resolving: [...resolving, name], situations })
}

function defineVariable(name: string, raw: Json, scope: Scope, isDefault = false): CelValue {
  return saveVariable(name, convertDefinition(name, raw, enterDefinition(name, scope)), scope, isDefault)
}

function saveVariable(name: string, converted: Converted, scope: Scope, isDefault = false): CelValue {
  const { store } = scope.fields
  const value = 'json' in converted ? fromPlaybookValue(converted.json) : converted
  // A value that uses `item` cannot become a playbook variable, because those cannot see a loop's item.
  const isLocal = /\bitem\b/.test(value.cel.replaceAll(/"(?:[^"\\]|\\.)*"|\.\??\w+/g, ''))
  if (isLocal || value.isSecret || value.mayBeOmitted || value.member !== undefined) return value
  const { definedIf } = value
  const cel =
    definedIf === undefined || value.optional === undefined ? value.cel : `${value.optional}.orValue(null)`
  const isPlain = value.constant !== undefined && value.constant !== null && !value.cel.includes('${{')
  const json = 'json' in converted ? converted.json : isPlain ? (value.constant ?? null) : `\${{ ${cel} }}`
  return {
    cel: `vars.${store.define(name, json, isDefault)}`,
    ...(definedIf !== undefined && { definedIf }),
    ...(value.onUse !== undefined && { onUse: value.onUse }),
  }
}

function inlineOrSave(name: string, converted: Converted, scope: Scope): CelValue {
  const value = 'json' in converted ? fromPlaybookValue(converted.json) : converted
  return value.cel.length > MAX_INLINE_CHARS ? saveVariable(name, converted, scope) : value
}

type Branch = readonly [condition: string, value: CelValue]

/** Stores a variable whose value is that of the first branch with a true condition. */
function storeChoice(name: string, branches: readonly Branch[], otherwise: CelValue, scope: Scope): CelValue {
  const values = [...branches.map(([, value]) => value), otherwise]
  if (values.some(value => value.cel === '')) values.forEach(requireWhole)
  const { cel, needsParentheses, isSecret, constant } = branches.reduceRight(
    (rest, [condition, value]) => createChoice(condition, value, rest),
    otherwise,
  )
  const definedIf = branches.reduceRight((rest, [condition, { definedIf: own = 'true' }]) => {
    if (own === rest) return rest
    return own === 'true'
      ? anyOf([condition, rest])
      : anyOf([allOf([condition, own]), allOf([negate(condition), rest])])
  }, otherwise.definedIf ?? 'true')
  const choice = {
    cel,
    ...(needsParentheses && { needsParentheses }),
    ...(isSecret && { isSecret }),
    ...(constant !== undefined && { constant }),
  }
  return { ...saveVariable(name, choice, scope), ...(definedIf !== 'true' && { definedIf }) }
}

function resolveIncluded(
  name: string,
  layers: readonly IncludedVariables[],
  scope: Scope,
): CelValue | undefined {
  const at = layers.findLastIndex(({ files }) => files.some(({ values }) => Object.hasOwn(values, name)))
  const layer = layers[at]
  if (layer === undefined) return resolveDeclared(name, scope)
  const { when, files, isRequired } = layer
  const [first] = files
  const isEverywhere = files.every(({ values }) => Object.hasOwn(values, name))
  const isAlike = new Set(files.map(({ values }) => canonicalJson(values[name] ?? null))).size === 1
  if (when === 'true' && isRequired && isEverywhere && isAlike)
    return defineVariable(name, first?.values[name] ?? null, scope)
  const isReplaced = when === 'true' && isRequired && isEverywhere
  const before = (isReplaced ? undefined : resolveIncluded(name, layers.slice(0, at), scope)) ?? UNDEFINED
  const inner = enterDefinition(name, scope).with({ isCertain: false })
  const branches = files.map(({ when: fits, name: file, values }): Branch => {
    if (!Object.hasOwn(values, name)) return [fits, before]
    const converted = convertDefinition(name, values[name] ?? null, inner)
    return [fits, inlineOrSave(`${name}_${file.replace(/\.\w+$/, '')}`, converted, scope)]
  })
  const noFile = createCall('refuse', [createLiteral(`no file of variables fits this system, for ${name}`)])
  const skipped: readonly Branch[] = when === 'true' ? [] : [[negate(when), before]]
  return storeChoice(name, [...skipped, ...branches], isRequired ? noFile : before, scope)
}

/** Resolves a variable of a play, a role or the inventory. */
function resolveDeclared(name: string, scope: Scope): CelValue | undefined {
  const { store, vars, defaults } = scope.fields
  if (Object.hasOwn(vars, name)) return defineVariable(name, vars[name] ?? null, scope)
  const owners = [...store.inventory].filter(([, values]) => Object.hasOwn(values, name))
  const hasDefault = Object.hasOwn(defaults, name)
  if (owners.length === 0)
    return hasDefault ? defineVariable(name, defaults[name] ?? null, scope, true) : undefined
  const isEverywhere = owners.length === store.inventory.size
  const fallback =
    hasDefault && !isEverywhere ? defineVariable(name, defaults[name] ?? null, scope, true) : undefined
  const cel = `vars.${name}`
  if (owners.every(([host, values]) => isCopiedFromInventory(name, values[name] ?? null, host, scope))) {
    if (isEverywhere || fallback?.cel === cel) return { cel }
    if (fallback === undefined) return { cel, definedIf: `has(${cel})` }
    return storeChoice(name, [[selectHosts(owners.map(([host]) => host)), { cel }]], fallback, scope)
  }
  if (fallback === undefined && owners.every(([, values]) => isSecretVariable(name, values[name] ?? null))) {
    if (new Set(owners.map(([, values]) => values[name])).size > 1)
      scope.remark(
        `the secret '${name}' differs between hosts, and all hosts get it from one environment variable here`,
      )
    return {
      ...createSecret(name),
      ...(!isEverywhere && { definedIf: selectHosts(owners.map(([host]) => host)) }),
    }
  }
  const byValue = new Map<string, string[]>()
  for (const [host, values] of owners) {
    const key = JSON.stringify(values[name] ?? null)
    byValue.set(key, [...(byValue.get(key) ?? []), host])
  }
  const inner = enterDefinition(name, scope)
  if (isEverywhere && byValue.size === 1) return defineVariable(name, owners[0]?.[1][name] ?? null, scope)
  const branches = [...byValue].map(([raw, hosts]): Branch => [
    selectHosts(hosts),
    inlineOrSave(`${name}_${hosts[0] ?? ''}`, convertDefinition(name, JSON.parse(raw) as Json, inner), scope),
  ])
  return storeChoice(name, branches, fallback ?? UNDEFINED, scope)
}

function selectHosts(names: readonly string[]): string {
  return `host.name in ${createLiteral(names).cel}`
}

/** True if the imported inventory already contains this variable with the value that converting it here would give. */
function isCopiedFromInventory(name: string, raw: Json, host: string, scope: Scope): boolean {
  const { store } = scope.fields
  const own = store.hosts.find(({ view }) => view.name === host)?.vars ?? {}
  const copied = Object.hasOwn(own, name) ? own[name] : store.all[name]
  if (copied === undefined || isSecretVariable(name, raw)) return false
  const converted = convertValue(raw, enterDefinition(name, scope), [name])
  return canonicalJson(converted) === canonicalJson(copied)
}

function resolveUndefined(name: string, { fields: { store, isCertain } }: Scope): CelValue {
  if (store.hasVault) return createSecret(name)
  // A variable of this name exists, but belongs to another role or play and is not visible here.
  if (Object.hasOwn(store.all, name))
    return { cel: `refuse("${name} is not defined here")`, definedIf: 'false' }
  if (!store.undefined.has(name)) store.undefined.set(name, 'optional')
  return {
    cel: `vars.${name}`,
    definedIf: `has(vars.${name})`,
    optional: `vars.?${name}`,
    onUse(use) {
      if (use === 'test') store.undefined.set(name, 'tested')
      else if (isCertain && store.undefined.get(name) === 'optional') store.undefined.set(name, 'needed')
    },
  }
}
