import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { BackupSpec, ReplicaSpec, Topology, UcpSpec } from '../../playbook/topology.ts'
import { askEngine, getSwarmField } from '../docker/preflight.ts'
import { observeMembership } from '../dtr/members.ts'
import { type DtrTopology, asDtrTopology } from '../dtr/questions.ts'
import { type ClusterSpec, getClusterSpec } from '../swarm/clusterSpec.ts'
import { pickPrimaryManager } from '../ucp/cluster.ts'
import { type RegistryBackup, planRegistryBackup, listReachableMembers } from './openRegistry.ts'
import type { BackupSet, PartName } from './set.ts'
import { getUcpVersion } from '../ucp/facts.ts'
import { askNodes } from '../docker/swarmFacts.ts'

/** Everything needed to build the backup steps: the hosts to read from and the description of the set. */
export interface BackupContext {
  readonly topology: Topology
  readonly facts: Facts
  readonly spec: BackupSpec
  /** Absent for a swarm without UCP. */
  readonly ucp?: UcpSpec
  /** The hosts that record the set. */
  readonly managers: readonly HostName[]
  readonly registry?: DtrTopology & { readonly replica: ReplicaSpec; readonly version: string }
  readonly open?: RegistryBackup
  /** The manager that provides the configuration and UCP's archive; without a swarm, a registry member. */
  readonly manager: HostName
  /** The manager whose Docker engine is stopped for the swarm backup; absent without a swarm. */
  readonly swarmHost?: HostName
  readonly set: BackupSet
  /** The set's staging folder on every host. */
  readonly folder: string
}

/** Returns undefined if the playbook has no `backup` section, or neither a swarm nor an open registry. */
export function createBackupContext(
  topology: Topology,
  facts: Facts,
  name: string,
): BackupContext | undefined {
  const { ucp, backup: spec } = topology
  const nodes = findJoinedCluster(topology, facts)
  if (!spec) return undefined
  const open = planRegistryBackup(topology, facts)
  const folder = `${spec.spool}/${name}`
  if (!nodes)
    return (
      open && {
        ...{ topology, facts, spec, open, folder },
        managers: listReachableMembers(open, facts),
        manager: open.host,
        set: {
          format: 'runbook.backup/1',
          set: name,
          cluster: topology.name,
          parts: ['papers', ...(open.images.kind === 'copy' ? (['images'] as const) : [])],
          versions: { engine: '', ucp: '', dtr: '' },
          swarm: { host: '', address: '', clusterId: '' },
          ucp: { encrypted: false },
          registry: open.told,
          images: open.images,
        },
      }
    )
  const manager = pickPrimaryManager(nodes, facts)
  const swarmHost = spec.swarmHost ?? pickNonLeaderManager(nodes, manager, facts)
  const registry = pickDtrReplicaForBackup(topology, facts)
  const running = getUcpVersion(manager, facts)
  const engine = lookUpAnswer(askEngine(topology, swarmHost), facts)?.version
  const clusterId = getSwarmField(facts, manager, 'clusterId')
  const { images } = spec
  const parts: readonly PartName[] = [
    'papers',
    'swarm',
    ...(ucp ? (['ucp'] as const) : []),
    ...(registry ? (['dtr'] as const) : []),
    ...((registry ?? open) && images?.kind === 'copy' ? (['images'] as const) : []),
  ]
  const set: BackupSet = {
    format: 'runbook.backup/1',
    set: name,
    cluster: topology.name,
    parts,
    versions: { engine: engine ?? '', ucp: running ?? '', dtr: registry?.version ?? '' },
    swarm: {
      host: swarmHost,
      address: topology.hosts[swarmHost]?.address ?? '',
      clusterId: clusterId ?? '',
    },
    ucp: { encrypted: ucp !== undefined && spec.passphrase !== undefined },
    ...(registry && {
      dtr: {
        host: registry.replica.host,
        replicaId: registry.replica.id,
        externalUrl: registry.dtr.externalUrl,
      },
    }),
    ...(open && { registry: open.told }),
    ...((registry ?? open) && images && { images }),
  }
  return {
    topology,
    facts,
    spec,
    ...(ucp && { ucp }),
    managers: nodes.managers,
    ...(registry && { registry }),
    ...(open && { open }),
    manager,
    swarmHost,
    set,
    folder,
  }
}

/** Returns the playbook's swarm without the managers that have yet to join it or to be promoted. */
function findJoinedCluster(topology: Topology, facts: Facts): ClusterSpec | undefined {
  const cluster = getClusterSpec(topology)
  const managers = (cluster?.managers ?? []).filter(
    host =>
      getSwarmField(facts, host, 'state') !== 'inactive' && getSwarmField(facts, host, 'worker') !== true,
  )
  return cluster && managers.length > 0 ? { ...cluster, managers } : cluster
}

/** Picks a manager that is not the leader, as the Docker manual advises, unless only one manager exists. */
function pickNonLeaderManager({ managers }: ClusterSpec, manager: HostName, facts: Facts): HostName {
  const nodes = lookUpAnswer(askNodes(manager), facts) ?? []
  const isLeader = (host: HostName): boolean => nodes.some(node => node.hostname === host && node.leader)
  return managers.findLast(host => host !== manager && !isLeader(host)) ?? managers.at(-1) ?? manager
}

/** Picks the configured or first healthy replica, with its current version and port, which may not be the playbook's yet. */
function pickDtrReplicaForBackup(topology: Topology, facts: Facts): BackupContext['registry'] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return undefined
  const { replicaHost } = topology.backup ?? {}
  const { replicas } = dtrTopology.dtr
  const { members, installed, version } = observeMembership(dtrTopology, facts)
  const findMember = ({ id }: ReplicaSpec) => members.find(member => member.id === id)
  const replica =
    replicas.find(spec => spec.host === replicaHost) ??
    replicas.find(spec => findMember(spec)?.state === 'healthy') ??
    replicas[0]
  if (!replica) return undefined
  const replicaVersion = findMember(replica)?.version ?? ''
  const { httpsPort = replica.httpsPort } =
    installed.find(({ id, host }) => id === replica.id && host === replica.host) ?? {}
  return {
    ...dtrTopology,
    replica: { ...replica, httpsPort },
    version: replicaVersion === '' ? (version ?? '') : replicaVersion,
  }
}
