/**
 * Generates example hosts for an Ansible project that has no inventory, so that host patterns, `group_vars` and `run_once` can be
 * converted in the usual way. A playbook that runs entirely on localhost gets a host entry for that machine.
 */
import { emptyInventory, getOrCreateGroup, getOrCreateHost, type Inventory } from './inventory.ts'

/** Maps each group that the Ansible playbook mentions to the minimum number of hosts that the group must have. */
export type NamedGroups = ReadonlyMap<string, number>

export const isLocalName = (name: string): boolean => name === 'localhost' || name === '127.0.0.1'

/**
 * Gives a host an address such as `web1.invalid`. Such a name never resolves, so `runbook apply` cannot reach any machine until
 * the user has filled in the real addresses.
 */
function setPlaceholderAddress(inventory: Inventory, name: string): void {
  getOrCreateHost(inventory, name).set('ansible_host', { value: `${name}.invalid`, line: 1 })
}

/**
 * Creates an inventory with made-up hosts for each group, such as `web1` and `web2` for `web`.
 * @param isHost returns true if a name in `groups` is really the name of a single host
 */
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

/**
 * Finds or adds the inventory host that represents the machine on which Ansible runs, and returns its name.
 * The host gets a placeholder address, which the user has to replace.
 */
export function addControlNodeAsPlaceholderHost(inventory: Inventory, isMadeUpInventory: boolean): string {
  const isLocal = (name: string): boolean =>
    isLocalName(name) || inventory.hosts.get(name)?.get('ansible_connection')?.value === 'local'
  const hostNames = [...inventory.hosts.keys()]
  const controlNode = (isMadeUpInventory ? hostNames[0] : hostNames.find(isLocal)) ?? 'localhost'
  setPlaceholderAddress(inventory, controlNode)
  return controlNode
}
