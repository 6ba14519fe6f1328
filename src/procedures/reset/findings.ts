import { getClusterSectionName, getClusterSpec } from '../../compile/clusterSpec.ts'
import { listNodeHosts } from '../../diagnosis/volumes.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { joinFirstNames } from '../../plan/collections.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  swarmNodesQuery,
  swarmQuery,
  swarmServicesFact,
  swarmMembersFact,
} from '../../products/docker/swarmFacts.ts'
import { ucpNodeQuery, ucpPingQuery } from '../../products/ucp/facts.ts'
import { checkForeignSwarms } from '../apply/swarm/foreign.ts'
import { checkDuplicateNodeNames } from '../apply/swarm/identity.ts'
import { pickActiveManager, listUncheckedUninstallerCandidates } from './planners.ts'

/** Lists the queries that tell a reset how to uninstall UCP, and whether the hosts belong to this cluster. */
export function listResetQueries(topology: Topology): readonly FactRef[] {
  const { ucp } = topology
  return [
    ...listNodeHosts(topology).map(swarmQuery),
    ...(getClusterSpec(topology)?.managers ?? []).flatMap(host => [
      factQuery(swarmServicesFact, host),
      swarmNodesQuery(host),
      factQuery(swarmMembersFact, host),
      ...(ucp ? [ucpNodeQuery(host), ucpPingQuery(ucp, host)] : []),
    ]),
  ]
}

/** Reports the risks of a reset: hosts in other swarms, nodes outside the playbook, running services and unresponsive managers. */
export function checkReset(topology: Topology, facts: Facts): readonly Finding[] {
  const { ucp } = topology
  const spec = getClusterSpec(topology)
  if (!spec) return []
  const help =
    'add these nodes to the playbook, listing permanently lost nodes under absent.nodes; or remove them from the swarm first'
  const uncheckedManagers = ucp ? listUncheckedUninstallerCandidates(ucp, facts) : []
  const manager = pickActiveManager(spec, facts)
  const runningServices =
    spec.managers
      .map(host => lookUpAnswer(factQuery(swarmServicesFact, host), facts))
      .find(services => services) ?? []
  return [
    ...checkForeignSwarms(topology, spec, manager, facts, { code: 'RB0835', severity: 'error', help }),
    ...checkDuplicateNodeNames(topology, spec, manager, facts),
    ...(runningServices.length > 0
      ? [warnOfRunningServices(runningServices, getClusterSectionName(topology))]
      : []),
    ...uncheckedManagers.map((host): Finding => {
      const message = `could not check whether ${host} can run UCP's uninstaller, and no other manager can run it`
      const help =
        "make sure that Docker responds on the manager. Or accept RB0836 in the playbook, and runbook cleans up each host without UCP's uninstaller"
      return createFinding('RB0836', ['ucp', 'managers'], message, help, host)
    }),
  ]
}

const MAX_LISTED_SERVICES = 10

function warnOfRunningServices(
  services: readonly string[],
  playbookSection: ReturnType<typeof getClusterSectionName>,
): Finding {
  const message = `the reset will delete these services${playbookSection === 'ucp' ? ', which are not part of UCP' : ''}: ${joinFirstNames(services, MAX_LISTED_SERVICES)}`
  const help =
    'ask the owners of these services before you reset the cluster; their secrets, configs and networks are deleted too'
  return createFinding('RB0839', [playbookSection], message, help)
}
