import { type ClusterSpec, getClusterSectionName } from '../../../compile/clusterSpec.ts'
import { reportsNoSwarm, diagnoseHost } from '../../../diagnosis/hosts.ts'
import { listSwarmNodes } from '../../../diagnosis/swarmNodes.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import { machineQuery } from '../../../os/facts.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import { isIpAddress, normalizeIp } from '../../../plan/ip.ts'
import type { HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { getSwarmField } from '../../../products/docker/engineState.ts'
import { classifyNodeState } from '../../../products/docker/nodeState.ts'

/** Reports hosts that the swarm lists under another name. A plan would join such a host a second time. */
export function checkRenamedHosts(spec: ClusterSpec, facts: Facts): readonly Finding[] {
  const nodes = listSwarmNodes(spec, facts)
  return [...spec.managers, ...spec.workers].flatMap((host): readonly Finding[] => {
    const id = getSwarmField(facts, host, 'nodeId')
    const node = nodes.find(candidate => candidate.id === id)
    if (node === undefined || node.hostname === host) return []
    const listedName = node.hostname
    // If the machine itself still has the old hostname, `checkHostnames` already reports the mismatch.
    if (lookUpAnswer(machineQuery(host), facts)?.hostname === listedName) return []
    const message = `the swarm lists host ${host} under its old hostname ${listedName}`
    const help = `restore the old hostname with 'hostnamectl set-hostname ${listedName}', and use that name in the playbook too. Or keep the new name and restart Docker on the host, which briefly stops its containers`
    return [createFinding('RB0837', ['hosts', host], message, help, host)]
  })
}

/**
 * Reports hosts that cannot join the swarm because a running node already has their name. This happens if a playbook
 * was copied and still contains the address of one manager of the original cluster.
 */
export function checkDuplicateNodeNames(
  topology: Topology,
  spec: ClusterSpec,
  primaryManager: HostName,
  facts: Facts,
): readonly Finding[] {
  const liveNames = listSwarmNodes(spec, facts)
    .filter(node => classifyNodeState(node) !== 'down')
    .map(node => node.hostname)
  return [...spec.managers, ...spec.workers]
    .filter(host => reportsNoSwarm(facts, host) && liveNames.includes(host))
    .map(host => {
      const message = `host ${host} cannot join: another machine named ${host} is already an active node in the swarm of manager ${primaryManager}`
      const help =
        `check whether ${primaryManager} at ${topology.hosts[primaryManager]?.address ?? ''} belongs to another cluster, which can happen in a copied playbook; ` +
        `if ${host} was just rebuilt or has just left the swarm, try again in a minute`
      return createFinding('RB0828', ['hosts', host], message, help, host)
    })
}

/** Reports managers that advertise another address than the playbook's. A manager cannot change its address. */
export function checkManagerAddresses(
  topology: Topology,
  spec: ClusterSpec,
  facts: Facts,
): readonly Finding[] {
  const { hosts, swarm } = topology
  // We cannot compare addresses if `advertiseAddr` is set, because it may name a different network interface.
  if (swarm?.advertiseAddr !== undefined) return []
  const nodes = listSwarmNodes(spec, facts)
  return spec.managers.flatMap((host): readonly Finding[] => {
    const address = hosts[host]?.address ?? ''
    const advertised = getSwarmField(facts, host, 'nodeAddr') ?? ''
    const isAddressKnown =
      diagnoseHost(facts, host).runsAsManager && isIpAddress(advertised) && advertised !== '0.0.0.0'
    if (!isAddressKnown || !isIpAddress(address)) return []
    if (normalizeIp(advertised) === normalizeIp(address)) return []
    const node = nodes.find(candidate => candidate.id === getSwarmField(facts, host, 'nodeId'))
    const severity = node?.reachability === 'reachable' ? 'warning' : 'error'
    const message = `the manager ${host} has the address ${advertised} in the swarm, but ${address} in the playbook`
    const help =
      spec.managers.length === 1
        ? `keep ${advertised} on the host: the only manager cannot leave and join again`
        : `if ${host} keeps ${advertised} too, accept RB0826. Otherwise move the host from ${getClusterSectionName(topology)}.managers to absent.nodes and apply. Then move it back and apply again, so that it joins as ${address}`
    return [{ code: 'RB0826', severity, message, path: ['hosts', host, 'address'], host, help }]
  })
}
