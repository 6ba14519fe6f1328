import { canonicalJson } from '../../plan/canonical.ts'
import type { Json } from '../../plan/step.ts'
import { splitExpressions } from '../../steps/language/reader.ts'
import { resolveBuiltin } from './builtins.ts'
import {
  allOf,
  anyOf,
  type CelValue,
  createCelTernary,
  createLiteral,
  fromPlaybookValue,
  negate,
  requireStandaloneValue,
  usesLoopItem,
  createRefusal,
  getDefinedCondition,
  hasOnlyFields,
} from './celValue.ts'
import type { Scope } from './scope.ts'
import { createSecret, holdsOnlyVaultValues, isSecretVariable } from './secretValues.ts'
import { convertValue, translateIfSingleExpression } from './strings.ts'
import { UnsupportedError } from './unsupported.ts'
import { type IncludedVariables, listVarsIncludesWeakestFirst } from './variables.ts'
import {
  replaceVaultVariableBySecret,
  describeVaultOverride,
  findVaultOverride,
  selectHosts,
} from './vaultOverrides.ts'

/** Values longer than this are stored in a variable instead of being inlined into an expression. */
const MAX_INLINE_CHARS = 60

const UNDEFINED: CelValue = { ...createLiteral(null), definedIf: 'false' }

/** Translates a reference to an Ansible variable to CEL, following Ansible's order of variable precedence. */
export function translateVariableReference(name: string, scope: Scope): CelValue {
  const { locals, loopVars, params, resolving: namesBeingResolved, store } = scope.fields
  const isParameter = Object.hasOwn(params, name)
  const selfReferences = namesBeingResolved.filter(outerName => outerName === name).length
  // `port: "{{ port }}"` is not circular in a role parameter, because the inner `port` is the caller's variable.
  const parameterReadsCallersVariable = isParameter && selfReferences === 1
  if (selfReferences > 0 && !parameterReadsCallersVariable)
    throw new UnsupportedError(`the variable '${name}' refers to itself`)
  const localValue = locals.get(name) ?? loopVars.get(name)
  if (isParameter && selfReferences === 0 && localValue === undefined)
    return defineVariable(name, params[name] ?? null, scope)
  const boundValue = localValue ?? store.setByTasks.get(name)
  if (boundValue && 'whyUnusable' in boundValue)
    throw new UnsupportedError(`'${name}' ${boundValue.whyUnusable}`)
  return (
    (boundValue && useLaterVarsWhereSetFactWasSkipped(name, boundValue, scope)) ??
    resolveBuiltin(name, scope) ??
    resolveFromVarsOrVault(name, scope) ??
    askUserForUndefinedVariable(name, scope)
  )
}

/**
 * Resolves a variable that a conditional `set_fact` has set, and that a later file or role has defined again.
 * Hosts that ran the `set_fact` keep its value. Hosts that skipped it get the later definition.
 */
function useLaterVarsWhereSetFactWasSkipped(name: string, value: CelValue, scope: Scope): CelValue {
  const setFact = scope.fields.store.conditionalSetFacts.get(value)
  if (setFact === undefined) return value
  const valueFromFilesNow = resolveFromVarsOrVault(name, scope)
  const wasRedefinedSinceSetFact =
    valueFromFilesNow !== undefined && valueFromFilesNow.cel !== setFact.valueFromFilesThen
  if (!wasRedefinedSinceSetFact) return value
  return storeIfElseVariable(name, [[setFact.when, value]], valueFromFilesNow, scope)
}

