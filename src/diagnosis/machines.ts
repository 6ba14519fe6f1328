/**
 * Helpers for the two lists of machines that runbook stores on the hosts: the cluster's current machines, and the machines that
 * the user has declared lost.
 */
import { type Machine, nameServiceRole } from '../plan/machine.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'

export interface FormerMachine extends Machine {
  /** In RFC 3339 format. */
  readonly givenUpAt: string
  /**
   * The machines that replace this lost machine.
   * The field is removed once a full `runbook apply` has stored them as regular machines.
   */
  readonly successors?: readonly Machine[]
  /**
   * True once `runbook repair` has stopped this machine's services. If they are running later, someone has started them by hand.
   */
  readonly isStopped?: boolean
}

export const NODE_ROLES: readonly string[] = ['manager', 'worker', 'dtr']
/** How long `runbook status` keeps checking whether a lost machine is back. The limit exists because each check takes seconds. */
const WATCH_MS = 30 * 86_400_000

/**
 * Lists the hosts that have a built-in role, such as manager or load balancer, or that run a service from `services:`.
 * The hosts are sorted by role, and within a role by their order in the playbook.
 */
export function listMachines({ hosts, roles, dtr, registry, services = [] }: Topology): readonly Machine[] {
  const { manager = [], worker = [], dtr: replicas = [], loadBalancer = [] } = roles
  const groups = Object.entries({
    manager,
    dtr: replicas,
    worker: worker.filter(host => !replicas.includes(host)),
    registry: registry?.hosts ?? [],
    loadBalancer,
    ...Object.fromEntries(services.map(service => [nameServiceRole(service), service.hosts])),
  })
  const machines = new Map<HostName, Machine>()
  for (const [role, names] of groups)
    for (const { name, address, port, user, jump } of names.flatMap(host => hosts[host] ?? [])) {
      const replicaId = dtr?.replicas.find(({ host }) => host === name)?.id
      const earlierRoles = machines.get(name)?.roles ?? []
      machines.set(name, {
        name,
        address,
        port,
        roles: [...earlierRoles, role],
        ...(replicaId && { replicaId }),
        login: { user, ...(jump && { jump }) },
      })
    }
  return [...machines.values()]
}

export const hasSameAddress = (a: Pick<Machine, 'address' | 'port'>, b: typeof a): boolean =>
  a.address === b.address && a.port === b.port

export const isSameMachine = (a: Pick<Machine, 'name' | 'address' | 'port'>, b: typeof a): boolean =>
  a.name === b.name && hasSameAddress(a, b)

/** Returns a machine's name, or its address if the playbook now uses that name for another machine. */
export function labelMachine({ hosts }: Topology, machine: Machine): string {
  const namesake = hosts[machine.name]
  if (!namesake || machine.address === '' || hasSameAddress(namesake, machine)) return machine.name
  return namesake.address === machine.address ? `${machine.address}:${machine.port}` : machine.address
}

export function isWatched({ givenUpAt, isStopped }: FormerMachine, nowMs: number): boolean {
  return !isStopped && nowMs - Date.parse(givenUpAt) < WATCH_MS
}

/** Lists the hosts that replace a lost host. If a replacement was later lost too, the list also has that host's replacements. */
export function listSuccessorsOf(
  { givenUp = [] }: Topology,
  host: HostName | undefined,
): readonly HostName[] {
  const names: HostName[] = []
  for (const { name, successors = [] } of givenUp)
    if (name === host || names.includes(name)) names.push(...successors.map(one => one.name))
  return names
}
