import { factQuery } from '../../plan/fact.ts'
import type { HostName, Value, Check } from '../../plan/step.ts'
import { joinTokenFact, swarmQuery } from './swarmFacts.ts'

export function buildHasQuorumCheck(manager: HostName): Check {
  return { fact: 'docker.swarm', host: manager, is: { state: 'active', manager: true, quorum: true } }
}

export function buildManagersReachableChecks(observer: HostName, managers: readonly HostName[]): Check[] {
  const is = { role: 'manager', reachability: 'reachable' }
  return managers.map(name => ({ fact: 'docker.node', host: observer, args: { name }, is }))
}

/** Returns a placeholder for the swarm's join token. The token is read from `manager` when the step runs, and never stored. */
export function buildJoinTokenRef(manager: HostName, role: 'manager' | 'worker'): Value {
  return { fact: factQuery(joinTokenFact, manager, { role }), pick: 'token' }
}

/**
 * Returns a placeholder for the host's swarm node id, which is read when the step runs.
 * Unlike hostnames, node ids are unique within a swarm (see moby's helpers.go).
 */
export function buildNodeIdRef(host: HostName): Value {
  return { fact: swarmQuery(host), pick: 'nodeId' }
}
