/**
 * Replaces a dead machine with a new host from the playbook, called its successor. Once the user declares the old machine lost,
 * the successor takes its place in the expected configuration. A normal `runbook repair` then sets the successor up.
 */
import { getClusterSpec } from '../compile/clusterSpec.ts'
import { getProperty } from '../os/text.ts'
import { factQuery, type Facts, lookUpAnswer } from '../plan/fact.ts'
import { isIpAddress } from '../plan/ip.ts'
import type { Topology } from '../playbook/topology.ts'
import { listCustomServices } from '../products/customServices/declared.ts'
import { classifyNodeState } from '../products/docker/nodeState.ts'
import { swarmMembersFact } from '../products/docker/swarmFacts.ts'
import { type ClusterSections, withMemberReplaced } from './clusterSections.ts'
import { isWiped } from './contradictions.ts'
import { findDtrMembership } from './dtrMembers.ts'
import { type FormerMachine, hasSameAddress, isSameMachine, listMachines, NODE_ROLES } from './machines.ts'
import { deriveReplicaId, type Machine, nameServiceRole } from '../plan/machine.ts'
import { pickPrimaryManager } from './primaryManager.ts'
import type { ClusterRecord, PlaybookVersion } from './record.ts'
import { isHostName } from './replacedMembers.ts'
import { diagnoseMembership } from './serviceRoster.ts'
import { listSwarmNodes } from './swarmNodes.ts'
import { readMachines } from './addresses.ts'

export interface ReplacedMachine extends Machine {
  readonly successors: readonly Machine[]
}

/** Lists the machines that the user has replaced in the playbook, by giving their roles to new hosts. */
export function listReplacedMachines(
  topology: Topology,
  facts: Facts,
  record: ClusterRecord | undefined,
): readonly ReplacedMachine[] {
  const wanted = readMachines(topology, facts)
  const known = listKnownMachines(topology, facts, record)
  const wantedByName = new Map(wanted.map(one => [one.name, one]))
  const moved = known.filter(old => {
    const namesake = wantedByName.get(old.name)
    return !namesake || !hasSameAddress(namesake, old)
  })
  // A host that keeps either its name or its address is still the same machine, unless nothing is installed on it.
  const isSame = (old: Machine, host: Machine): boolean =>
    isSameMachine(old, host) ||
    ((old.name === host.name || hasSameAddress(old, host)) && !isWiped(topology, facts, host.name))
  const gone = moved.filter(old => !wanted.some(host => isSame(old, host)))
  const findSuccessor = (old: Machine, role: string): Machine | undefined => {
    const hasRole = ({ roles }: Machine): boolean => roles.includes(role)
    const added = wanted.filter(
      host => hasRole(host) && !known.some(one => hasRole(one) && isSame(one, host)),
    )
    const withNewName = added.filter(host => !gone.some(({ name }) => name === host.name))
    const place = gone.filter(one => hasRole(one) && !wantedByName.has(one.name)).indexOf(old)
    return added.find(({ name }) => name === old.name) ?? withNewName[place] ?? added.at(-1)
  }
  return gone
    .map(old => ({
      ...old,
      successors: [...new Set(old.roles.flatMap(role => findSuccessor(old, role) ?? []))],
    }))
    .filter(({ successors }) => successors.length > 0)
}

function listKnownMachines(topology: Topology, facts: Facts, record: ClusterRecord | undefined) {
  const { applied, former = [] } = record ?? {}
  let machines = applied?.machines ?? inferMachines(topology, facts, applied?.sections ?? {})
  for (const { name, successors } of former) {
    if (!successors) continue
    const names = [name, ...successors.map(one => one.name)]
    machines = [...machines.filter(one => !names.includes(one.name)), ...successors]
  }
  return machines
}

/**
 * Reconstructs the list of machines for a cluster description that was stored by runbook 0.5.0 or earlier. Those versions stored
 * only host names. They stored no hosts for `services:`, and only the replica ids that the playbook set explicitly. Some of the
 * missing addresses can be read from the swarm's node list and from the services' member lists.
 */
export function inferMachines(
  topology: Topology,
  facts: Facts,
  sections: ClusterSections,
): readonly Machine[] {
  const spec = getClusterSpec(topology)
  const nodes = spec && lookUpAnswer(factQuery(swarmMembersFact, pickPrimaryManager(spec, facts)), facts)
  const cluster = sections.ucp ?? sections.swarm
  const replicas = [sections.dtr?.['replicas']].flat()
  const replicaHosts = replicas.map(replica => getProperty(replica, 'host'))
  const membersByRole: { [role: string]: readonly unknown[] } = {
    manager: [cluster?.['managers']].flat(),
    dtr: replicaHosts,
    worker: [cluster?.['workers']].flat().filter(host => !replicaHosts.includes(host)),
    registry: [sections.registry?.['hosts']].flat(),
    loadBalancer: [sections.loadBalancer?.['hosts']].flat(),
  }
  for (const service of listCustomServices(topology)) {
    const { former = [], newcomers = [] } = diagnoseMembership(service, facts) ?? {}
    const joined = service.members.filter(one => !newcomers.includes(one)).map(({ host }) => host)
    membersByRole[nameServiceRole(service)] = [...joined, ...former.map(({ host, word }) => host ?? word)]
  }
  const rolesByName = new Map<string, readonly string[]>()
  for (const [role, members] of Object.entries(membersByRole))
    for (const name of members.filter(isHostName))
      rolesByName.set(name, [...(rolesByName.get(name) ?? []), role])
  return [...rolesByName].map(([name, roles]) => {
    const findAddress = () =>
      [name, nodes?.find(({ hostname }) => hostname === name)?.address ?? ''].find(isIpAddress) ?? ''
    const { address = findAddress(), port = Object.values(topology.hosts)[0]?.port ?? 22 } =
      topology.hosts[name] ?? {}
    if (!roles.includes('dtr')) return { name, address, port, roles }
    const id = getProperty(replicas[replicaHosts.indexOf(name)], 'id')
    return {
      name,
      address,
      port,
      roles,
      replicaId: isHostName(id) ? id : deriveReplicaId(topology.name, name),
    }
  })
}