/** Records an Ansible `set_fact` assignment. Later tasks see the new value only on hosts where `when` holds. */
export function assignVariable(
  name: string,
  raw: Json,
  when: string,
  scope: Scope,
  isDefault: boolean,
): void {
  const { store } = scope.fields
  const current = when === 'true' && !isDefault ? undefined : resolveIgnoringRoleParams(name, scope)
  const condition =
    isDefault && current !== undefined ? allOf([when, negate(getDefinedCondition(current))]) : when
  if (condition === 'false') return
  const converted = convertVariableValue(name, raw, scope)
  if (condition === 'true') {
    store.setByTasks.set(name, storeAsPlaybookVariable(name, converted, scope))
    return
  }
  const branch: Branch = [condition, inlineOrSave(`${name}_new`, converted, scope)]
  // A `set_fact` may overwrite a task's result, as in `node: "{{ node.stdout }}"`. Hosts that skip the `set_fact` would
  // still see the whole result object. runbook cannot represent that object, so reading it is an error.
  const kept =
    current && hasOnlyFields(current)
      ? createRefusal(`${name} is a registered task result on this host, which runbook cannot use as a value`)
      : current
  const choice = storeIfElseVariable(name, [branch], kept ?? UNDEFINED, scope)
  const earlier = store.setByTasks.get(name)
  const earlierWhen =
    earlier && 'cel' in earlier ? (store.conditionalSetFacts.get(earlier)?.when ?? 'true') : 'false'
  if (earlierWhen !== 'true') {
    const valueFromFilesThen = resolveFromVarsOrVault(name, scope)?.cel
    store.conditionalSetFacts.set(choice, { when: anyOf([earlierWhen, condition]), valueFromFilesThen })
  }
  store.setByTasks.set(name, choice)
}

export function resolveIgnoringRoleParams(name: string, scope: Scope): CelValue | undefined {
  const isSetByTask = scope.fields.store.setByTasks.has(name)
  return isSetByTask ? scope.with({ params: {} }).resolve(name) : resolveFromVarsOrVault(name, scope)
}

type JsonOrCel = { readonly json: Json } | CelValue

function convertVariableValue(name: string, ansibleValue: Json, scope: Scope): JsonOrCel {
  if (isSecretVariable(name, ansibleValue)) return createSecret(name)
  if (ansibleValue === null) return createLiteral(null)
  const singleExpression =
    typeof ansibleValue === 'string' ? translateIfSingleExpression(ansibleValue, scope) : undefined
  return singleExpression ?? { json: convertValue(ansibleValue, scope, [name]) }
}

/** Returns the scope for converting a variable's definition. It includes all hosts, because other tasks reuse the variable. */
function createDefinitionScope(name: string, scope: Scope): Scope {
  return scope.onAllHosts().with({ locals: new Map(), resolving: [...scope.fields.resolving, name] })
}

function defineVariable(name: string, raw: Json, scope: Scope, isDefault = false): CelValue {
  const converted = convertVariableValue(name, raw, createDefinitionScope(name, scope))
  return storeAsPlaybookVariable(name, converted, scope, isDefault)
}

function storeAsPlaybookVariable(
  name: string,
  converted: JsonOrCel,
  scope: Scope,
  isDefault = false,
): CelValue {
  const { store } = scope.fields
  const value = 'json' in converted ? fromPlaybookValue(converted.json) : converted
  if (value.cel.includes('string(secret(')) return splitDefinitionAroundSecrets(name, converted)
  // Inline a value that uses a loop's `item` or a step's result, because a playbook variable cannot refer to either.
  if (usesLoopItem(value.cel) || store.facts.usesSavedResult(value.cel)) return value
  if (value.isSecret || value.mayBeOmitted || value.readField !== undefined) return value
  const { definedIf } = value
  const cel =
    definedIf === undefined || value.optional === undefined ? value.cel : `${value.optional}.orValue(null)`
  const isPlainConstant =
    value.constant !== undefined && value.constant !== null && !value.cel.includes('${{')
  const constantOrExpression = isPlainConstant ? (value.constant ?? null) : `\${{ ${cel} }}`
  const storedValue = 'json' in converted ? converted.json : constantOrExpression
  return {
    cel: `vars.${store.define(name, storedValue, isDefault)}`,
    ...(definedIf !== undefined && { definedIf }),
    ...(value.onUse !== undefined && { onUse: value.onUse }),
  }
}

/**
 * Splits a definition such as "user:{{ password }}" into parts, which are inlined wherever the variable is used.
 * A runbook variable cannot hold a secret inside a longer string.
 */
function splitDefinitionAroundSecrets(name: string, definition: JsonOrCel): CelValue {
  const isAlreadySplit = 'pieces' in definition
  if (isAlreadySplit) return definition
  const text = 'json' in definition ? definition.json : undefined
  const isInsideListMapOrExpression = typeof text !== 'string'
  if (isInsideListMapOrExpression)
    throw new UnsupportedError(
      `'${name}' embeds a secret in a longer string, which a runbook variable cannot do`,
    )
  return splitTextAroundSecrets(text)
}

