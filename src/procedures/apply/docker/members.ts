import { getClusterSpec } from '../../../compile/clusterSpec.ts'
import type { SystemDependencies, Member } from '../../../compile/member.ts'
import { checkHolds } from '../../../plan/check.ts'
import { type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import type { HostName, Value } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { buildInServiceChecks } from '../../../products/balancer/drain.ts'
import { engineQuery, getSwarmField } from '../../../products/docker/engineState.ts'
import { ENGINE_PACKAGES } from '../../../products/docker/packages.ts'
import { swarmQuery } from '../../../products/docker/swarmFacts.ts'
import {
  buildUnlockKeyRef,
  unlockAfterEachCommand,
  withSwarmUnlock,
} from '../../../products/docker/unlock.ts'
import { dtrPingQuery } from '../../../products/dtr/queries.ts'
import { swarmSettingsQuery } from '../../../products/swarm/facts.ts'
import { buildDatabasesRunningCheck } from '../../../products/ucp/cluster.ts'
import { listExpectedOutagesDuringRestart } from '../../upgrade/engine.ts'
import { buildStartReplicaAgainIfHealthyOps, listPassingHealthChecks } from '../../upgrade/voters.ts'

/** docker.service has `Requires=docker.socket`, and in many releases `BindsTo=` or `Requires=containerd.service`. */
export const ENGINE: SystemDependencies = {
  unit: 'docker',
  boundTo: ['docker.socket', 'containerd'],
  reloads: true,
  packages: [...ENGINE_PACKAGES, 'containerd', 'containerd.io', 'moby-containerd'],
}

/**
 * Lists what goes down when Docker restarts on each host: a swarm manager with UCP's databases, a DTR replica, or just ordinary
 * containers.
 */
export function listEngineMembers(topology: Topology, facts: Facts): readonly Member[] {
  const managers = getClusterSpec(topology)?.managers ?? []
  return topology.docker.hosts.flatMap((host): readonly Member[] => {
    const engine = {
      host,
      livesOn: ENGINE,
      running: { ...engineQuery(topology, host), is: { running: true } },
    }
    const roles = [
      ...(managers.includes(host) ? [buildManagerRestartRules(topology, facts, host, managers)] : []),
      ...listReplicaRestartRules(topology, facts, host),
    ]
    return roles.length === 0 ? [engine] : roles.map(role => ({ ...engine, ...role }))
  })
}

type RestartRules = Omit<Member, 'host' | 'livesOn' | 'running'>

const buildQuorumCheck = (host: HostName) => ({ ...swarmQuery(host), is: { state: 'active', quorum: true } })

function buildManagerRestartRules(
  topology: Topology,
  facts: Facts,
  host: HostName,
  managers: readonly HostName[],
): RestartRules {
  return {
    group: { name: 'the swarm managers', needs: 'majority' },
    down: listExpectedOutagesDuringRestart(topology, host, true),
    ...planUnlockAfterRestart(topology, facts, host, managers),
    up: [
      buildQuorumCheck(host),
      ...(topology.ucp ? [buildDatabasesRunningCheck(host)] : []),
      ...listPassingHealthChecks(topology, facts, host),
    ],
    inService: topology.ucp ? buildInServiceChecks(topology, facts, host, ['ucp']) : [],
  }
}

/** Plans how a manager gets the unlock key after a restart. The key can be read only from a swarm that has a leader. */
function planUnlockAfterRestart(
  topology: Topology,
  facts: Facts,
  host: HostName,
  managers: readonly HostName[],
): Pick<RestartRules, 'rejoin' | 'autolockKey'> {
  const hasAutolockAlready = managers.some(manager => getSwarmField(facts, manager, 'autolock'))
  // Autolock is a swarm-wide setting, so it is on if any manager has it.
  // We must ask all managers, because the planner predicts the new setting for just one of them.
  const hasAutolock = managers.some(
    manager =>
      lookUpAnswer(swarmSettingsQuery(manager), facts)?.autolock ?? getSwarmField(facts, manager, 'autolock'),
  )
  if (!hasAutolock) return {}
  const unlock = (key: Value) => [{ exec: withSwarmUnlock({ argv: ['true'] }, key), timeoutSeconds: 180 }]
  const others = managers.filter(other => other !== host && checkHolds(buildQuorumCheck(other), facts))
  if (others[0] !== undefined && others.length > managers.length / 2)
    return { rejoin: unlock(buildUnlockKeyRef(others[0])) }
  // If this plan turns autolock on, Docker generates a new unlock key, so the key in the playbook cannot be the right one.
  const knownKey = hasAutolockAlready ? getClusterSpec(topology)?.unlockKey : undefined
  return {
    ...(knownKey && { rejoin: unlock({ join: [knownKey, '\n'] }) }),
    autolockKey: {
      wrap: ops => unlockAfterEachCommand(ops, buildUnlockKeyRef(host)),
      help: `${hasAutolockAlready ? '' : 'turn autolock on in an apply of its own; then '}save what \`docker swarm unlock-key -q\` prints, and refer to it as 'unlockKey'`,
    },
  }
}

function listReplicaRestartRules(topology: Topology, facts: Facts, host: HostName): readonly RestartRules[] {
  const replicasOnHost = (topology.dtr?.replicas ?? []).filter(replica => replica.host === host)
  const isManager = false
  return replicasOnHost.map(replica => ({
    group: { name: 'the DTR replicas', needs: 'majority' },
    down: listExpectedOutagesDuringRestart(topology, host, isManager),
    rejoin: buildStartReplicaAgainIfHealthyOps(topology, facts, host),
    up: [
      { ...dtrPingQuery(replica), is: { database: true } },
      ...listPassingHealthChecks(topology, facts, host),
    ],
    inService: buildInServiceChecks(topology, facts, host, ['dtr']),
  }))
}
