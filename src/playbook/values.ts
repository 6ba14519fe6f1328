import type { createFindingFactory } from '../plan/finder.ts'
import type { Finding } from '../plan/finding.ts'
import type { HostName, Json } from '../plan/step.ts'
import { suggestName } from '../plan/nearest.ts'
import type { Path } from './placed.ts'
import type { Playbook } from './schema.gen.ts'
import type { Sources } from './sources.ts'
import { type NamedValues, overlayValues, withFallbacks } from '../plan/valuesByFile.ts'
import { type Layer, loadSectionLayers, mergeLayers, type VariableSection } from './varsFiles.ts'
import { parseYaml } from './yaml.ts'

type Find = ReturnType<typeof createFindingFactory>

/** All variable layers by scope. Each list starts with the highest precedence. */
interface Layers {
  readonly common: readonly Layer[]
  readonly roles: { readonly [role: string]: readonly Layer[] }
  readonly hosts: { readonly [host: HostName]: readonly Layer[] }
}

export interface Values {
  /** Variables that apply to all hosts. */
  readonly vars?: NamedValues
  /** Per-host variables, which extend or override `vars`. */
  readonly hostVars?: { readonly [host: HostName]: NamedValues }
  /** Finds the file and path where a variable such as ['hosts', 'w1', 'vars', 'port'] is actually defined. */
  readonly placeOf: (path: Path) => Pick<Layer, 'path' | 'source'> | undefined
}

interface VariableContext {
  readonly roles: { readonly [role: string]: readonly HostName[] }
  readonly sources: Sources
  /** `--set` overrides in the form 'NAME=VALUE'. */
  readonly given: readonly string[]
  readonly find: Find
  readonly findings: Finding[]
}

/**
 * Resolves variables in order of precedence: `--set`, host, role, playbook. At each level, `vars` overrides
 * `varsFiles`.
 */
export function resolveValues(playbook: Playbook, context: VariableContext): Values {
  const { roles } = context
  const layersOf = (section: VariableSection, path: Path): readonly Layer[] =>
    loadSectionLayers(section, path, context)
  const layers: Layers = {
    common: layersOf(playbook, []),
    roles: mapValuesDroppingEmpty(playbook.roles ?? {}, (role, name) => layersOf(role, ['roles', name])),
    hosts: mapValuesDroppingEmpty(playbook.hosts, (host, name) => layersOf(host, ['hosts', name])),
  }
  for (const name of Object.keys(playbook.roles ?? {})) checkRoleHasHosts(name, playbook, context)
  const overrides = parseSetFlagOverrides(layers, context)
  const vars = mergeLayers([{ values: overrides, path: [] }, ...layers.common])
  const hostVars: { [host: HostName]: NamedValues } = {}
  const ofRole = Object.keys(layers.roles).map(role => ({
    role,
    hosts: new Set(roles[role]),
    values: mergeLayers(layers.roles[role] ?? []),
  }))
  for (const host of Object.keys(playbook.hosts).sort()) {
    const hostLayers = layers.hosts[host] ?? []
    const ofRoles = ofRole.filter(({ hosts }) => hosts.has(host))
    if (hostLayers.length + ofRoles.length === 0) continue
    const hostValues = mergeLayers(hostLayers)
    checkRoleConflicts(host, { ...overrides, ...hostValues }, ofRoles, context)
    const all = overlayValues(mergeLayers(ofRoles.map(({ values }) => ({ values, path: [] }))), hostValues)
    const remaining = Object.entries(all).filter(([name]) => !Object.hasOwn(overrides, name))
    if (remaining.length > 0) hostVars[host] = withFallbacks(Object.fromEntries(remaining), vars)
  }
  const missing = checkMissingValues(vars, hostVars, playbook, context)
  const hasNone = layers.common.length === 0 && Object.keys(overrides).length === 0
  return {
    // Fill missing variables with empty strings to avoid follow-up errors.
    ...(!hasNone && { vars: { ...vars, ...Object.fromEntries(missing.map(name => [name, ''])) } }),
    ...(Object.keys(hostVars).length > 0 && { hostVars }),
    placeOf: path => locateVariable(layers, roles, path),
  }
}

