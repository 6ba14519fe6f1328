import { findNodesToRemove } from '../../../diagnosis/nodesToRemove.ts'
import { isNodeIdStaleForHost, listSwarmNodes } from '../../../diagnosis/swarmNodes.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import { checkHolds } from '../../../plan/check.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../../plan/fact.ts'
import type { FactRef, HostName } from '../../../plan/step.ts'
import type { Topology, UcpSpec } from '../../../playbook/topology.ts'
import { containersQuery } from '../../../products/docker/facts.ts'
import { networksFact } from '../../../products/docker/swarmFacts.ts'
import { ucpConfigQuery, ucpPingQuery } from '../../../products/ucp/facts.ts'
import { checkRenamedHosts, checkDuplicateNodeNames, checkManagerAddresses } from '../swarm/identity.ts'
import { listWorkersToPromote } from './promote.ts'

/** Reports differences between the running cluster and the playbook that no step can fix. */
export function checkUcpDrift(
  topology: Topology,
  ucp: UcpSpec,
  primaryManager: HostName,
  facts: Facts,
): readonly Finding[] {
  return [
    ...checkNodeRoles(topology, ucp, primaryManager, facts),
    ...checkRenamedHosts(ucp, facts),
    ...checkDuplicateNodeNames(topology, ucp, primaryManager, facts),
    ...checkManagerAddresses(topology, ucp, facts),
    ...checkControllerPort(ucp, facts),
    ...checkPodRange(ucp, facts),
    ...checkUndeclaredDtr(topology, ucp, facts),
  ]
}

export function dtrContainersQuery(host: HostName) {
  return containersQuery(host, 'dtr-')
}

/** Reports that UCP listens on another port than the playbook says, which would make it look uninstalled. */
function checkControllerPort(ucp: UcpSpec, facts: Facts): readonly Finding[] {
  const running = ucp.managers.filter(host =>
    checkHolds({ ...containersQuery(host, 'ucp-'), is: { 'ucp-controller': { up: true } } }, facts),
  )
  const [host] = running
  if (host === undefined || running.some(manager => lookUpAnswer(ucpPingQuery(ucp, manager), facts) !== null))
    return []
  const message = `UCP is running on ${running.join(', ')}, but does not listen on port ${ucp.controllerPort}, which the playbook names`
  const help = `set ucp.controllerPort to the port that UCP was installed with; 'docker port ucp-controller' on ${host} shows it`
  return [createFinding('RB0838', ['ucp', 'controllerPort'], message, help, host)]
}

/** Returns the query for UCP's Kubernetes pod address range. With DTR it is not needed, since we read that configuration anyway. */
export function listPodRangeQueries({ ucp, dtr }: Topology): readonly FactRef[] {
  const [first] = ucp?.managers ?? []
  return ucp && first !== undefined && !dtr ? [podRangeQuery(ucp, first)] : []
}

const podRangeQuery = (ucp: UcpSpec, host: string) => ucpConfigQuery(ucp, host, 'cluster_config', 'pod_cidr')
export const DEFAULT_POD_CIDR = '192.168.0.0/16'

/** Reports a Kubernetes pod address range that differs from the playbook. It cannot be changed after installation. */
function checkPodRange(ucp: UcpSpec, facts: Facts): readonly Finding[] {
  const installedCidr = ucp.managers
    .flatMap(host => [ucpConfigQuery(ucp, host, 'scheduling_configuration'), podRangeQuery(ucp, host)])
    .map(query => lookUpAnswer(query, facts)?.podCidr)
    .find(range => range !== undefined)
  if (installedCidr === undefined || installedCidr === ucp.podCidr) return []
  return [
    {
      code: 'RB0829',
      // A mismatch is only a warning if the playbook has the default pod address range, because the user may never have set one.
      severity: ucp.podCidr === DEFAULT_POD_CIDR ? 'warning' : 'error',
      message: `UCP was installed with the pod address range ${installedCidr}, but the playbook says ${ucp.podCidr}`,
      path: ['ucp', 'podCidr'],
      help: `set ucp.podCidr: ${installedCidr}; changing the range requires reinstalling UCP`,
    },
  ]
}

