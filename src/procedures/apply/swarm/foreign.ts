import { type ClusterSpec, getClusterSectionName, getClusterSpec } from '../../../compile/clusterSpec.ts'
import { explainWhyNodeIsNotCleared, listDroppedNodesToClear } from '../../../diagnosis/droppedNodes.ts'
import { reportsNoSwarm, getHaltReason, diagnoseHost, hasManagerState } from '../../../diagnosis/hosts.ts'
import { isInKeepNodes, findNodesToRemove } from '../../../diagnosis/nodesToRemove.ts'
import { lacksManagerState, listKnownManagers } from '../../../diagnosis/orphans.ts'
import { diagnoseSwarm, findForeignNodes } from '../../../diagnosis/swarm.ts'
import { isLinuxNode } from '../../../diagnosis/swarmNodes.ts'
import { getUcpVersion } from '../../../diagnosis/ucpNodes.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import type { Node } from '../../../products/docker/nodeState.ts'
import { swarmNodesQuery } from '../../../products/docker/swarmFacts.ts'

/**
 * Reports hosts that are in a different swarm than `primaryManager`, and swarm nodes that the playbook does not name.
 * @param unlistedAs overrides the code, severity and help text of the reports about nodes that the playbook does not name
 */
export function checkForeignSwarms(
  topology: Topology,
  spec: ClusterSpec,
  primaryManager: HostName,
  facts: Facts,
  unlistedAs?: Pick<Finding, 'code' | 'severity' | 'help'>,
): readonly Finding[] {
  const playbookHosts = [...spec.managers, ...spec.workers]
  // While the playbook's managers are locked or failed, runbook cannot tell which swarm is the right one, so report nothing.
  const isOwnSwarmUnknown =
    reportsNoSwarm(facts, primaryManager) && spec.managers.some(host => getHaltReason(facts, host))
  if (isOwnSwarmUnknown) return []
  const unlistedNodeFindings = checkUnlistedNodes(topology, spec, primaryManager, facts)
  const toClear = listDroppedNodesToClear(topology, facts)
  const foreignHosts = findForeignNodes(playbookHosts, primaryManager, facts).filter(
    host => !toClear.includes(host),
  )
  return [
    ...checkPrimaryIsNoStrandedNode(topology, primaryManager, facts),
    ...foreignHosts.map(host => createForeignSwarmFinding(host, primaryManager, topology, facts)),
    ...unlistedNodeFindings.map(finding => ({ ...finding, ...unlistedAs })),
  ]
}

/** Prevents creating a new swarm on a node that is still waiting for the managers of its old swarm. */
function checkPrimaryIsNoStrandedNode(topology: Topology, host: HostName, facts: Facts): readonly Finding[] {
  if (diagnoseHost(facts, host).is !== 'waiting' || !lacksManagerState(topology, facts, host)) return []
  const managers = listKnownManagers(topology, facts, host)
  const message = `host ${host} is still a node of a swarm whose managers (${managers.join(', ')}) are unreachable`
  const help =
    'bring these managers back. If they are gone for good, `runbook recover FILE` names the procedure to follow'
  return [createFinding('RB0840', ['hosts', host], message, help, host)]
}

