import { CommandError } from '../../adapters/terminal/exit.ts'
import * as damage from '../../simulated/faults/damage.ts'
import { getSimulatedStore } from '../../simulated/state/storage.ts'
import { createBareSimulation, getOsState } from '../../os/bareHost.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { getMachineKey, type Machine, type SandboxHosts } from './state.ts'

/** Adds a bare machine for each new address of a playbook. */
export function addMachines(hosts: SandboxHosts, topology: Topology, playbook?: string): void {
  const { simulation, machines } = hosts
  // All Docker networks in a sandbox are known. Other simulations stand for real hosts, which may have networks created by hand.
  simulation.shared['knowsAllNetworks'] ??= true
  const bare = createBareSimulation(topology)
  const ids = new Set(Object.values(machines).map(({ id }) => id))
  for (const host of Object.values(topology.hosts)) {
    const { name, site } = host
    const key = getMachineKey(host, hosts.moved)
    const [known, fresh] = [machines[key], bare.hosts[name]]
    if (fresh === undefined) continue
    const id = known?.id ?? (ids.has(name) ? `${name}-${ids.size}` : name)
    ids.add(id)
    Reflect.deleteProperty(machines, key)
    machines[key] = { id, name, site, playbook, fresh, ...(topology.copy && { isOfCopy: true }) }
    simulation.hosts[id] ??= structuredClone(fresh)
  }
  const { ucp, loadBalancer: balancer } = topology
  hosts.isBalanced = balancer?.kind !== 'external' && (balancer?.dtr ?? balancer?.registry) !== undefined
  if (ucp) hosts.login = { username: ucp.adminUsername, secret: ucp.adminPassword.secret }
}

/** Returns the path of the most recently used playbook that includes any of these hosts or sites. */
export function findLastUsedPlaybook(hosts: SandboxHosts, names: readonly string[]): string | undefined {
  const named = names.flatMap(name => listMachinesCalled(hosts, name))
  return Object.values(hosts.machines).findLast(machine => named.includes(machine))?.playbook
}

/** Lists one machine per name. The newest machine wins, except that a drill's spare host never displaces a regular machine. */
function listOwnersOfNames({ machines }: SandboxHosts): readonly Machine[] {
  const all = Object.values(machines)
  const inOrder = [...all.filter(({ isOfCopy }) => isOfCopy), ...all.filter(({ isOfCopy }) => !isOfCopy)]
  return [...new Map(inOrder.map(machine => [machine.name, machine])).values()]
}

/** @param word the name of a host or a site, or an address */
function listMachinesCalled(hosts: SandboxHosts, word: string): readonly Machine[] {
  const owners = listOwnersOfNames(hosts)
  const atAddress = Object.entries(hosts.machines).filter(([key]) => key.startsWith(`${word} `))
  const matches = [
    owners.filter(({ name }) => name === word),
    owners.filter(({ site }) => site === word),
    atAddress.map(([, machine]) => machine),
  ]
  return matches.find(found => found.length > 0) ?? []
}

function findMachines(hosts: SandboxHosts, names: readonly string[]): readonly Machine[] {
  const all = listOwnersOfNames(hosts)
  return names.flatMap(wanted => {
    const found = listMachinesCalled(hosts, wanted)
    if (found.length > 0) return found
    const sites = [...new Set(all.flatMap(({ site }) => site ?? []))]
    throw new CommandError(
      'usage',
      `the sandbox has no host or site '${wanted}'`,
      `hosts: ${all.map(({ name }) => name).join(', ')}; sites: ${sites.join(', ') || 'none'}`,
    )
  })
}

function unmountShare(simulation: Simulation, { id, name }: Machine): void {
  if (damage.unmountShare(simulation, id)) return
  throw new CommandError(
    'usage',
    `${name} has no mounted share with a registry's images`,
    "name a member of the open-source registry on NFS or a path, or a replica of DTR with 'storage: { kind: path }'",
  )
}

const DAMAGE_BY_KEYWORD = {
  host: ['switched off', (simulation, { id }) => damage.powerOff(simulation, id)],
  site: ['switched off', (simulation, { id }) => damage.powerOff(simulation, id)],
  engine: ['Docker Engine stopped', (simulation, { id }) => damage.stopService(simulation, id, 'docker')],
  share: ['shared storage unmounted; the registry goes on with the local folder', unmountShare],
  disk: [
    'disk wiped, and switched on as a bare machine',
    (simulation, { id, fresh }) => damage.replaceDisk(simulation, id, structuredClone(fresh)),
  ],
} satisfies { [part: string]: [string, (simulation: Simulation, machine: Machine) => void] }

export type BreakablePart = keyof typeof DAMAGE_BY_KEYWORD | 'storage' | 'images' | 'address'

/**
 * Simulates that one machine's IP address or DNS name now leads to a second machine.
 * The second machine keeps its own SSH port and jump host.
 */
