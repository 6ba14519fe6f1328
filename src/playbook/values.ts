import { getOwn } from '../plan/collections.ts'
import { suggestName } from '../plan/nearest.ts'
import type { HostName, Json } from '../plan/step.ts'
import {
  type NamedValues,
  overlayValues,
  addFallbacksToHostDependentVariables,
} from '../plan/valuesByFile.ts'
import type { Playbook } from './generated/schema.gen.ts'
import type { Path } from './placed.ts'
import {
  type Layer,
  loadSectionLayers,
  mergeLayers,
  type VariableSection,
  type LoadContext,
} from './varsFiles.ts'
import { parseYaml } from './yaml.ts'
import { type InputValues, resolveInputs } from './inputs.ts'

/** A playbook's variables, grouped by scope: all hosts, one role, or one host. Earlier list entries take precedence. */
interface Layers {
  readonly common: readonly Layer[]
  readonly roles: { readonly [role: string]: readonly Layer[] }
  readonly hosts: { readonly [host: HostName]: readonly Layer[] }
}

export interface Values {
  /** Variables that apply to all hosts. */
  readonly vars?: NamedValues
  /** The same without `--set`. */
  readonly ownVars: NamedValues
  readonly inputs: InputValues
  /** Per-host variables, which extend or override `vars`. */
  readonly hostVars?: { readonly [host: HostName]: NamedValues }
  /** Finds where a variable is defined (file and key path), since it may come from an included variable file. */
  readonly placeOf: (path: Path) => Pick<Layer, 'path' | 'source'> | undefined
}

interface VariableContext extends LoadContext {
  readonly roles: { readonly [role: string]: readonly HostName[] }
  /** Variable overrides from the `--set` flag, in the form 'NAME=VALUE'. */
  readonly given: readonly string[]
}

/** Resolves a playbook's variables. Precedence from highest to lowest: `--set`, host, role, whole playbook. */
export function resolveValues(playbook: Playbook, context: VariableContext): Values {
  const { roles } = context
  const loadLayersByName = (key: 'roles' | 'hosts'): Layers['roles'] => {
    const entries = Object.entries<VariableSection>(playbook[key] ?? {}).map(
      ([name, section]) => [name, loadSectionLayers(section, [key, name], context)] as const,
    )
    return Object.fromEntries(entries.filter(([, sectionLayers]) => sectionLayers.length > 0))
  }
  const layers: Layers = {
    common: loadSectionLayers(playbook, [], context),
    roles: loadLayersByName('roles'),
    hosts: loadLayersByName('hosts'),
  }
  for (const [name, section] of Object.entries(playbook.roles ?? {}))
    if (Object.keys(section).length > 0) reportIfRoleHasNoHosts(name, playbook, context)
  const inputs = resolveInputs(playbook, context.given, mergeLayers(layers.common), context.report)
  reportInputsOfSingleHosts(layers, inputs, context)
  const overrides = { ...parseSetFlagOverrides(layers, inputs, context), ...inputs.values }
  const vars = mergeLayers([{ values: overrides, path: [] }, ...layers.common])
  const hostVars: { [host: HostName]: NamedValues } = {}
  const rolesByHost = new Map<HostName, { readonly role: string; readonly values: NamedValues }[]>()
  for (const [role, roleLayers] of Object.entries(layers.roles)) {
    const values = mergeLayers(roleLayers)
    for (const host of getOwn(roles, role) ?? []) rolesByHost.getOrInsert(host, []).push({ role, values })
  }
  for (const host of Object.keys(playbook.hosts).sort()) {
    const hostLayers = getOwn(layers.hosts, host) ?? []
    const hostRoles = rolesByHost.get(host) ?? []
    if (hostLayers.length + hostRoles.length === 0) continue
    const hostValues = mergeLayers(hostLayers)
    checkRoleConflicts(host, { ...overrides, ...hostValues }, hostRoles, context)
    const all = overlayValues(mergeLayers(hostRoles.map(({ values }) => ({ values, path: [] }))), hostValues)
    const remaining = Object.entries(all).filter(([name]) => !Object.hasOwn(overrides, name))
    if (remaining.length > 0)
      hostVars[host] = addFallbacksToHostDependentVariables(Object.fromEntries(remaining), vars)
  }
  const missing = checkMissingValues(vars, hostVars, playbook, context)
  const hasCommonVars = layers.common.length > 0 || Object.keys(overrides).length > 0
  return {
    ownVars: mergeLayers(layers.common),
    inputs,
    // Fill missing variables with empty strings to avoid follow-up errors.
    ...(hasCommonVars && { vars: { ...vars, ...Object.fromEntries(missing.map(name => [name, ''])) } }),
    ...(Object.keys(hostVars).length > 0 && { hostVars }),
    placeOf: path => locateVariable(layers, roles, path),
  }
}

function reportInputsOfSingleHosts(layers: Layers, inputs: InputValues, { report }: VariableContext): void {
  for (const section of ['roles', 'hosts'] as const)
    for (const [owner, ownLayers] of Object.entries(layers[section]))
      for (const name of Object.keys(inputs.values)) {
        if (!ownLayers.some(({ values }) => Object.hasOwn(values, name))) continue
        const message = `'${name}' is an input, so ${owner} cannot have its own value`
        report('RB0239', [section, owner, 'vars', name], message, 'give this variable another name')
      }
}

