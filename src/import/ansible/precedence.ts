import type { Inventory, InventoryValue, InventoryValues } from './inventory.ts'
import type { VariableMap } from './samples.ts'
import { mergeVariables } from './vaultFiles.ts'

/** The files in the `group_vars` and `host_vars` of one folder. A later file of a group or host overrides an earlier one. */
export interface VarsFolder {
  readonly groups: ReadonlyMap<string, readonly InventoryValues[]>
  readonly hosts: ReadonlyMap<string, readonly InventoryValues[]>
}

/** The `group_vars` and `host_vars` next to the inventory, followed by those next to the playbook. */
export type VarsFiles = readonly VarsFolder[]

export function listVarsFilesOf(
  folders: VarsFiles,
  kind: keyof VarsFolder,
  name: string,
): readonly InventoryValues[] {
  return folders.flatMap(folder => folder[kind].get(name) ?? [])
}

/**
 * Returns a function that lists a host's groups except `all`, from lowest to highest variable precedence.
 * Ansible orders them by depth, then `ansible_group_priority`, then name. Tolerates cycles.
 */
export function createGroupLister({ groups }: Inventory): (host: string) => readonly string[] {
  const parents = new Map<string, string[]>()
  for (const [name, { children }] of groups)
    for (const child of children) parents.set(child, [...(parents.get(child) ?? []), name])
  const depths = new Map<string, number>()
  const depthOf = (name: string, descendants: readonly string[]): number => {
    const cachedDepth = depths.get(name)
    if (cachedDepth !== undefined) return cachedDepth
    if (name === 'all' || descendants.includes(name)) return 0
    const above = (parents.get(name) ?? ['all']).map(parent => depthOf(parent, [...descendants, name]))
    const depth = 1 + Math.max(0, ...above)
    depths.set(name, depth)
    return depth
  }
  const rank = (name: string): readonly [number, number] => [
    depthOf(name, []),
    Number(groups.get(name)?.vars.get('ansible_group_priority')?.value ?? 1),
  ]
  return host => {
    const hostGroups = new Set<string>()
    const add = (name: string): void => {
      if (name === 'all' || hostGroups.has(name)) return
      hostGroups.add(name)
      for (const parent of parents.get(name) ?? []) add(parent)
    }
    for (const [name, { hosts }] of groups) if (hosts.has(host)) add(name)
    return [...hostGroups].sort((a, b) => {
      const [[depthA, priorityA], [depthB, priorityB]] = [rank(a), rank(b)]
      return depthA - depthB || priorityA - priorityB || (a < b ? -1 : 1)
    })
  }
}

/** Lists the sources of a host's variables in Ansible's order of precedence. A later value replaces an earlier one entirely. */
export function listHostLayers(
  host: string,
  inventory: Inventory,
  varsFiles: VarsFiles,
  groups: readonly string[],
): readonly InventoryValues[] {
  return [
    ...['all', ...groups].map(name => inventory.groups.get(name)?.vars),
    ...listVarsFilesOf(varsFiles, 'groups', 'all'),
    ...varsFiles.flatMap(folder => groups.flatMap(name => folder.groups.get(name) ?? [])),
    inventory.hosts.get(host),
    ...listVarsFilesOf(varsFiles, 'hosts', host),
  ].filter(layer => layer !== undefined)
}

/**
 * Selects the inventory values to import.
 * Even a value that is overridden on all hosts may be needed by a host that is added later. We keep it if runbook would override
 * it too. In runbook, a host overrides a group, and both override the group `all`.
 * @param isCopied tells whether a value is imported unchanged. A hidden value must not take effect because its override was lost.
 */
export function selectValuesToKeep(
  layersByHost: readonly (readonly [host: string, layers: readonly InventoryValues[]])[],
  inventory: Inventory,
  varsFiles: VarsFiles,
  isCopied: (name: string, value: InventoryValue) => boolean,
): ReadonlySet<InventoryValue> {
  const ofAll = [inventory.groups.get('all')?.vars, ...listVarsFilesOf(varsFiles, 'groups', 'all')]
  const [winners, reserves, hidden] = [new Set<InventoryValue>(), new Set<InventoryValue>(), new Set()]
  for (const [host, layers] of layersByHost) {
    const ofHost = [inventory.hosts.get(host), ...listVarsFilesOf(varsFiles, 'hosts', host)]
    const later = new Map<string, { readonly value: InventoryValue; readonly level: number }>()
    for (const layer of layers.toReversed()) {
      const level = ofHost.includes(layer) ? 2 : ofAll.includes(layer) ? 0 : 1
      for (const [name, value] of layer) {
        const winner = later.getOrInsert(name, { value, level })
        if (winner.value === value) winners.add(value)
        else if (winner.level > level && isCopied(name, winner.value) && isCopied(name, value))
          reserves.add(value)
        else hidden.add(value)
      }
    }
  }
  return winners.union(reserves.difference(hidden))
}

export function mergeLayers(layers: readonly InventoryValues[]): VariableMap {
  return mergeVariables(
    ...layers.map(layer => Object.fromEntries([...layer].map(([name, { value }]) => [name, value]))),
  )
}

export function resolveVariablesByHost(
  hosts: readonly string[],
  inventory: Inventory,
  varsFiles: VarsFiles,
): ReadonlyMap<string, VariableMap> {
  const listGroupsOf = createGroupLister(inventory)
  const listLayers = (host: string) => listHostLayers(host, inventory, varsFiles, listGroupsOf(host))
  return new Map(hosts.map(host => [host, mergeLayers(listLayers(host))]))
}
