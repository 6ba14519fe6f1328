import type { Playbook } from '../../playbook/generated/schema.gen.ts'
import { anyOf } from './celValue.ts'
import { isLocalName } from './exampleInventory.ts'
import { toRoleName } from './importInventory.ts'
import type { Groups } from './inventory.ts'
import { UnsupportedError } from './unsupported.ts'

export const RUNS_LOCALLY = 'it runs on this machine, and steps run on hosts'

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

/** Lists the groups from which the terms take hosts, each with the number of hosts that a subscript such as `[1:]` needs. */
export function listNamedGroups(terms: readonly string[]): readonly (readonly [string, number])[] {
  return terms.flatMap(term => {
    const [, name, from] = /^([\w.-]+)(?:\*|\[(\d)\D.*)?$/.exec(term) ?? []
    return name === undefined || (name === 'all' && from === undefined)
      ? []
      : [[name, Number(from ?? 0) + 1] as const]
  })
}

/** Lists the hosts that the terms of a pattern select, in Ansible's order. Exclusions and intersections apply last. */
export function matchHosts(terms: readonly string[], groups: Groups): readonly string[] {
  const [filters, added] = [true, false].map(isFilter =>
    terms.filter(term => /^[!&]/.test(term) === isFilter),
  )
  const hosts = (added?.length ? added : ['all']).flatMap(term =>
    groups.get('all')?.includes(term) ? [term] : matchTerm(term, groups),
  )
  return (filters ?? []).reduce(
    (left, term) => {
      const matched = matchTerm(term.slice(1), groups)
      return left.filter(host => matched.includes(host) === term.startsWith('&'))
    },
    [...new Set(hosts)],
  )
}

function matchTerm(term: string, groups: Groups): readonly string[] {
  const isRegex = term.startsWith('~')
  const [, name = term, from, colon, to] = (!isRegex && /^(.+)\[(-?\d+)(?:([:-])(\d*))?\]$/.exec(term)) || []
  const pattern = compilePattern(name)
  const named = [...groups].filter(([group]) => pattern.test(group))
  const mayNameHosts = named.length === 0 || isRegex || /[.?*[]/.test(name)
  const hosts = [
    ...named.flatMap(([, members]) => members),
    ...(groups.get('all') ?? []).filter(host => mayNameHosts && pattern.test(host)),
  ]
  if (from === undefined) return hosts
  // Unlike in Python, the end of a range is included.
  if (colon !== undefined) return hosts.slice(Number(from), to ? Number(to) + 1 : undefined)
  return hosts.slice(Number(from)).slice(0, 1)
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

/**
 * Returns `hosts` of a group of steps: undefined for all hosts, or the pattern's own names where they select the same hosts.
 * A role has its hosts in the order of their names, so where another order matters, the hosts are listed.
 */
export function nameHosts(
  terms: readonly string[],
  targets: readonly string[],
  isOrdered: boolean,
  { hosts }: Playbook,
): readonly string[] | undefined {
  const all = Object.keys(hosts).sort()
  const areTargets = (some: readonly string[]): boolean =>
    some.length > 0 &&
    (isOrdered ? some.join() === targets.join() : some.toSorted().join() === targets.toSorted().join())
  if (terms.every(term => term === 'all' || term === '*')) return areTargets(all) ? undefined : targets
  const names = terms.map(term => (Object.hasOwn(hosts, term) ? term : toRoleName(term)))
  const members = names.map(name => all.filter(host => host === name || hosts[host]?.roles?.includes(name)))
  return members.every(some => some.length > 0) && areTargets([...new Set(members.flat())]) ? names : targets
}

export function buildHostCondition(selection: readonly string[] | undefined, { hosts }: Playbook): string {
  if (selection === undefined) return 'true'
  return anyOf(
    selection.map(name =>
      Object.hasOwn(hosts, name) ? `host.name == "${name}"` : `"${name}" in host.roles`,
    ),
  )
}