function mapValuesDroppingEmpty<Value, Made>(
  record: { readonly [name: string]: Value },
  transform: (value: Value, name: string) => Made,
): { readonly [name: string]: Made } {
  return Object.fromEntries(
    Object.entries(record).flatMap(([name, value]) => {
      const result = transform(value, name)
      return Array.isArray(result) && result.length === 0 ? [] : [[name, result]]
    }),
  )
}

function checkRoleHasHosts(
  name: string,
  { hosts }: Playbook,
  { roles, find, findings }: VariableContext,
): void {
  if ((roles[name] ?? []).length > 0) return
  const known = Object.keys(roles).filter(role => (roles[role] ?? []).length > 0)
  const help = suggestName(name, known, `roles of the ${Object.keys(hosts).length} hosts`)
  findings.push(find('RB0220', ['roles', name], `no host has the role '${name}'`, help))
}

/** Reports variables that two roles of the same host set to different values. */
function checkRoleConflicts(
  host: HostName,
  overriding: NamedValues,
  ofRoles: readonly { readonly role: string; readonly values: NamedValues }[],
  { find, findings }: VariableContext,
): void {
  const first = new Map<string, { readonly role: string; readonly value: Json }>()
  for (const { role, values } of ofRoles)
    for (const [name, value] of Object.entries(values)) {
      const before = first.get(name)
      if (before === undefined) first.set(name, { role, value })
      else if (!Object.hasOwn(overriding, name) && JSON.stringify(before.value) !== JSON.stringify(value)) {
        const both = `${formatShortValue(before.value)} and ${formatShortValue(value)}`
        const message = `${host} is in ${before.role} and ${role}, and both set '${name}' (${both})`
        const help = `set it on ${host}: hosts: { ${host}: { vars: { ${name}: … } } }`
        findings.push(find('RB0221', ['roles', role, 'vars', name], message, help))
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
  { find, findings }: VariableContext,
): readonly string[] {
  const names = Object.keys(hosts)
  const missing = Object.keys(vars).filter(
    name => vars[name] === null && !names.every(host => (hostVars[host]?.[name] ?? null) !== null),
  )
  for (const name of missing) {
    const help = `write it here, or give it with --set ${name}=VALUE`
    findings.push(find('RB0222', ['vars', name], `'${name}' has no value`, help))
  }
  for (const [host, own] of Object.entries(hostVars))
    for (const [name, value] of Object.entries(own))
      if (value === null)
        findings.push(
          find('RB0222', ['hosts', host, 'vars', name], `'${name}' has no value on ${host}`, 'write it here'),
        )
  return missing
}

function parseSetFlagOverrides(layers: Layers, { given, find, findings }: VariableContext): NamedValues {
  const allLayers = [layers.common, ...Object.values(layers.roles), ...Object.values(layers.hosts)].flat()
  const values: { [name: string]: Json } = {}
  for (const assignment of given) {
    const separator = assignment.indexOf('=')
    const [name, text] = [assignment.slice(0, separator), assignment.slice(separator + 1)]
    const existing = allLayers.flatMap(layer =>
      Object.hasOwn(layer.values, name) ? [layer.values[name]] : [],
    )
    if (existing.length === 0) {
      const known = [...new Set(allLayers.flatMap(layer => Object.keys(layer.values)))]
      const help = `${suggestName(name, known, 'vars')}${known.length === 0 ? ': write it under vars first' : ''}`
      findings.push(find('RB0223', ['vars'], `--set ${name}: no value has that name`, help))
    }
    // If the variable is a string in the playbook, keep the override as a string, so that 1.10 does not become 1.1.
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
  const at = path.indexOf('vars')
  const [name, ...rest] = path.slice(at + 1)
  const [scope, key = ''] = path
  if (at < 0 || name === undefined) return undefined
  const candidates =
    at === 0
      ? layers.common
      : scope === 'roles'
        ? (layers.roles[key] ?? [])
        : scope === 'hosts'
          ? [
              ...(layers.hosts[key] ?? []),
              ...Object.keys(layers.roles).flatMap(role =>
                roles[role]?.includes(String(key)) ? (layers.roles[role] ?? []) : [],
              ),
            ]
          : []
  const layer = candidates.find(({ values }) => Object.hasOwn(values, name))
  if (layer === undefined) return undefined
  const whole = [...layer.path, name, ...rest]
  return { path: whole, ...(layer.source && { source: layer.source }) }
}
