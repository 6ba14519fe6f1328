/**
 * Chooses the SSH login for a machine that was removed from the playbook. The hosts store that machine's user name and jump host,
 * but these values are used only to pick among the logins that the playbook or the SSH configuration defines.
 */

import type { Host } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { ValidPlaybook } from './load.ts'
import type { Machine } from '../../plan/machine.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { type Connection, openHostSessions, URGENT_TCP_SECONDS } from './hostSessions.ts'
import { listMachines, hasSameAddress, labelMachine } from '../../diagnosis/machines.ts'

export const sendsPassword = ({ password, sudo }: Host): boolean =>
  password !== undefined || typeof sudo === 'object'

/**
 * Chooses the SSH login for a machine that was removed from the playbook.
 * Returns undefined if its address is unknown, or now belongs to a current cluster member.
 */
export function chooseFormerLogin(topology: Topology, machine: Machine) {
  const { address, port, roles, login: route } = machine
  const hosts = Object.values(topology.hosts)
  const inUse = listMachines(topology)
  const peerName = inUse.find(one => one.roles.some(role => roles.includes(role)))?.name
  const peer = hosts.find(({ name }) => name === peerName) ?? hosts[0]
  if (!peer || !/^[\w:][\w.:-]*$/.test(address) || inUse.some(host => hasSameAddress(host, machine)))
    return undefined
  // The user name was read from the hosts and is untrusted, so it must not decide which password we send.
  // If no host in the playbook has that user name, the SSH configuration provides the user.
  const hasUser = (host: Host): boolean =>
    host.user === route?.user && (host === peer || !sendsPassword(host))
  const chosen = route ? [peer, ...hosts].find(hasUser) : peer
  const { jump: _, ...login } = chosen ?? peer
  const open = chosen ? (topology.ssh.open?.[login.name] ?? []) : ['user' as const]
  const isJumpDefined = route && (route.jump === undefined || Object.hasOwn(topology.hosts, route.jump))
  const jump = isJumpDefined ? route.jump : peer.jump
  const name = labelMachine(topology, machine)
  const host: Host = { ...login, name, address, port, ...(jump && { jump }) }
  return { host, open }
}

/**
 * Opens SSH sessions to the playbook's hosts, plus one machine that was removed from the playbook.
 * Returns undefined if there is no login for that machine.
 */
export async function connectToFormerMachine(
  { topology, folder, hasOwnConnectTimeout }: ValidPlaybook,
  machine: Machine,
  access: 'look' | 'change',
  io: Io,
  silentAddresses?: Set<string>,
): Promise<(Connection & AsyncDisposable) | undefined> {
  const login = chooseFormerLogin(topology, machine)
  if (!login) return undefined
  const { host, open } = login
  const ssh = {
    ...topology.ssh,
    open: { ...topology.ssh.open, [host.name]: open },
    ...(sendsPassword(host) && { hostKeys: 'strict' as const }),
    ...(!hasOwnConnectTimeout && { tcpTimeoutSeconds: URGENT_TCP_SECONDS, silentAddresses }),
  }
  return openHostSessions(
    { hosts: { ...topology.hosts, [host.name]: host }, ssh },
    folder,
    io,
    undefined,
    access,
  )
}