function splitTextAroundSecrets(text: string): CelValue {
  const pieces = splitExpressions(text, []).map((piece): CelValue => {
    if (typeof piece === 'string') return createLiteral(piece)
    const cel = piece.expression
    return cel.includes('secret(') ? { cel, isSecret: true, kind: 'text' } : { cel }
  })
  return { ...fromPlaybookValue(text), isSecret: true, pieces }
}

function inlineOrSave(name: string, converted: JsonOrCel, scope: Scope): CelValue {
  const value = 'json' in converted ? fromPlaybookValue(converted.json) : converted
  return value.cel.length > MAX_INLINE_CHARS ? storeAsPlaybookVariable(name, converted, scope) : value
}

type Branch = readonly [condition: string, value: CelValue]

function storeIfElseVariable(
  name: string,
  branches: readonly Branch[],
  otherwise: CelValue,
  scope: Scope,
): CelValue {
  const values = [...branches.map(([, value]) => value), otherwise]
  if (values.some(hasOnlyFields)) values.forEach(requireStandaloneValue)
  const { cel, needsParentheses, isSecret, constant } = branches.reduceRight(
    (rest, [condition, value]) => createCelTernary(condition, value, rest),
    otherwise,
  )
  const definedIf = branches.reduceRight((rest, [condition, { definedIf: own = 'true' }]) => {
    if (own === rest) return rest
    return own === 'true'
      ? anyOf([condition, rest])
      : anyOf([allOf([condition, own]), allOf([negate(condition), rest])])
  }, getDefinedCondition(otherwise))
  const choice = {
    cel,
    ...(needsParentheses && { needsParentheses }),
    ...(isSecret && { isSecret }),
    ...(constant !== undefined && { constant }),
  }
  return { ...storeAsPlaybookVariable(name, choice, scope), ...(definedIf !== 'true' && { definedIf }) }
}

function resolveFromVarsOrVault(name: string, scope: Scope): CelValue | undefined {
  const plain = resolveFromPlainVars(name, listVarsIncludesWeakestFirst(name, scope), scope)
  const vault = findVaultOverride(name, scope)
  if (vault === undefined) return plain
  const secret = replaceVaultVariableBySecret(name, vault, plain, scope)
  const vaultWinsOnAllHosts = vault.when === 'true'
  if (vaultWinsOnAllHosts) return secret
  const secretOrPlain = storeIfElseVariable(name, [[vault.when, secret]], plain ?? UNDEFINED, scope)
  return { ...secretOrPlain, isSecret: true, whyTreatedAsSecret: describeVaultOverride(name, vault) }
}

function resolveFromPlainVars(
  name: string,
  layers: readonly IncludedVariables[],
  scope: Scope,
): CelValue | undefined {
  const layerIndex = layers.findLastIndex(({ files }) =>
    files.some(({ values }) => Object.hasOwn(values, name)),
  )
  const layer = layers[layerIndex]
  if (layer === undefined) return resolveDeclared(name, scope)
  const { when, files, isRequired } = layer
  const [first] = files
  const isEverywhere = files.every(({ values }) => Object.hasOwn(values, name))
  const isAlike = new Set(files.map(({ values }) => canonicalJson(values[name] ?? null))).size === 1
  const isReplaced = when === 'true' && isRequired && isEverywhere
  if (isReplaced && isAlike) return defineVariable(name, first?.values[name] ?? null, scope)
  const before =
    (isReplaced ? undefined : resolveFromPlainVars(name, layers.slice(0, layerIndex), scope)) ?? UNDEFINED
  const inner = createDefinitionScope(name, scope).with({ isUnconditional: false })
  const branches = files.map(({ when: fileCondition, name: file, values }): Branch => {
    if (!Object.hasOwn(values, name)) return [fileCondition, before]
    const converted = convertVariableValue(name, values[name] ?? null, inner)
    return [fileCondition, inlineOrSave(`${name}_${file.replace(/\.\w+$/, '')}`, converted, scope)]
  })
  const noFile = createRefusal(`${name} has no value: no variables file matches this system`)
  const skipped: readonly Branch[] = when === 'true' ? [] : [[negate(when), before]]
  return storeIfElseVariable(name, [...skipped, ...branches], isRequired ? noFile : before, scope)
}