function reportIfRoleHasNoHosts(name: string, { hosts }: Playbook, { roles, report }: VariableContext): void {
  if ((getOwn(roles, name) ?? []).length > 0) return
  const rolesWithHosts = Object.keys(roles).filter(role => (roles[role] ?? []).length > 0)
  const help = suggestName(name, rolesWithHosts, `roles of the ${Object.keys(hosts).length} hosts`)
  report('RB0220', ['roles', name], `no host has the role '${name}'`, help)
}

function checkRoleConflicts(
  host: HostName,
  overriding: NamedValues,
  hostRoles: readonly { readonly role: string; readonly values: NamedValues }[],
  { report }: VariableContext,
): void {
  const first = new Map<string, { readonly role: string; readonly value: Json }>()
  for (const { role, values } of hostRoles)
    for (const [name, value] of Object.entries(values)) {
      const before = first.get(name)
      if (before === undefined) first.set(name, { role, value })
      else if (!Object.hasOwn(overriding, name) && JSON.stringify(before.value) !== JSON.stringify(value)) {
        const both = `${formatShortValue(before.value)} and ${formatShortValue(value)}`
        const message = `${host} is in ${before.role} and ${role}, and both set '${name}' (${both})`
        const help = `set it on ${host}: hosts: { ${host}: { vars: { ${name}: … } } }`
        report('RB0221', ['roles', role, 'vars', name], message, help)
      }
    }
}

function formatShortValue(value: Json): string {
  const text = typeof value === 'string' ? value : JSON.stringify(value)
  return text.length > 40 ? `${text.slice(0, 39)}…` : text
}

/** Reports variables that are declared but never given a value, and returns their names. */
function checkMissingValues(
  vars: NamedValues,
  hostVars: NonNullable<Values['hostVars']>,
  { hosts }: Playbook,
  { report }: VariableContext,
): readonly string[] {
  const isUnsetOnSomeHost = (name: string): boolean =>
    Object.keys(hosts).some(host => (hostVars[host]?.[name] ?? null) === null)
  const missing = Object.keys(vars).filter(name => vars[name] === null && isUnsetOnSomeHost(name))
  for (const name of missing) {
    const help = `write it here, or give it with --set ${name}=VALUE`
    report('RB0222', ['vars', name], `'${name}' has no value`, help)
  }
  for (const [host, own] of Object.entries(hostVars))
    for (const [name, value] of Object.entries(own))
      if (value === null)
        report('RB0222', ['hosts', host, 'vars', name], `'${name}' has no value on ${host}`, 'write it here')
  return missing
}

function parseSetFlagOverrides(
  layers: Layers,
  inputs: InputValues,
  { given, report }: VariableContext,
): NamedValues {
  const allLayers = [layers.common, ...Object.values(layers.roles), ...Object.values(layers.hosts)].flat()
  const values: { [name: string]: Json } = {}
  for (const assignment of given) {
    const separator = assignment.indexOf('=')
    const [name, text] = [assignment.slice(0, separator), assignment.slice(separator + 1)]
    if (Object.hasOwn(inputs.values, name)) continue
    const existing = allLayers.map(layer => getOwn(layer.values, name)).filter(value => value !== undefined)
    if (existing.length === 0) {
      const variableNames = [...new Set([inputs, ...allLayers].flatMap(layer => Object.keys(layer.values)))]
      const help = `${suggestName(name, variableNames, 'vars')}${variableNames.length === 0 ? ': write it under vars first' : ''}`
      report('RB0223', ['vars'], `--set ${name}: no variable has that name`, help)
    }
    // Keep the `--set` value as a string if the playbook's own value is one, so that version 1.10 does not become 1.1.
    values[name] = existing.some(value => typeof value === 'string') ? text : parseOverrideValue(text)
  }
  return values
}

/** Parses a `--set` value as YAML. Falls back to a string if it is invalid YAML or would lose digits. */
function parseOverrideValue(text: string): Json {
  const { root, problems } = parseYaml(text)
  return problems.length > 0 || root === undefined ? text : (root.value as Json)
}

function locateVariable(
  layers: Layers,
  roles: VariableContext['roles'],
  path: Path,
): Pick<Layer, 'path' | 'source'> | undefined {
  const varsIndex = path.indexOf('vars')
  const [name, ...rest] = path.slice(varsIndex + 1)
  const [scope, key = ''] = path
  if (varsIndex < 0 || name === undefined) return undefined
  const listCandidateLayers = (): readonly Layer[] => {
    if (varsIndex === 0) return layers.common
    if (scope === 'roles') return getOwn(layers.roles, String(key)) ?? []
    if (scope !== 'hosts') return []
    const hostRoles = Object.keys(layers.roles).filter(role => getOwn(roles, role)?.includes(String(key)))
    return [
      ...(getOwn(layers.hosts, String(key)) ?? []),
      ...hostRoles.flatMap(role => getOwn(layers.roles, role) ?? []),
    ]
  }
  const layer = listCandidateLayers().find(({ values }) => Object.hasOwn(values, name))
  return layer && { path: [...layer.path, name, ...rest], ...(layer.source && { source: layer.source }) }
}
