import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { diagnoseHost, listPeersOfStoppedNode } from '../../diagnosis/hosts.ts'
import { lacksManagerState } from '../../diagnosis/orphans.ts'
import { namePeer, isPeerAt } from '../../diagnosis/addresses.ts'
import { diagnoseSwarm } from '../../diagnosis/swarm.ts'
import { stepDefaults } from '../../os/steps.ts'
import { type Facts, isFact } from '../../plan/fact.ts'
import type { Check, HostName, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { type BackupSet, isOfSwarm, listManagersOfBackup } from '../../products/backupSets/backupSet.ts'
import { buildLeaveLostSwarmOp } from '../../products/docker/forceNewCluster.ts'
import { swarmQuery } from '../../products/docker/swarmFacts.ts'
import { sweepUcpOp } from '../../products/ucp/commands.ts'
import { needsNewSwarm } from '../../diagnosis/backupOwner.ts'
import { isIpAddress } from '../../plan/ip.ts'

/** True for a swarm worker that still contacts the backed-up manager's address, and so rejoins by itself after the restore. */
export function isWorkerOfBackedUpManager(
  topology: Topology,
  host: HostName,
  backupSet: BackupSet,
  facts: Facts,
): boolean {
  return diagnoseHost(facts, host).is === 'worker' && followsBackedUpManager(topology, host, backupSet, facts)
}

/**
 * True if the node still tries to contact the backed-up manager. Unlike `isWorkerOfBackedUpManager`, this includes a node that is
 * stuck connecting, for example because its Docker Engine was restarted after the managers were lost.
 */
export function followsBackedUpManager(
  topology: Topology,
  host: HostName,
  { swarm }: BackupSet,
  facts: Facts,
): boolean {
  const { is, peers } = diagnoseHost(facts, host)
  const isBackedUpManager = (peer: string): boolean =>
    isPeerAt({ address: swarm.advertised ?? swarm.address }, peer) ||
    namePeer(topology, facts, peer) === swarm.host
  return (is === 'worker' || is === 'waiting') && peers.some(isBackedUpManager)
}

/** Lists the surviving nodes of a lost swarm that cannot simply reconnect to the restored swarm, and so must leave and rejoin. */
export function listNodesThatMustLeaveLostSwarm(
  topology: Topology,
  backupSet: BackupSet,
  facts: Facts,
): readonly HostName[] {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  if (!isOfSwarm(backupSet)) return []
  const isSwarmLost = managers.every(host => lacksManagerState(topology, facts, host))
  if (!isSwarmLost) return []
  // A node belongs to the lost swarm only if one of its managers is in the backup or the playbook.
  // All other nodes belong to a foreign swarm, even if their managers are unreachable.
  const isOwnManager = (peer: string): boolean =>
    listManagersOfBackup(backupSet).some(manager => isPeerAt(manager, peer)) ||
    Object.hasOwn(topology.hosts, namePeer(topology, facts, peer))
  const stillInLostSwarm = diagnoseSwarm(topology, facts).orphans.filter(host =>
    diagnoseHost(facts, host).peers.some(isOwnManager),
  )
  const isStoppedSwarmNode = (host: HostName) =>
    diagnoseHost(facts, host).is === 'asleep' &&
    listPeersOfStoppedNode(facts, host)?.some(isOwnManager) !== false
  const mustLeave = (host: HostName) => stillInLostSwarm.includes(host) || isStoppedSwarmNode(host)
  if (needsNewSwarm(topology, facts, backupSet)) return [...managers, ...workers].filter(mustLeave)
  const reconnectsByItself = (host: HostName) => isWorkerOfBackedUpManager(topology, host, backupSet, facts)
  // We recognize a node of the lost swarm by its managers' IP addresses, but the backup may lack those addresses.
  // In that case, assume that every stopped manager in the playbook belongs to the lost swarm.
  const areAddressesKnown =
    backupSet.machines?.some(({ addresses }) => addresses !== undefined) === true ||
    (topology.swarm?.advertiseAddr === undefined &&
      listManagersOfBackup(backupSet).every(({ address }) => isIpAddress(address)))
  const mayBeOwnNode = (host: HostName) => !areAddressesKnown && diagnoseHost(facts, host).is === 'asleep'
  return [
    ...managers.filter(host => mustLeave(host) || mayBeOwnNode(host)),
    ...workers.filter(host => stillInLostSwarm.includes(host) && !reconnectsByItself(host)),
  ]
}

export function buildLeaveLostSwarmStep({ ucp }: Topology, host: HostName, needs: readonly StepId[]): Step {
  return {
    ...stepDefaults,
    id: `restore.leave@${host}`,
    kind: 'restore.leave',
    title: `Leave the lost swarm on ${host}`,
    section: 'Restore',
    host,
    needs,
    requires: [{ ...swarmQuery(host), is: { manager: false } }],
    // Leave the swarm without --force, so that Docker refuses if the host turns out to be a manager.
    run: [buildLeaveLostSwarmOp(), ...(ucp ? [sweepUcpOp] : [])],
    goal: [{ ...swarmQuery(host), is: { state: 'inactive' } }],
    withinSeconds: 60,
    risk: 'irreversible',
    takes: { p50Seconds: 10, p90Seconds: 60 },
  }
}

/**
 * Adapts a join step for a worker that has survived the loss of its swarm.
 * Such a worker normally reconnects to the restored swarm by itself.
 * But if it joined after the backup was made, the restored swarm does not know it, so it must leave and join again.
 */
export function rejoinIfUnknownToBackup(topology: Topology, join: Step): Step {
  const { undo: _, ...irreversibleJoin } = join
  const leave = buildLeaveLostSwarmStep(topology, join.host, [])
  const isAboutOwnSwarmState = ({ fact, host }: Check) => isFact(fact, 'docker.swarm') && host === join.host
  return {
    ...irreversibleJoin,
    title: `Rejoin ${join.host} to the swarm if the backup does not list it`,
    requires: [...join.requires.filter(check => !isAboutOwnSwarmState(check)), ...leave.requires],
    run: [...leave.run, ...join.run],
    risk: 'interrupts',
  }
}
