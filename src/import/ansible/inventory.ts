import type { Json } from '../../plan/step.ts'

export interface InventoryValue {
  readonly value: Json
  /** The `group_vars` or `host_vars` file that defines the value. Absent for values in the inventory file itself. */
  readonly file?: string
  readonly line: number
  /** Set if the value comes from an Ansible Vault file that the user has re-encrypted with SOPS. Holds the SOPS file's path. */
  readonly sopsFile?: string
}

export type InventoryValues = Map<string, InventoryValue>

export interface Group {
  readonly hosts: Set<string>
  readonly children: Set<string>
  readonly vars: InventoryValues
}

/** A parsed Ansible inventory, before variable precedence is applied. */
export interface Inventory {
  readonly hosts: Map<string, InventoryValues>
  readonly groups: Map<string, Group>
}

export function emptyInventory(): Inventory {
  return { hosts: new Map(), groups: new Map() }
}

export function getOrCreateGroup({ groups }: Inventory, name: string): Group {
  return groups.getOrInsertComputed(name, () => ({ hosts: new Set(), children: new Set(), vars: new Map() }))
}

export function getOrCreateHost({ hosts }: Inventory, name: string): InventoryValues {
  return hosts.getOrInsertComputed(name, () => new Map())
}

/**
 * Merges another file of an inventory directory into `inventory`. The values of `later` override existing values.
 * @param file the name of that file, which is stored with each value for the import report
 */
export function mergeInventory(inventory: Inventory, later: Inventory, file: string | undefined): void {
  const copy = (from: InventoryValues, into: InventoryValues): void => {
    for (const [name, value] of from) into.set(name, file === undefined ? value : { ...value, file })
  }
  for (const [name, values] of later.hosts) copy(values, getOrCreateHost(inventory, name))
  for (const [name, { hosts, children, vars }] of later.groups) {
    const group = getOrCreateGroup(inventory, name)
    for (const host of hosts) group.hosts.add(host)
    for (const child of children) group.children.add(child)
    copy(vars, group.vars)
  }
}

/** The hosts of each group, as in Ansible's `groups` variable. */
export type Groups = ReadonlyMap<string, readonly string[]>

/** Lists each group's hosts in Ansible's order: first the group's own hosts, then the hosts of its children, breadth first. */
export function listHostsByGroup({ hosts, groups }: Inventory): Groups {
  const userGroups = [...groups].filter(([name]) => name !== 'all' && name !== 'ungrouped')
  const ungrouped = [...hosts.keys()].filter(host => userGroups.every(([, group]) => !group.hosts.has(host)))
  const names = userGroups.map(([name]) => name)
  const topLevel = names.filter(name => userGroups.every(([, { children }]) => !children.has(name)))
  const childrenOfAll = ['ungrouped', ...(groups.get('all')?.children ?? []), ...topLevel]
  const listOwnHosts = (name: string): readonly string[] =>
    name === 'ungrouped' ? ungrouped : [...(groups.get(name)?.hosts ?? [])]
  const listHosts = (name: string): readonly string[] => {
    const roots = name === 'all' ? ['all', ...childrenOfAll] : [name]
    return [...new Set(withSubgroupsBreadthFirst(roots, groups).flatMap(listOwnHosts))]
  }
  return new Map(['all', 'ungrouped', ...names].map(name => [name, listHosts(name)]))
}

function withSubgroupsBreadthFirst(roots: readonly string[], groups: Inventory['groups']): readonly string[] {
  const queue = new Set(roots)
  for (const name of queue) for (const child of groups.get(name)?.children ?? []) queue.add(child)
  return [...queue]
}

const MAX_HOSTS_PER_RANGE = 10_000

/** Expands ranges such as `web[01:03]`, `db-[a:c]` or `[0:10:5]` (step 5). Returns undefined for an invalid range. */
export function expandHostRanges(pattern: string): readonly string[] | undefined {
  const [rangeText, first = '', last = '', step = '1'] = /\[(\w*):(\w+)(?::(\d+))?\]/.exec(pattern) ?? []
  if (rangeText === undefined) return [pattern]
  const offset = pattern.indexOf(rangeText)
  const increment = Number(step)
  const names = increment > 0 ? expandRange(first === '' ? '0' : first, last, increment) : undefined
  const [prefix, suffix] = [pattern.slice(0, offset), pattern.slice(offset + rangeText.length)]
  return names?.flatMap(name => expandHostRanges(prefix + name + suffix) ?? [])
}

function expandRange(first: string, last: string, increment: number): readonly string[] | undefined {
  const areNumbers = /^\d+$/.test(first) && /^\d+$/.test(last)
  const areLetters = /^[A-Za-z]$/.test(first) && /^[A-Za-z]$/.test(last)
  if (!areNumbers && !areLetters) return undefined
  const [from, to] = areNumbers ? [Number(first), Number(last)] : [first.charCodeAt(0), last.charCodeAt(0)]
  const count = Math.floor((to - from) / increment) + 1
  if (!(count > 0 && count <= MAX_HOSTS_PER_RANGE)) return undefined
  return Array.from({ length: count }, (_, i) => {
    const current = from + i * increment
    if (areLetters) return String.fromCharCode(current)
    return first.startsWith('0') ? String(current).padStart(first.length, '0') : String(current)
  })
}