/** Resolves a variable of a play, a role or the inventory. */
function resolveDeclared(name: string, scope: Scope): CelValue | undefined {
  const { store, vars, defaults } = scope.fields
  if (Object.hasOwn(vars, name)) return defineVariable(name, vars[name] ?? null, scope)
  const gathered = store.gathered.get(name)
  if (gathered !== undefined) return gathered
  const owners = [...store.inventory].filter(([, values]) => Object.hasOwn(values, name))
  const hasDefault = Object.hasOwn(defaults, name)
  if (owners.length === 0 && hasDefault) return defineVariable(name, defaults[name] ?? null, scope, true)
  if (owners.length === 0 && !store.unevenNames.has(name)) return undefined
  const isEverywhere = owners.length === store.inventory.size
  const fallback =
    hasDefault && !isEverywhere ? defineVariable(name, defaults[name] ?? null, scope, true) : undefined
  const cel = `vars.${name}`
  const ownerNames = owners.map(([host]) => host)
  if (owners.every(([host, values]) => isAlreadyInPlaybook(name, values[name] ?? null, host, scope))) {
    const mayBeAbsent = !hasDefault && store.unevenNames.has(name)
    if (mayBeAbsent && store.unevenNames.get(name)?.isAbsentFromAnInventory) store.undeclaredNames.add(name)
    if ((isEverywhere && !mayBeAbsent) || fallback?.cel === cel) return { cel }
    if (isEverywhere) return { cel, definedIf: `has(${cel})` }
    if (fallback === undefined && store.hasUsualOwners(name) && !Object.hasOwn(store.playbookVars, name)) {
      store.undefinedOnSomeHosts.add(name)
      return { cel, definedIf: `has(${cel})` }
    }
    return storeIfElseVariable(name, [[selectHosts(ownerNames), { cel }]], fallback ?? UNDEFINED, scope)
  }
  if (fallback === undefined && owners.every(([, values]) => isSecretVariable(name, values[name] ?? null))) {
    if (new Set(owners.map(([, values]) => values[name])).size > 1)
      scope.warn(
        `the secret '${name}' differs between hosts, but all hosts now read it from the same environment variable`,
      )
    return { ...createSecret(name), ...(!isEverywhere && { definedIf: selectHosts(ownerNames) }) }
  }
  const byValue = Map.groupBy(ownerNames, host => JSON.stringify(store.inventory.get(host)?.[name] ?? null))
  const inner = createDefinitionScope(name, scope)
  const common = owners[0]?.[1][name] ?? null
  if (isEverywhere && byValue.size === 1) {
    const isInSopsFile =
      holdsOnlyVaultValues(common) && store.noteSopsCollection(name, convertValue(common, inner, [name]))
    return isInSopsFile ? { cel } : defineVariable(name, common, scope)
  }
  const branches = [...byValue].map(([raw, hosts]): Branch => {
    const converted = convertVariableValue(name, JSON.parse(raw) as Json, inner)
    return [selectHosts(hosts), inlineOrSave(`${name}_${hosts[0] ?? ''}`, converted, scope)]
  })
  return storeIfElseVariable(name, branches, fallback ?? UNDEFINED, scope)
}

/** True if the inventory import has already put this Ansible variable into the playbook, with the same value. */
function isAlreadyInPlaybook(name: string, ansibleValue: Json, host: string, scope: Scope): boolean {
  const { store } = scope.fields
  const hostVars = store.hosts.find(({ view }) => view.name === host)?.vars ?? {}
  const importedValue = Object.hasOwn(hostVars, name) ? hostVars[name] : store.playbookVars[name]
  if (importedValue === undefined || !store.isInventoryVariable(name) || isSecretVariable(name, ansibleValue))
    return false
  const converted = convertValue(ansibleValue, createDefinitionScope(name, scope), [name])
  return canonicalJson(converted) === canonicalJson(importedValue)
}

function askUserForUndefinedVariable(name: string, { fields: { store, isUnconditional } }: Scope): CelValue {
  const isOutOfScope = Object.hasOwn(store.playbookVars, name) || store.isInventoryVariable(name)
  if (isOutOfScope) return { cel: `refuse("${name} is not defined here")`, definedIf: 'false' }
  if (store.unsetSecrets.includes(name)) return createSecret(name)
  store.offerAsOptionalInput(name)
  const onUse: CelValue['onUse'] = use => {
    if (use === 'guarded') store.markInputAsGuarded(name)
    else if (isUnconditional) store.requireInputUnlessGuarded(name)
  }
  return { cel: `vars.${name}`, definedIf: `has(vars.${name})`, optional: `vars.?${name}`, onUse }
}
