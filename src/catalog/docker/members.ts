import type { Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { dtrPingQuery } from '../dtr/queries.ts'
import { buildInServiceChecks } from '../loadBalancer/drain.ts'
import type { Foundation, Member } from '../member.ts'
import { execOp } from '../os/steps.ts'
import { getClusterSpec } from '../swarm/clusterSpec.ts'
import { buildDatabasesRunningCheck } from '../ucp/cluster.ts'
import { engineQuery, getSwarmField } from './preflight.ts'
import { swarmQuery } from './swarmFacts.ts'
import { createSwarmUnlockWrapperForOps } from './unlock.ts'
import { listExpectedOutagesDuringRestart } from './upgrade.ts'
import { buildStartReplicaAgainIfHealthyOps, listPassingHealthChecks } from './voters.ts'

/** docker.service has `Requires=docker.socket`, and in many releases `BindsTo=` or `Requires=containerd.service`. */
export const ENGINE: Foundation = {
  unit: 'docker',
  boundTo: ['docker.socket', 'containerd'],
  reloads: true,
  packages: [
    ...['docker', 'docker.io', 'docker-ce', 'docker-ee', 'docker-engine', 'moby-engine'],
    ...['containerd', 'containerd.io', 'moby-containerd'],
  ],
}

/** Lists what lives on each engine: a swarm manager with UCP's databases, a DTR replica, or just containers. */
export function listEngineMembers(topology: Topology, facts: Facts): readonly Member[] {
  const managers = getClusterSpec(topology)?.managers ?? []
  return topology.docker.hosts.flatMap((host): readonly Member[] => {
    const engine = {
      host,
      livesOn: ENGINE,
      running: { ...engineQuery(topology, host), is: { running: true } },
    }
    const roles = [
      ...(managers.includes(host) ? [describeManager(topology, facts, host, managers)] : []),
      ...describeReplica(topology, facts, host),
    ]
    return roles.length === 0 ? [engine] : roles.map(role => ({ ...engine, ...role }))
  })
}

type Role = Omit<Member, 'host' | 'livesOn' | 'running'>

function describeManager(
  topology: Topology,
  facts: Facts,
  host: HostName,
  managers: readonly HostName[],
): Role {
  const role = {
    group: { name: 'the swarm managers', needsMajority: true },
    down: listExpectedOutagesDuringRestart(topology, host, true),
  }
  const hasAutolock = (manager: HostName): boolean => getSwarmField(facts, manager, 'autolock') === true
  const canBeUnlocked = managers.some(other => other !== host && hasAutolock(other))
  // The only manager of a swarm with autolock stays locked, since nobody is left to ask for the key.
  if (hasAutolock(host) && !canBeUnlocked) return role
  return {
    ...role,
    rejoin: canBeUnlocked
      ? createSwarmUnlockWrapperForOps(topology, facts, host)([execOp(['true'], 60)])
      : [],
    up: [
      { ...swarmQuery(host), is: { state: 'active', quorum: true } },
      ...(topology.ucp ? [buildDatabasesRunningCheck(host)] : []),
      ...listPassingHealthChecks(topology, facts, host),
    ],
    inService: topology.ucp ? buildInServiceChecks(topology, facts, host, ['ucp']) : [],
  }
}

function describeReplica(topology: Topology, facts: Facts, host: HostName): readonly Role[] {
  return (topology.dtr?.replicas ?? [])
    .filter(replica => replica.host === host)
    .map(replica => ({
      group: { name: 'the DTR replicas', needsMajority: true },
      down: listExpectedOutagesDuringRestart(topology, host, false),
      rejoin: buildStartReplicaAgainIfHealthyOps(topology, facts, host),
      up: [
        { ...dtrPingQuery(replica), is: { database: true } },
        ...listPassingHealthChecks(topology, facts, host),
      ],
      inService: buildInServiceChecks(topology, facts, host, ['dtr']),
    }))
}
