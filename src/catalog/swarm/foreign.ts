import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getSwarmOutage, findManagersWithQuorum, getSwarmField } from '../docker/preflight.ts'
import { isLinuxNode, isInKeepNodes, findNodesToRemove } from '../ucp/leavers.ts'
import { getUcpVersion } from '../ucp/facts.ts'
import { type ClusterSpec, getClusterSectionName, getClusterSpec } from './clusterSpec.ts'
import { askNodes } from '../docker/swarmFacts.ts'
import type { Node } from '../docker/nodeState.ts'

/**
 * Reports hosts that belong to another swarm, and swarm nodes that the playbook does not name. The swarm of the manager
 * `primary` is taken as the playbook's swarm.
 */
export function checkForeignSwarms(
  topology: Topology,
  spec: ClusterSpec,
  primary: HostName,
  facts: Facts,
): readonly Finding[] {
  const leaving = findNodesToRemove(topology, facts).map(({ name }) => name)
  const playbookHosts = [...spec.managers, ...spec.workers]
  const ownClusterId = getSwarmField(facts, primary, 'clusterId')
  const nodes = lookUpAnswer(askNodes(primary), facts) ?? undefined
  // While the playbook's managers are locked or failed, its swarm cannot be told apart from a foreign swarm.
  const isWaiting =
    getSwarmField(facts, primary, 'state') === 'inactive' &&
    spec.managers.some(host => getSwarmOutage(facts, host))
  if (isWaiting) return []
  const inSwarm = playbookHosts.filter(
    host =>
      getSwarmField(facts, host, 'state') !== undefined && getSwarmField(facts, host, 'state') !== 'inactive',
  )
  return [
    ...inSwarm
      .filter(host => isInForeignSwarm(host, primary, ownClusterId, nodes, facts))
      .map(host => foreignSwarmFinding(host, primary, topology, facts)),
    ...(nodes === undefined
      ? []
      : checkUnlistedNodes(topology, spec, [...playbookHosts, ...leaving], primary, nodes, facts)),
  ]
}

function isInForeignSwarm(
  host: HostName,
  primary: HostName,
  ownClusterId: string | null | undefined,
  nodes: readonly Node[] | undefined,
  facts: Facts,
): boolean {
  if (host === primary) return getSwarmField(facts, host, 'worker') === true
  // A locked or failed host does not report its swarm, so look for its hostname in the node list.
  if (getSwarmOutage(facts, host)) return nodes !== undefined && !nodes.some(node => node.hostname === host)
  // The playbook's swarm does not exist yet, so any swarm on this host is foreign.
  if (getSwarmField(facts, primary, 'state') === 'inactive') return true
  // Managers abandoned by `--force-new-cluster` keep the same cluster id, so the id cannot identify them.
  const isLeftBehind =
    getSwarmField(facts, host, 'quorum') === true &&
    !findManagersWithQuorum([primary, host], facts).includes(host)
  if (isLeftBehind) return true
  const hostClusterId = getSwarmField(facts, host, 'clusterId')
  if (ownClusterId && hostClusterId) return ownClusterId !== hostClusterId
  const id = getSwarmField(facts, host, 'nodeId')
  return nodes !== undefined && !!id && !nodes.some(node => node.id === id)
}

function foreignSwarmFinding(host: HostName, primary: HostName, topology: Topology, facts: Facts): Finding {
  const managers = getSwarmField(facts, host, 'managers') ?? []
  const managerAddresses = (getClusterSpec(topology)?.managers ?? []).map(
    manager => `${topology.hosts[manager]?.address ?? manager}:2377`,
  )
  const isFormer = managers.some(manager => managerAddresses.includes(manager))
  // If the manager was rebuilt or wiped, this host may hold the last copy of the cluster's data.
  const isPrimaryOutsideSwarm = getSwarmField(facts, primary, 'state') === 'inactive'
  const halted = getSwarmOutage(facts, host)
  if (isFormer && !isPrimaryOutsideSwarm && !halted)
    return {
      code: 'RB0840',
      severity: 'error',
      message: `${host} still claims a membership in the swarm of ${primary} that it does not have any more`,
      path: ['hosts', host],
      host,
      help: 'it was removed from the swarm while it was away: `runbook recover site-rejoin FILE` clears it and joins it again',
    }
  if (halted)
    return {
      code: 'RB0840',
      severity: 'error',
      message: `the swarm on ${host} is ${halted === 'locked' ? 'locked' : 'in error'}, and that of ${primary} has no node ${host}: it is another one, or this one as it was before ${host} was struck off`,
      path: ['hosts', host],
      host,
      help: `find out who owns that swarm before changing it; if it is no longer needed: docker swarm leave --force on ${host}`,
    }
  const where = managers.length > 0 ? ` (managers: ${managers.join(', ')})` : ''
  // Nodes may use other addresses than the playbook, so only the operator can identify this swarm.
  if (isPrimaryOutsideSwarm)
    return {
      code: 'RB0840',
      severity: 'error',
      message: `${host} is in a swarm${where}, and ${primary} is in none`,
      path: ['hosts', host],
      host,
      help:
        `where that is this cluster, and ${primary} was built anew: \`runbook recover FILE\` names the recipe that keeps it, and nothing is to be cleared; ` +
        `if that swarm is no longer needed: docker swarm leave --force on ${host}`,
    }
  return {
    code: 'RB0840',
    severity: 'error',
    message: `${host} belongs to another swarm${where}, not to that of ${primary}`,
    path: ['hosts', host],
    host,
    help: `if that swarm is not needed any more: docker swarm leave --force on ${host}; else take ${host} out of this playbook`,
  }
}

function checkUnlistedNodes(
  topology: Topology,
  spec: ClusterSpec,
  playbookHosts: readonly HostName[],
  primary: HostName,
  nodes: readonly Node[],
  facts: Facts,
): readonly Finding[] {
  const unknown = nodes
    .map(({ id, hostname: name }) => ({ id, name }))
    .filter(({ name }) => !playbookHosts.includes(name) && !isInKeepNodes(spec, name))
  const section = getClusterSectionName(topology)
  const installed = section === 'swarm' || getUcpVersion(primary, facts) !== undefined
  // Installing UCP affects every node of the swarm, so unknown nodes are an error before the installation.
  const severity = installed ? 'warning' : 'error'
  const common = { code: 'RB0846', severity, path: [section], host: primary } as const
  const namesOf = (named: boolean): string =>
    unknown
      .filter(({ id }) => isLinuxNode(spec, facts, id) === named)
      .map(({ name }) => name)
      .join(', ')
  const [linux, others] = [namesOf(true), namesOf(false)]
  return [
    ...(linux === ''
      ? []
      : [
          {
            ...common,
            message: `the swarm of ${primary} has nodes that the playbook does not name: ${linux}`,
            help: installed
              ? `add them to the playbook, or name them in ${section}.keepNodes where they stay as they are; what is to go: absent.nodes, or \`runbook apply FILE --prune\``
              : 'add them to the playbook, or start from hosts that are in no swarm: installing UCP installs it on all of these',
          },
        ]),
    ...(others === ''
      ? []
      : [
          {
            ...common,
            message: `the swarm of ${primary} has nodes that no playbook can name, as their system is not Linux or not known: ${others}`,
            help: `they stay, also with --prune; name them in ${section}.keepNodes: [${others}], or what is to go in absent.nodes`,
          },
        ]),
  ]
}
