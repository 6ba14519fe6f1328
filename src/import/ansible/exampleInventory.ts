/**
 * A project without an inventory gets an example of one, so that patterns, `group_vars` and `run_once` are converted as ever.
 * A playbook that runs only on the machine that starts it gets a host for that machine.
 */
import { emptyInventory, getOrCreateGroup, getOrCreateHost, type Inventory } from './inventory.ts'

/** The groups that plays and expressions name, each with the number of hosts that it needs. */
export type NamedGroups = ReadonlyMap<string, number>

export const isLocalName = (name: string): boolean => name === 'localhost' || name === '127.0.0.1'

/** No resolver answers for the domain `invalid`, so an apply reaches no host until the user has written the addresses. */
function setPlaceholderAddress(inventory: Inventory, name: string): void {
  getOrCreateHost(inventory, name).set('ansible_host', { value: `${name}.invalid`, line: 1 })
}

/** @param isHost true for a name that the project uses for a host, and not for a group */
export function createExampleInventory(groups: NamedGroups, isHost: (name: string) => boolean): Inventory {
  const inventory = emptyInventory()
  for (const [group, size] of groups) {
    const stem = group
      .replaceAll(/[^A-Za-z0-9]+/g, '-')
      .replace(/^-/, '')
      .replace(/\d$/, '$&-')
    const hosts = isHost(group) ? [group] : Array.from({ length: size }, (_, i) => `${stem}${i + 1}`)
    for (const host of hosts) {
      setPlaceholderAddress(inventory, host)
      if (host !== group && group !== 'all') getOrCreateGroup(inventory, group).hosts.add(host)
    }
  }
  if (groups.size === 0) setPlaceholderAddress(inventory, 'server1')
  return inventory
}

/** Returns the host that stands for the machine on which Ansible is started, and adds one if the inventory has none. */
export function addControlNodeAsPlaceholderHost(inventory: Inventory, isMadeUpInventory: boolean): string {
  const isLocal = (name: string): boolean =>
    isLocalName(name) || inventory.hosts.get(name)?.get('ansible_connection')?.value === 'local'
  const hostNames = [...inventory.hosts.keys()]
  const controlNode = (isMadeUpInventory ? hostNames[0] : hostNames.find(isLocal)) ?? 'localhost'
  setPlaceholderAddress(inventory, controlNode)
  return controlNode
}