/** True if the swarm lists the machine as up. Undefined if the machine has no swarm role, or if the swarm has no leader. */
export function isUpInSwarm(topology: Topology, facts: Facts, { name, roles }: Machine): boolean | undefined {
  const spec = getClusterSpec(topology)
  const nodes = spec && roles.some(role => NODE_ROLES.includes(role)) ? listSwarmNodes(spec, facts) : []
  if (nodes.length === 0) return undefined
  return nodes.some(node => node.hostname === name && classifyNodeState(node) !== 'down')
}

/**
 * Lists the machines that were declared lost and replaced since the last full `runbook apply`.
 * Skips any machine that the user has put back into the playbook.
 */
export function listSucceededMachines(
  topology: Topology,
  record: ClusterRecord | undefined,
): readonly FormerMachine[] {
  const isWanted = (old: Machine): boolean =>
    listMachines(topology).some(host =>
      old.address === '' ? host.name === old.name : isSameMachine(host, old),
    )
  return (record?.former ?? []).filter(old => old.successors && !isWanted(old))
}

/**
 * True if a repair can safely ignore a working machine that was deleted from the playbook.
 * That is safe for a plain worker, because no quorum or load balancer depends on it.
 */
export function canBeLeftAside({ hosts }: Topology, { name, roles }: Machine): boolean {
  return roles.join() === 'worker' && !hosts[name]
}

/**
 * Returns a copy of the stored cluster description in which each lost machine is swapped for its replacement hosts.
 * A worker that still works is left out, and so is its replacement: only `runbook apply` may replace a working host.
 */
export function withSuccessors(
  record: ClusterRecord,
  declared: ClusterSections,
  topology: Topology,
  facts: Facts,
): ClusterRecord {
  const leftAside = listReplacedMachines(topology, facts, record).filter(
    old => canBeLeftAside(topology, old) && isUpInSwarm(topology, facts, old) !== false,
  )
  const successorsByName = new Map<string, readonly string[]>(leftAside.map(({ name }) => [name, []]))
  // Go from newest to oldest, because a replacement host may itself have been lost and replaced later.
  for (const { name, successors } of listSucceededMachines(topology, record).toReversed())
    if (successors)
      successorsByName.set(
        name,
        successors.flatMap(one => successorsByName.get(one.name) ?? one.name),
      )
  const update = (version: PlaybookVersion): PlaybookVersion => {
    let { sections } = version
    for (const [name, successors] of successorsByName)
      sections = withMemberReplaced(sections, name, successors, declared)
    return { ...version, sections }
  }
  const { applied, begun } = record
  return { ...record, ...(applied && { applied: update(applied) }), ...(begun && { begun: update(begun) }) }
}

/** Adds the remaining swarm nodes and DTR replicas of lost machines to `absent`, so that they are removed. */
export function withRemovalOf(machines: readonly Machine[], topology: Topology, facts: Facts): Topology {
  if (machines.length === 0) return topology
  const { absent, dtr } = topology
  const spec = getClusterSpec(topology)
  // Skip a dead node if its replacement has the same hostname.
  // It then looks like a reinstalled host, whose old node is removed anyway.
  const nodes = (spec ? listSwarmNodes(spec, facts) : [])
    .filter(node => classifyNodeState(node) === 'down' && !topology.docker.hosts.includes(node.hostname))
    .map(({ hostname }) => hostname)
    .filter(host => machines.some(({ name }) => name === host))
  const { database, members = [] } = findDtrMembership(topology, facts) ?? {}
  const replicas = machines
    .flatMap(({ replicaId }) => replicaId ?? [])
    .filter(id => dtr?.replicas.every(replica => replica.id !== id))
    .filter(id => database !== 'listed' || members.some(one => one.id === id && one.state !== 'healthy'))
  return {
    ...topology,
    givenUp: machines,
    ...(nodes.length + replicas.length > 0 && {
      absent: {
        nodes: [...new Set([...(absent?.nodes ?? []), ...nodes])],
        replicas: [...new Set([...(absent?.replicas ?? []), ...replicas])],
      },
    }),
  }
}
