/**
 * A node that was removed from the playbook's `hosts` can still be told to leave the swarm. Its address and login are in the
 * cluster description that the other hosts store.
 */
import type { Io } from '../../adapters/terminal/io.ts'
import { hasSameAddress, NODE_ROLES } from '../../diagnosis/machines.ts'
import { findNodesToRemove } from '../../diagnosis/nodesToRemove.ts'
import { findAgreedRecord } from '../../diagnosis/record.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Machine } from '../../plan/machine.ts'
import type { Plan } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getSwarmField } from '../../products/docker/engineState.ts'
import { swarmQuery } from '../../products/docker/swarmFacts.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { getRecordOfLastApplyByHost } from './checkRecord.ts'
import { chooseFormerLogin, connectToFormerMachine, sendsPassword } from './formerLogin.ts'
import { disconnectAfter } from './hostSessions.ts'
import type { ValidPlaybook } from './load.ts'
import type { Observation } from './observation.ts'

/**
 * Finds the running swarm nodes that the plan removes and that are no longer in the playbook. Logs in to each machine's last
 * known address, and returns the machine only if it reports the expected node id.
 */
export async function findLeavingMachines(
  playbook: ValidPlaybook,
  observation: Observation,
  io: Io,
): Promise<readonly Machine[]> {
  const { topology } = playbook
  const isAnyNodeRemoved = findNodesToRemove(topology, observation.facts).length > 0
  if (!isAnyNodeRemoved) return []
  const { applied, begun } = findAgreedRecord(getRecordOfLastApplyByHost(playbook, observation)) ?? {}
  const recorded = [...(applied?.machines ?? []), ...(begun?.machines ?? [])]
  const looks = matchMachinesToLeavingNodes(topology, observation.facts, recorded).map(
    async ({ machine, nodeId }) =>
      (await readNodeId(playbook, machine, io)) === nodeId ? machine : undefined,
  )
  return (await Promise.all(looks)).filter(machine => machine !== undefined)
}

/**
 * Finds the machines of the running swarm nodes that the plan removes, by matching their names.
 * Skips nodes whose name or address is still in the playbook.
 */
export function matchMachinesToLeavingNodes(topology: Topology, facts: Facts, machines: readonly Machine[]) {
  const hosts = Object.values(topology.hosts)
  return findNodesToRemove(topology, facts).flatMap(({ id, name, alive }) => {
    const machine = machines.find(one => one.name === name)
    if (!alive || !machine || hosts.some(host => host.name === name || hasSameAddress(host, machine)))
      return []
    const nodeRoles = machine.roles.filter(role => NODE_ROLES.includes(role))
    return { machine: { ...machine, roles: nodeRoles }, nodeId: id }
  })
}

async function readNodeId(playbook: ValidPlaybook, machine: Machine, io: Io) {
  const connection = await connectToFormerMachine(playbook, machine, 'look', io)
  if (!connection) return undefined
  const { facts } = await disconnectAfter(connection, ({ runtime, sessions }) =>
    readFactsFromHosts([swarmQuery(machine.name)], runtime, sessions),
  )
  return getSwarmField(facts, machine.name, 'nodeId')
}

export function withLeavingMachines(topology: Topology, machines: readonly Machine[]): Topology {
  const logins = machines.flatMap(machine => chooseFormerLogin(topology, machine) ?? [])
  if (logins.length === 0) return topology
  const open = { ...topology.ssh.open, ...Object.fromEntries(logins.map(one => [one.host.name, one.open])) }
  const leaving = Object.fromEntries(logins.map(({ host }) => [host.name, host]))
  return { ...topology, ssh: { ...topology.ssh, open }, leaving }
}

/**
 * Lists the machines outside the playbook that a saved plan removes from the swarm.
 * A saved plan could be forged, so only logins that the playbook defines are accepted, and none with a password.
 */
export function listLeavingMachinesOfPlan(topology: Topology, { hosts, steps }: Plan): readonly Machine[] {
  const leaveSteps = steps.filter(({ kind }) => kind === 'ucp.leave' || kind === 'swarm.leave')
  return leaveSteps.flatMap(step => {
    const host = hosts[step.host]
    if (!host || topology.hosts[step.host] || sendsPassword(host)) return []
    const { address, port, user, jump } = host
    const route = { name: step.host, address, port, login: { user, ...(jump && { jump }) } }
    const givesSameLogin = (machine: Machine): boolean =>
      canonicalJson(chooseFormerLogin(topology, machine)?.host ?? null) === canonicalJson(host)
    return NODE_ROLES.map(role => ({ ...route, roles: [role] })).find(givesSameLogin) ?? []
  })
}
