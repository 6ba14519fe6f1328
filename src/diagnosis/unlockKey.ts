import { getClusterSpec } from '../compile/clusterSpec.ts'
import { type Facts, isBeforeFirstQuery, lookUpAnswer } from '../plan/fact.ts'
import type { HostName, Value, Op } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { getSwarmField } from '../products/docker/engineState.ts'
import { buildNodeKeyRef } from '../products/docker/nodeKey.ts'
import { stoppedEngineQuery } from '../products/docker/stoppedEngine.ts'
import { buildUnlockKeyRef, unlockAfterEachCommand } from '../products/docker/unlock.ts'
import { hasManagerState, findManagersWithQuorum } from './hosts.ts'
import { diagnoseSwarm } from './swarm.ts'

/**
 * Returns the key that unlocks the swarm on `host`, or undefined if autolock is off or no key is available.
 * The key is read from another manager if possible, because `host` itself may be locked by then.
 */
export function findSwarmUnlockKey(topology: Topology, facts: Facts, host: HostName): Value | undefined {
  const cluster = getClusterSpec(topology)
  const isManager =
    cluster?.managers.includes(host) === true ||
    (hasManagerState(facts, host) && diagnoseSwarm(topology, facts).voters.includes(host))
  if (!cluster || !isManager) return undefined
  const withQuorum = findManagersWithQuorum(cluster.managers, facts)
  const managersWithKey = withQuorum.filter(manager => getSwarmField(facts, manager, 'autolock') === true)
  const otherManager = managersWithKey.find(manager => manager !== host)
  const managerToAsk = otherManager ?? managersWithKey[0]
  if (managerToAsk !== undefined) return buildUnlockKeyRef(managerToAsk)
  const wereHostsQueried = !isBeforeFirstQuery(facts)
  const isSwarmLeaderless = wereHostsQueried && withQuorum.length === 0
  return isSwarmLeaderless && cluster.unlockKey ? { join: [cluster.unlockKey, '\n'] } : undefined
}

export function getOperatorsUnlockKey(topology: Topology): { readonly secret: string } {
  return getClusterSpec(topology)?.unlockKey ?? { secret: 'prompt:Key of the swarm (SWMKEY-1-...)' }
}

/**
 * Returns the decrypted node key that `--force-new-cluster` needs.
 * We decrypt the key ourselves, because a manager with autolock cannot print its unlock key while the swarm has no leader.
 */
export function findDecryptedKeyForNewCluster(
  topology: Topology,
  facts: Facts,
  host: HostName,
): Value | undefined {
  const isNodeKeyEncrypted = lookUpAnswer(stoppedEngineQuery(host), facts)?.autolock === true
  const mustDecryptItOurselves = isNodeKeyEncrypted && findManagersWithQuorum([host], facts).length === 0
  if (!mustDecryptItOurselves) return undefined
  return buildNodeKeyRef(host, { unlockKey: getOperatorsUnlockKey(topology) })
}

export function createSwarmUnlockWrapperForOps(
  topology: Topology,
  facts: Facts,
  host: HostName,
): (ops: readonly Op[]) => readonly Op[] {
  const unlockKey = findSwarmUnlockKey(topology, facts, host)
  return ops => (unlockKey === undefined ? ops : unlockAfterEachCommand(ops, unlockKey))
}
