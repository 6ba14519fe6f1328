import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import { findInstalledReplicas } from '../recover/stoppedEngines.ts'
import { mayHaveDtrNetwork } from '../ucp/drift.ts'
import { listSwarmNodes } from '../ucp/leavers.ts'
import type { DtrChanges } from './changes.ts'
import { isMemberHealthy } from './clusterStatus.ts'
import { createDtrFinding } from './find.ts'
import { askCluster, askReplica, askSettings, type DtrTopology } from './questions.ts'

/** Refuses to install a second registry when one may already run on swarm nodes outside the playbook. */
export function checkRegistryOnUnlistedNodes(
  { topology, ucp }: DtrTopology,
  { membership }: DtrChanges,
  facts: Facts,
): readonly Finding[] {
  if (membership.database !== 'silent' || membership.installed.length > 0) return []
  // Replicas on stopped Docker Engines are reported as RB1101 instead.
  if (findInstalledReplicas(topology, facts).length > 0) return []
  const others = listSwarmNodes(ucp, facts).filter(({ hostname }) => topology.hosts[hostname] === undefined)
  if (others.length === 0 || !mayHaveDtrNetwork(ucp, facts)) return []
  return [
    createDtrFinding(
      'RB0888',
      ['dtr', 'replicas'],
      `a registry may run on ${others.map(({ hostname }) => hostname).join(', ')}, which the playbook does not name: an empty one would be installed`,
      'list one existing replica and its host in the playbook in place of a new replica, so that the others can join through it; a second apply can then replace it. If no registry is left, run docker network rm dtr-ol on a manager',
    ),
  ]
}

/** Reports that no running replica listens on its playbook port. A port change needs one reachable replica. */
export function checkReplicaPorts(
  { dtr }: DtrTopology,
  { membership }: DtrChanges,
  facts: Facts,
): readonly Finding[] {
  if (membership.database !== 'silent') return []
  const running = dtr.replicas.flatMap(replica => {
    const found = lookUpAnswer(askReplica(replica), facts)?.[replica.id]
    return found?.running ? [{ ...replica, now: found.httpsPort ?? replica.httpsPort }] : []
  })
  // If any replica already has the planned port, the failure has another cause.
  if (running.length === 0 || running.some(replica => replica.now === replica.httpsPort)) return []
  const help =
    dtr.replicas.length === 1
      ? 'set the current port in the playbook; to change the port of a single replica, use the DTR command `reconfigure --replica-https-port`'
      : 'keep one replica on its current port and apply, then change its port too and apply again'
  return [
    createDtrFinding(
      'RB0817',
      ['dtr', 'replicas'],
      `replicas run (${running.map(({ host, now }) => `${host} at ${now}`).join(', ')}), but none of them listens on its port in the playbook`,
      help,
    ),
  ]
}

/** Reports playbook replicas whose id belongs to a member on another host. */
export function checkMovedReplicas(
  dtrTopology: DtrTopology,
  { membership }: DtrChanges,
  facts: Facts,
): readonly Finding[] {
  const { reportingReplica, installed } = membership
  if (!reportingReplica) return []
  const placed = lookUpAnswer(askSettings(dtrTopology, reportingReplica), facts)?.replicas
  const members = lookUpAnswer(askCluster(dtrTopology, reportingReplica), facts)?.members
  return dtrTopology.dtr.replicas.flatMap(({ host, id }, i) => {
    const found = installed.filter(replica => replica.id === id && replica.containers > 0)
    const now = found.length > 0 ? found[0]?.host : isMemberHealthy(members?.[id]) && placed?.[id]?.node
    if (!now || found.some(replica => replica.host === host) || now === host) return []
    return [
      createDtrFinding(
        'RB0874',
        ['dtr', 'replicas', i],
        `replica ${id} is on ${now}, the playbook wants it on ${host}`,
        `delete the id from that entry and list ${id} under 'absent: {replicas: […]}': a new replica joins on ${host}, then the old replica is removed`,
        host,
      ),
    ]
  })
}