/** Queries DTR's overlay network `dtr-ol`, which shows that DTR was installed somewhere in the swarm. */
export function dtrNetworkQuery(host: HostName) {
  return factQuery(networksFact, host, { prefix: 'dtr-ol' })
}

export function mayHaveDtrNetwork({ managers }: UcpSpec, facts: Facts): boolean {
  const networkLists = managers.map(host => lookUpAnswer(dtrNetworkQuery(host), facts))
  const noManagerAnswered = networkLists.every(networks => networks === undefined)
  return noManagerAnswered || networkLists.some(networks => networks?.names.includes('dtr-ol'))
}

/** Reports if the plan would remove swarm nodes that run a DTR which the playbook does not mention. */
function checkUndeclaredDtr(topology: Topology, ucp: UcpSpec, facts: Facts): readonly Finding[] {
  if (topology.dtr) return []
  const removals = findNodesToRemove(topology, facts)
  const dtrHosts = removals.flatMap(({ host }) => {
    const dtrContainers = host === undefined ? undefined : lookUpAnswer(dtrContainersQuery(host), facts)
    return host !== undefined && Object.keys(dtrContainers ?? {}).length > 0 ? [host] : []
  })
  // List the nodes that we could not search for DTR containers.
  // Ignore nodes that are down, because a DTR replica on such a node is already out of service.
  const unchecked = removals.flatMap(({ host, alive, name }) => (host === undefined && alive ? [name] : []))
  if (dtrHosts.length > 0) {
    const message = `${dtrHosts.join(', ')} would be removed from the swarm while running a DTR registry that is not in the playbook`
    const help =
      "to keep DTR, add the `dtr:` section back to the playbook. To remove DTR, back it up first, then accept RB0834 with the backup's location as the reason"
    return [createFinding('RB0834', ['ucp'], message, help)]
  }
  if (unchecked.length === 0 || !mayHaveDtrNetwork(ucp, facts)) return []
  const message = `apply would remove ${unchecked.join(', ')} from the swarm, but a DTR registry that the playbook omits may run there, and runbook could not check that`
  const help =
    'to keep DTR, add the `dtr:` section and its hosts back to the playbook. If DTR no longer exists, accept RB0834, or delete its leftover network on a manager: docker network rm dtr-ol'
  return [createFinding('RB0834', ['ucp'], message, help)]
}

function checkNodeRoles(
  topology: Topology,
  ucp: UcpSpec,
  primaryManager: HostName,
  facts: Facts,
): readonly Finding[] {
  const promotedIds = listWorkersToPromote(topology, ucp, facts).map(node => node.id)
  const otherNodes = listSwarmNodes(ucp, facts).filter(node => !promotedIds.includes(node.id))
  return otherNodes.flatMap((node): readonly Finding[] => {
    const host = node.hostname
    const isManager = node.role === 'manager'
    const isStaleEntry = isNodeIdStaleForHost(facts, host, node.id)
    if (isStaleEntry || !(isManager ? ucp.workers : ucp.managers).includes(host)) return []
    const promotionHelp =
      node.state === 'ready'
        ? `on ${primaryManager}: docker node promote ${node.id}; wait until its UCP answers, then run this again`
        : `do not promote ${host} while it is down, and run \`runbook repair FILE\``
    const message = isManager
      ? `${host} is a manager, the playbook wants a worker`
      : `${host} is a worker, the playbook wants a manager`
    const help = isManager
      ? `once all other managers are healthy, run on ${primaryManager}: docker node demote ${node.id}; wait until the node has no ucp-controller, then run this command again`
      : promotionHelp
    return [createFinding('RB0844', ['ucp', isManager ? 'workers' : 'managers'], message, help, host)]
  })
}