function moveAddress(hosts: SandboxHosts, names: readonly string[]): string {
  const [from, to, ...others] = findMachines(hosts, names)
  if (!from || !to || from === to || others.length > 0)
    throw new CommandError(
      'usage',
      'name two hosts: the one that has the address, and the one that gets it',
      'runbook sandbox break address FROM TO',
    )
  const { simulation, machines } = hosts
  const findKey = (machine: Machine): string =>
    Object.keys(machines).find(key => machines[key] === machine) ?? ''
  const withAddress = (machine: Machine, address: string): string => findKey(machine).replace(/^\S+/, address)
  const { address } = getOsState(simulation, from.id)
  damage.moveAddress(simulation, from.id, to.id)
  hosts.moved = { ...hosts.moved, [withAddress(to, address)]: findKey(to) }
  const [formerKey, newKey] = [findKey(from), withAddress(from, getOsState(simulation, from.id).address)]
  Reflect.deleteProperty(machines, formerKey)
  machines[newKey] = from
  return `${address}: leads to ${to.name} now`
}

/** Breaks a part of the cluster, and returns what has happened. */
export function breakPart(hosts: SandboxHosts, part: BreakablePart, names: readonly string[]): string {
  const { simulation } = hosts
  if (part === 'address') return moveAddress(hosts, names)
  if (part === 'storage' || part === 'images') {
    if (names.length > 0)
      throw new CommandError('usage', `all hosts share the ${part}`, `runbook sandbox break ${part}`)
    if (damage.listStores(simulation).length === 0)
      throw new CommandError(
        'usage',
        'the cluster has no shared storage',
        'apply a playbook with `storage:` first',
      )
    if (part === 'images') damage.emptyStores(simulation)
    else damage.changeStores(simulation, { down: true })
    return part === 'images' ? 'storage: wiped, with all images' : 'storage: switched off'
  }
  if (names.length === 0)
    throw new CommandError('usage', 'name the hosts or sites to break', `runbook sandbox break ${part} NAME…`)
  const machines = findMachines(hosts, names)
  const withoutEngine = machines.find(({ id }) => !getOsState(simulation, id).services['docker'])
  if (part === 'engine' && withoutEngine)
    throw new CommandError(
      'usage',
      `${withoutEngine.name} has no Docker Engine`,
      `runbook sandbox break host ${withoutEngine.name}`,
    )
  const [outcome, inflictDamage] = DAMAGE_BY_KEYWORD[part]
  for (const machine of machines) inflictDamage(simulation, machine)
  return `${machines.map(({ name }) => name).join(', ')}: ${outcome}`
}

const STORAGE_ID = ''

/**
 * Lists the current simulated outages: machines that are off, machines whose Docker Engine is stopped, and storage that is off.
 */
export function listOutages(hosts: SandboxHosts): readonly { id: string; name: string; state: string }[] {
  const { simulation, machines } = hosts
  const isStorageOff = damage.listStores(simulation).some(name => getSimulatedStore(simulation, name).down)
  return [
    ...Object.values(machines).flatMap(({ id, name }) => {
      if (simulation.hosts[id]?.up === false) return { id, name, state: 'switched off' }
      const { active, enabled } = getOsState(simulation, id).services['docker'] ?? {}
      return enabled && !active ? { id, name, state: 'Docker Engine stopped' } : []
    }),
    ...(isStorageOff ? [{ id: STORAGE_ID, name: 'storage', state: 'switched off' }] : []),
  ]
}

/**
 * Ends the named outages, or all outages if no name is given, by rebooting machines and switching on the storage.
 * Returns the names of what was repaired.
 */
export function endSimulatedOutages(hosts: SandboxHosts, words: readonly string[]): readonly string[] {
  const targetIds = withoutLeadingKeyword(hosts, words).flatMap(name =>
    name === 'storage' ? STORAGE_ID : findMachines(hosts, [name]).map(({ id }) => id),
  )
  const outages = listOutages(hosts).filter(({ id }) => words.length === 0 || targetIds.includes(id))
  for (const { id } of outages) {
    if (id === STORAGE_ID) damage.changeStores(hosts.simulation, { down: false })
    else rebootMachine(hosts.simulation, id)
  }
  return outages.map(({ name }) => name)
}

/** Drops a leading word such as `site`, so that `runbook sandbox repair site ams` works like `runbook sandbox break site ams`. */
function withoutLeadingKeyword({ machines }: SandboxHosts, words: readonly string[]) {
  const [first = '', ...names] = words
  const isAlsoAName = Object.values(machines).some(({ name, site }) => first === name || first === site)
  const isKeyword = Object.keys(DAMAGE_BY_KEYWORD).includes(first)
  return isKeyword && !isAlsoAName && names.length > 0 ? names : words
}

function rebootMachine(simulation: Simulation, id: string): void {
  damage.powerOff(simulation, id)
  damage.powerOn(simulation, id)
}
