import { getClusterSectionName, getClusterSpec } from '../../../compile/clusterSpec.ts'
import { listSpareHosts } from '../../../compile/usedHosts.ts'
import { wasGivenUp, diagnoseHost, getHaltReason, hasManagerState } from '../../../diagnosis/hosts.ts'
import { lacksManagerState } from '../../../diagnosis/orphans.ts'
import { diagnoseSwarm } from '../../../diagnosis/swarm.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { FactRef, HostName } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { engineQuery } from '../../../products/docker/engineState.ts'
import { stoppedEngineQuery } from '../../../products/docker/stoppedEngine.ts'
import { swarmQuery } from '../../../products/docker/swarmFacts.ts'

export function listQueriesToDetectFormerManagers(topology: Topology): readonly FactRef[] {
  return listSpareHosts(topology).flatMap(host => [
    engineQuery(topology, host),
    swarmQuery(host),
    stoppedEngineQuery(host),
  ])
}

/**
 * Prevents creating or restoring a second swarm by mistake.
 * Reports an error if none of the playbook's managers manages a swarm, but a worker or a host without a role still does.
 */
export function checkFormerManagers(topology: Topology, facts: Facts): readonly Finding[] {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  const { voters } = diagnoseSwarm(topology, facts)
  // We cannot read the state of a locked manager.
  // To tell whether the swarm has removed it, use the list of managers that the other nodes have.
  const isLockedAndDropped = (host: HostName): boolean =>
    getHaltReason(facts, host) === 'locked' && voters.length > 0 && !voters.includes(host)
  // A manager that was removed from the swarm while switched off keeps its old swarm state, but does not count as a manager.
  const managesNothing = (host: HostName): boolean =>
    lacksManagerState(topology, facts, host) || wasGivenUp(facts, host) || isLockedAndDropped(host)
  if (!managers.every(managesNothing)) return []
  // Skip the workers that see a swarm leader. If such a worker is really a manager, `checkOneManagerRemains` reports it.
  const others = [
    ...listSpareHosts(topology),
    ...workers.filter(host => !diagnoseHost(facts, host).seesLeader),
  ]
  // Also report hosts with outdated manager state, since outdated state is better than none.
  // That is unnecessary if one of the playbook's managers has outdated state too.
  const hasOldState = managers.some(host => wasGivenUp(facts, host))
  const former = others.filter(
    host => hasManagerState(facts, host) && !(hasOldState && wasGivenUp(facts, host)),
  )
  if (former.length === 0) return []
  const section = getClusterSectionName(topology)
  const message = `none of the playbook's managers manages a swarm, but a swarm is still managed by ${former.join(', ')}`
  const help = `list ${former.join(', ')} under ${section}.managers in the playbook until the new managers have joined`
  return [createFinding('RB1210', [section, 'managers'], message, help)]
}