function createForeignSwarmFinding(
  host: HostName,
  primaryManager: HostName,
  topology: Topology,
  facts: Facts,
): Finding {
  const managers = diagnoseHost(facts, host).peers
  const peers = listKnownManagers(topology, facts, host)
  const wasInOwnSwarm = peers.some(peer => getClusterSpec(topology)?.managers.includes(peer))
  const isPrimaryOutsideSwarm = reportsNoSwarm(facts, primaryManager)
  const halted = getHaltReason(facts, host)
  const common = { code: 'RB0840', severity: 'error', path: ['hosts', host], host } as const
  if (wasInOwnSwarm && !isPrimaryOutsideSwarm && !halted)
    return {
      ...common,
      message: `host ${host} still considers itself a member of the swarm, but manager ${primaryManager} does not list it. This plan does not clear the host, because ${explainWhyNodeIsNotCleared(topology, facts, host)}`,
      help: 'if this swarm has removed the host, run `runbook recover site-rejoin FILE` to reset it and join it again',
    }
  if (halted)
    return {
      ...common,
      message: `host ${host} has swarm data that is ${halted === 'locked' ? 'locked' : 'in an error state'}, but it is not a node of this playbook's swarm (manager ${primaryManager}). It either belongs to another swarm, or was removed from this one`,
      help: `host ${host} may have the last copy of another swarm's state, so find out who uses that swarm. If it is no longer needed, run on ${host}: docker swarm leave --force`,
    }
  const managerList = managers.length > 0 ? ` (managers: ${managers.join(', ')})` : ''
  const isManagedStill = peers.some(peer => hasManagerState(facts, peer))
  if (wasInOwnSwarm && diagnoseSwarm(topology, facts).quorum === 'absent' && !isManagedStill)
    return {
      ...common,
      message: `host ${host} is still in a swarm${managerList}, but none of the playbook's managers is in that swarm any more`,
      help: `if a manager's old disk or a backup still exists, restore it. If not, run docker swarm leave --force on ${host}; apply then creates a new, empty swarm`,
    }
  // Do not simply advise leaving the swarm.
  // The playbook's first manager may have been reinstalled, and this host could then hold the last copy of the cluster's data.
  if (isPrimaryOutsideSwarm)
    return {
      ...common,
      message: `host ${host} is already in a swarm${managerList}, but the playbook's first manager, ${primaryManager}, is not in any swarm`,
      help:
        `if that swarm is this cluster and ${primaryManager} was rebuilt, do not wipe anything: \`runbook recover FILE\` names the procedure that keeps the swarm; ` +
        `if that swarm is no longer needed: docker swarm leave --force on ${host}`,
    }
  return {
    ...common,
    message: `host ${host} belongs to another swarm${managerList}, not to the swarm of manager ${primaryManager}`,
    help: `if the other swarm is no longer needed, run docker swarm leave --force on ${host}; otherwise remove ${host} from this playbook`,
  }
}

function checkUnlistedNodes(
  topology: Topology,
  spec: ClusterSpec,
  primaryManager: HostName,
  facts: Facts,
): readonly Finding[] {
  const nodes = lookUpAnswer(swarmNodesQuery(primaryManager), facts)
  if (!nodes) return []
  const leaving = findNodesToRemove(topology, facts).map(({ name }) => name)
  const known = [...spec.managers, ...spec.workers, ...leaving]
  const unlisted = nodes.filter(({ hostname }) => !known.includes(hostname) && !isInKeepNodes(spec, hostname))
  const section = getClusterSectionName(topology)
  const installed = section === 'swarm' || getUcpVersion(primaryManager, facts) !== undefined
  // Swarm nodes that the playbook does not name are normally just a warning.
  // If UCP is yet to be installed they are an error, because its installer would install UCP on those nodes too.
  const severity = installed ? 'warning' : 'error'
  const common = { code: 'RB0846', severity, path: [section], host: primaryManager } as const
  const formatNames = (listed: readonly Node[]): string => listed.map(node => node.hostname).join(', ')
  const linuxNames = formatNames(unlisted.filter(({ id }) => isLinuxNode(spec, facts, id)))
  const otherNames = formatNames(unlisted.filter(({ id }) => !isLinuxNode(spec, facts, id)))
  const findings: Finding[] = []
  if (linuxNames !== '')
    findings.push({
      ...common,
      message: `the swarm of ${primaryManager} has nodes that the playbook does not name: ${linuxNames}`,
      help: installed
        ? `add them to the playbook, or list them in ${section}.keepNodes to leave them alone; to remove them, use absent.nodes or \`runbook apply FILE --prune\``
        : 'add them to the playbook, or start from hosts that are in no swarm: UCP is installed on every node of the swarm',
    })
  if (otherNames !== '')
    findings.push({
      ...common,
      message: `the swarm of ${primaryManager} has nodes that runbook cannot manage, because they do not run Linux or never connected, as after a retried join: ${otherNames}`,
      help: `runbook keeps these nodes, even with --prune. To confirm that, add ${section}.keepNodes: [${otherNames}] to the playbook. To remove them, list them in absent.nodes`,
    })
  return findings
}
