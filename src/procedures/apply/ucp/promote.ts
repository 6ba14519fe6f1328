import { diagnoseHost } from '../../../diagnosis/hosts.ts'
import { findOutdatedEngineHosts } from '../../../diagnosis/outdatedEngines.ts'
import { getOldestUcpVersion } from '../../../diagnosis/ucpNodes.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { HostName, Step } from '../../../plan/step.ts'
import type { Topology, UcpSpec } from '../../../playbook/topology.ts'
import type { Node } from '../../../products/docker/nodeState.ts'
import { buildPromoteWorkerStep, indexCurrentSwarmNodesByHostname } from '../swarm/roles.ts'

/**
 * Lists the workers that must be promoted to match the playbook, for example after a recovery has demoted them.
 * Returns none if a demotion or an upgrade is also due. The user must then change the roles by hand first.
 */
export function listWorkersToPromote(topology: Topology, ucp: UcpSpec, facts: Facts): readonly Node[] {
  const nodes = [...indexCurrentSwarmNodesByHostname(ucp, facts).values()]
  const workers = nodes
    .filter(({ role, hostname }) => role === 'worker' && ucp.managers.includes(hostname))
    .filter(({ hostname }) => isWorker(facts, hostname))
  if (workers.length === 0) return []
  const isDemotionDue = nodes.some(
    ({ role, hostname }) => role === 'manager' && ucp.workers.includes(hostname),
  )
  const isUpgradeDue =
    getOldestUcpVersion(ucp, facts) !== ucp.version || findOutdatedEngineHosts(topology, facts).length > 0
  const mustOperatorChangeRolesByHand = isDemotionDue || isUpgradeDue
  return mustOperatorChangeRolesByHand ? [] : workers
}

function isWorker(facts: Facts, host: HostName): boolean {
  const state = diagnoseHost(facts, host)
  return state.is === 'worker' || (state.is === 'asleep' && state.role === 'worker')
}

/**
 * Turns a manager's join step into a promotion of the worker. Drops the join's undo, which would take the node out of the swarm.
 */
export function joinByPromotion({ undo: _, ...join }: Step, node: Node, primaryManager: HostName): Step {
  const { title, requires, run } = buildPromoteWorkerStep(node, primaryManager, join.needs)
  return { ...join, title: `${title} and wait until its UCP is healthy`, requires, run }
}
