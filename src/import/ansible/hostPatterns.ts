import type { Playbook } from '../../playbook/generated/schema.gen.ts'
import { anyOf } from './celValue.ts'
import { isLocalName } from './exampleInventory.ts'
import { toRoleName } from './importInventory.ts'
import type { Groups } from './inventory.ts'
import { UnsupportedError } from './unsupported.ts'

export const RUNS_LOCALLY = 'this runs on localhost, but runbook runs steps only over SSH'

/** Splits a play's `hosts` into its terms, such as `web`, `!old` and `db[1:]`. */
export function splitHostPattern(patterns: readonly string[], localHost?: string): readonly string[] {
  const terms = patterns
    .flatMap(part =>
      part.includes(',') ? part.split(',') : (part.match(/(?:[^\s:[\]]|\[[^\]]*\])+/g) ?? []),
    )
    .map(term => term.trim())
    .filter(Boolean)
  if (terms.length === 0) throw new UnsupportedError("the play has no 'hosts'")
  if (localHost === undefined && terms.some(isLocalName)) throw new UnsupportedError(RUNS_LOCALLY)
  return terms.map(term => (isLocalName(term) ? (localHost ?? term) : term))
}

const GROUP_WITH_OPTIONAL_START_INDEX = /^([\w.-]+)(?:\*|\[(\d)\D.*)?$/

/**
 * Lists the groups that a host pattern such as `web:db[1:]` selects from, each with the minimum number of hosts that the pattern
 * needs. In this example, `web` needs one host and `db` needs two.
 */
export function listMinimumGroupSizes(
  patternTerms: readonly string[],
): readonly { readonly group: string; readonly minHostCount: number }[] {
  return patternTerms.flatMap(term => {
    const [, group, startIndex] = GROUP_WITH_OPTIONAL_START_INDEX.exec(term) ?? []
    const fitsAnyInventory = group === 'all' && startIndex === undefined
    if (group === undefined || fitsAnyInventory) return []
    return [{ group, minHostCount: Number(startIndex ?? 0) + 1 }]
  })
}

/** Lists the hosts that the terms of a pattern select, in Ansible's order. Exclusions and intersections apply last. */
export function matchHosts(terms: readonly string[], groups: Groups): readonly string[] {
  const isFilter = (term: string): boolean => /^[!&]/.test(term)
  const addingTerms = terms.every(isFilter) ? ['all'] : terms.filter(term => !isFilter(term))
  const hosts = addingTerms.flatMap(term =>
    groups.get('all')?.includes(term) ? [term] : listHostsOfPatternTerm(term, groups),
  )
  let remaining = [...new Set(hosts)]
  for (const term of terms.filter(isFilter)) {
    const matched = listHostsOfPatternTerm(term.slice(1), groups)
    remaining = remaining.filter(host => matched.includes(host) === term.startsWith('&'))
  }
  return remaining
}

const NAME_WITH_INDEX_OR_RANGE = /^(?!~)(.+)\[(-?\d+)(?:([:-])(\d*))?\]$/

function listHostsOfPatternTerm(term: string, groups: Groups): readonly string[] {
  const [, name = term, firstIndex, rangeSeparator, lastIndex] = NAME_WITH_INDEX_OR_RANGE.exec(term) ?? []
  const pattern = compilePattern(name)
  const matchingGroups = [...groups].filter(([group]) => pattern.test(group))
  const isRegexOrGlob = name.startsWith('~') || /[.?*[]/.test(name)
  const hostsToTryByName = matchingGroups.length === 0 || isRegexOrGlob ? (groups.get('all') ?? []) : []
  const hostsOfGroups = matchingGroups.flatMap(([, members]) => members)
  const hosts = [...hostsOfGroups, ...hostsToTryByName.filter(host => pattern.test(host))]
  if (firstIndex === undefined) return hosts
  if (rangeSeparator === undefined) return hosts.slice(Number(firstIndex)).slice(0, 1)
  // Unlike in Python, the end of a range is included.
  return hosts.slice(Number(firstIndex), lastIndex ? Number(lastIndex) + 1 : undefined)
}

function compilePattern(name: string): RegExp {
  const glob = name
    .replaceAll(/[.+^$(){}|\\]/g, '\\$&')
    .replaceAll('*', '.*')
    .replaceAll('?', '.')
    .replaceAll('[!', '[^')
  try {
    return new RegExp(name.startsWith('~') ? `^(?:${name.slice(1)})` : `^${glob}$`)
  } catch {
    throw new UnsupportedError(`the pattern '${name}' is not valid`)
  }
}

const NO_SELECTOR_NEEDED = undefined

/**
 * Converts an Ansible host pattern to a runbook `hosts` list. Returns undefined if all hosts are selected.
 * The list keeps the pattern's group names where possible. It names each host if the groups would give runbook the wrong hosts or
 * the wrong order.
 */
export function chooseHostSelector(
  patternTerms: readonly string[],
  wantedHosts: readonly string[],
  orderMatters: boolean,
  { hosts }: Playbook,
): readonly string[] | undefined {
  const allHosts = Object.keys(hosts).sort()
  const toComparable = (names: readonly string[]): string => (orderMatters ? names : names.toSorted()).join()
  const areWanted = (names: readonly string[]) =>
    names.length > 0 && toComparable(names) === toComparable(wantedHosts)
  const isPatternForAll = patternTerms.every(term => term === 'all' || term === '*')
  if (isPatternForAll) return areWanted(allHosts) ? NO_SELECTOR_NEEDED : wantedHosts
  const hostOrRoleNames = patternTerms.map(term => (Object.hasOwn(hosts, term) ? term : toRoleName(term)))
  const hostsPerName = hostOrRoleNames.map(name =>
    allHosts.filter(host => host === name || hosts[host]?.roles?.includes(name)),
  )
  const eachNameSelectsHosts = hostsPerName.every(selected => selected.length > 0)
  return eachNameSelectsHosts && areWanted([...new Set(hostsPerName.flat())]) ? hostOrRoleNames : wantedHosts
}

export function buildHostCondition(selection: readonly string[] | undefined, { hosts }: Playbook): string {
  if (selection === undefined) return 'true'
  return anyOf(
    selection.map(name =>
      Object.hasOwn(hosts, name) ? `host.name == "${name}"` : `"${name}" in host.roles`,
    ),
  )
}
