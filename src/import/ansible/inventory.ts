import type { Json } from '../../plan/step.ts'

/** A variable's value and the place where it is defined. */
export interface InventoryValue {
  readonly value: Json
  /** Undefined if the value is defined in the inventory file itself. */
  readonly file?: string
  readonly line: number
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
  const existing = groups.get(name)
  if (existing !== undefined) return existing
  const created: Group = { hosts: new Set(), children: new Set(), vars: new Map() }
  groups.set(name, created)
  return created
}

export function getOrCreateHost({ hosts }: Inventory, name: string): InventoryValues {
  const existing = hosts.get(name) ?? new Map<string, InventoryValue>()
  hosts.set(name, existing)
  return existing
}

const MAX_HOSTS_PER_RANGE = 10_000

/** Expands ranges such as `web[01:03]`, `db-[a:c]` or `[0:10:5]` (step 5). Returns undefined for an invalid range. */
export function expandHostPattern(pattern: string): readonly string[] | undefined {
  const [whole, first = '', last = '', step = '1'] = /\[(\w*):(\w+)(?::(\d+))?\]/.exec(pattern) ?? []
  if (whole === undefined) return [pattern]
  const offset = pattern.indexOf(whole)
  const increment = Number(step)
  const names = increment > 0 ? expandRange(first === '' ? '0' : first, last, increment) : undefined
  return names?.flatMap(
    name =>
      expandHostPattern(`${pattern.slice(0, offset)}${name}${pattern.slice(offset + whole.length)}`) ?? [],
  )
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
