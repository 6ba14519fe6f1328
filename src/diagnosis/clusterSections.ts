/**
 * Helpers for the playbook sections that describe the cluster, such as `ucp` and `dtr`. The sections are kept as the user wrote
 * them, rather than in an internal format, so that every later runbook version can read a stored copy.
 */
import { isObject } from '../plan/check.ts'
import type { HostName, Json } from '../plan/step.ts'
import type { Playbook } from '../playbook/generated/schema.gen.ts'
import { RECORD_RULES, type RecordRule, type RecordRules } from './recordRules.ts'

const SECTION_NAMES = ['docker', 'ucp', 'swarm', 'dtr', 'registry', 'loadBalancer'] as const
const MEMBER_KEYS: readonly string[] = ['managers', 'workers', 'keepNodes', 'nodes', 'replicas', 'hosts']

type Section = { readonly [key: string]: Json }
export type ClusterSections = { readonly [name in (typeof SECTION_NAMES)[number]]?: Section }

const hasRulesForSubkeys = (rule: RecordRule): rule is RecordRules =>
  typeof rule === 'object' && !(rule instanceof RegExp)

/**
 * Returns a copy of the cluster's settings that has only the keys that may be stored on the hosts.
 * The input is either a playbook or settings that were read back from a host.
 */
export function pickClusterSections(source: Playbook | ClusterSections): ClusterSections {
  return pickKeysAllowedByRules(source, RECORD_RULES)
}

function pickKeysAllowedByRules(source: object, rules: RecordRules): Section {
  const picked: { [key: string]: Json } = {}
  for (const [key, rule] of Object.entries(rules)) {
    const value = (source as Section)[key]
    if (value === undefined || rule === 'omit') continue
    picked[key] = hasRulesForSubkeys(rule) && isObject(value) ? pickKeysAllowedByRules(value, rule) : value
  }
  return picked
}

/**
 * Returns a copy of the playbook in which edited settings are reverted to the values that were last applied, for use in a repair.
 * `RECORD_RULES` says which settings are reverted. The caller must validate the result.
 */
export function withRecordedValues(playbook: Playbook, recorded: ClusterSections): Playbook {
  return revertToLastApplied(RECORD_RULES, playbook, recorded) as Playbook
}

function revertToLastApplied(rule: RecordRule, inPlaybook: unknown, lastApplied: unknown): unknown {
  const isAlwaysReverted = rule === 'follow'
  if (isAlwaysReverted) return lastApplied
  const isNeverReverted = rule === 'compare' || rule === 'omit'
  if (isNeverReverted) return inPlaybook
  if (rule instanceof RegExp) return differsOnlyIn(rule, inPlaybook, lastApplied) ? lastApplied : inPlaybook
  const wasSectionApplied = isObject(lastApplied)
  if (!wasSectionApplied) return undefined
  const playbookSection = isObject(inPlaybook) ? inPlaybook : {}
  const entries = Object.entries(rule).map(([key, ruleOfKey]) => [
    key,
    revertToLastApplied(ruleOfKey, playbookSection[key], lastApplied[key]),
  ])
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined))
}

/** True if two strings, or two lists of strings, are equal apart from the part that the pattern matches. */
function differsOnlyIn(variablePart: RegExp, written: unknown, recorded: unknown): boolean {
  const serializeFixedParts = (value: unknown): string =>
    JSON.stringify(
      [value ?? ''].flat().map(one => (typeof one === 'string' ? one.replace(variablePart, '') : one)),
    )
  return serializeFixedParts(written) === serializeFixedParts(recorded)
}

function filterKeys(section: object = {}, isKept: (key: string) => boolean): Section {
  return Object.fromEntries(Object.entries(section).filter(([key]) => isKept(key)))
}

export function withMembersOf(other: ClusterSections, sections: ClusterSections): ClusterSections {
  const names = SECTION_NAMES.filter(name => sections[name] && other[name])
  const merge = (name: keyof ClusterSections): Section => ({
    ...filterKeys(sections[name], key => !MEMBER_KEYS.includes(key)),
    ...filterKeys(other[name], key => MEMBER_KEYS.includes(key)),
  })
  return { ...sections, ...Object.fromEntries(names.map(name => [name, merge(name)])) }
}

/**
 * Replaces a host with its successors in the host lists, such as `managers` and `replicas`.
 * @param declared the current playbook's sections, which supply the new entries and their order
 */
export function withMemberReplaced(
  sections: ClusterSections,
  host: HostName,
  successors: readonly HostName[],
  declared: ClusterSections,
): ClusterSections {
  const getHost = (entry: Json) => (isObject(entry) ? entry['host'] : entry) as HostName
  const isKept = (name: HostName): boolean => name !== host && !successors.includes(name)
  const replaceInList = (list: readonly Json[], wanted: readonly Json[]): Json => {
    if (!list.map(getHost).includes(host)) return list
    const order = wanted.map(getHost)
    const added = wanted.filter(entry => successors.includes(getHost(entry)))
    const entries = [...list.filter(entry => isKept(getHost(entry))), ...added]
    return entries.sort((a, b) => order.indexOf(getHost(a)) - order.indexOf(getHost(b)))
  }
  const replaceIn = (section: Section = {}, wanted: Section = {}): Section => {
    const changed = { ...section }
    for (const key of MEMBER_KEYS.filter(one => Array.isArray(section[one])))
      changed[key] = replaceInList(section[key] as Json[], (wanted[key] ?? []) as Json[])
    const nodes = {
      ...filterKeys((section['nodes'] ?? {}) as Section, isKept),
      ...filterKeys(wanted['nodes'] as Section | undefined, name => successors.includes(name)),
    }
    if (Object.keys(nodes).length > 0 || (section['nodes'] && wanted['nodes'])) return { ...changed, nodes }
    return filterKeys(changed, key => key !== 'nodes')
  }
  const names = SECTION_NAMES.filter(name => sections[name])
  return Object.fromEntries(names.map(name => [name, replaceIn(sections[name], declared[name])]))
}

export function withReplicaPorts(
  httpsPorts: ReadonlyMap<HostName, number>,
  sections: ClusterSections,
): ClusterSections {
  const listed = sections.dtr?.['replicas']
  if (httpsPorts.size === 0 || !Array.isArray(listed)) return sections
  const replicas = (listed as readonly Section[]).map(replica => {
    const httpsPort = httpsPorts.get(replica['host'] as HostName)
    return httpsPort === undefined ? replica : { ...replica, httpsPort }
  })
  return { ...sections, dtr: { ...sections.dtr, replicas } }
}
