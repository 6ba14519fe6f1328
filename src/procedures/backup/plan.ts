import { type ClusterSpec, getClusterSpec } from '../../compile/clusterSpec.ts'
import { readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { usesLocalFolder } from '../../diagnosis/lostShare.ts'
import { reportsNoSwarm, diagnoseHost } from '../../diagnosis/hosts.ts'
import { listRemovedManagersWithOldState } from '../../diagnosis/outdatedManagers.ts'
import { pickPrimaryManager } from '../../diagnosis/primaryManager.ts'
import { listSwarmNodes } from '../../diagnosis/swarmNodes.ts'
import { getUcpVersion } from '../../diagnosis/ucpNodes.ts'
import { machineQuery } from '../../os/facts.ts'
import { lookUpAnswer, type Facts, factQuery } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { BackupSpec, ReplicaSpec, Topology, UcpSpec } from '../../playbook/topology.ts'
import type { BackupSet, PartName } from '../../products/backupSets/backupSet.ts'
import { engineQuery, getSwarmField } from '../../products/docker/engineState.ts'
import { swarmNodesQuery } from '../../products/docker/swarmFacts.ts'
import {
  type DtrTopology,
  asDtrTopology,
  chooseContactReplica,
  dtrSettingsQuery,
} from '../../products/dtr/queries.ts'
import type { StorageSettings } from '../../products/dtr/settings.ts'
import {
  accessDtrReplica,
  accessRegistryMember,
  type RegistryAccess,
} from '../../products/inventory/facts.ts'
import { listHostsWithServiceData } from '../../products/customServices/data.ts'
import { identifyRepository, namePointerFile } from '../../products/backupSets/snapshot.ts'
import { allServicesQuery } from '../../products/stacks/allServices.ts'
import type { DataBackup } from './data.ts'
import { planServiceBackup } from './customServices.ts'
import { planVolumeBackup } from './volumes.ts'
import { type RegistryBackup, planRegistryBackup, listReachableRegistryHosts } from './openRegistry.ts'
import { backupSetsFact } from '../../products/backupSets/facts.ts'
import { readKeptValues, readUndeclaredObjects } from './undeclared.ts'
import { listServicesOnManager } from './stackServices.ts'
import { readMachines } from '../../diagnosis/addresses.ts'
import { isSameIp } from '../../plan/ip.ts'

/** Inputs for planning one backup: the hosts to read from, and the manifest of the backup. */
export interface BackupContext {
  readonly topology: Topology
  readonly facts: Facts
  readonly spec: BackupSpec
  /** UCP's settings; undefined if the swarm has no UCP. */
  readonly ucp?: UcpSpec
  /**
   * The hosts that store a record of the finished backup.
   * These are the swarm managers or, without a swarm, the hosts of the registry or of the services under `services:`.
   */
  readonly managers: readonly HostName[]
  readonly dtrSource?: DtrTopology & { readonly replica: ReplicaSpec; readonly version: string }
  readonly openRegistry?: RegistryBackup
  /** The host on which the configuration and UCP are backed up: a swarm manager, or else a registry host. */
  readonly manager: HostName
  /** The manager on which Docker is stopped to archive the swarm's Raft log. Absent if the backup omits that log. */
  readonly swarmHost?: HostName
  /** How to reach the registry to list its image tags. Absent if the backup will not contain a list of tags. */
  readonly registryAccess?: RegistryAccess
  /** The backups of application data: volumes and custom services. */
  readonly data?: readonly DataBackup[]
  readonly set: BackupSet
  /** Folder on each host in which archives wait until they are uploaded. */
  readonly folder: string
}

/**
 * Collects the inputs for planning a backup.
 * @param hasRegistryPassword false if the registry's password is unavailable. Its tags cannot be listed then.
 */
export function createBackupContext(
  topology: Topology,
  facts: Facts,
  name: string,
  hasRegistryPassword = true,
): BackupContext | undefined {
  const sources = chooseBackupSources(topology, facts, name)
  if (!sources) return undefined
  const backup = withDataStoredInRestic(withVolumeAndServiceData(sources))
  const { dtrSource, openRegistry, set: manifest } = backup
  const registryAccess = dtrSource
    ? accessDtrReplica(dtrSource, dtrSource.replica)
    : openRegistry && accessRegistryMember(openRegistry.spec, openRegistry.host, facts)
  const canTakeTagInventory = hasRegistryPassword && registryAccess !== undefined
  return canTakeTagInventory ? { ...backup, registryAccess, set: { ...manifest, inventory: true } } : backup
}

function withVolumeAndServiceData(backup: BackupContext): BackupContext {
  const { topology, facts, spec, folder, set: manifest, manager } = backup
  const destination = { spec, set: manifest, folder, manager }
  const dataBackups = [planVolumeBackup, planServiceBackup].map(plan => plan(topology, facts, destination))
  const dataFiles = dataBackups.flatMap(({ parts }) => parts)
  const imageByService = (lookUpAnswer(allServicesQuery(manager), facts) ?? [])
    .filter(({ stack }) => topology.stacks?.some(declared => declared.name === stack))
    .map(({ name, image }) => [name, image] as const)
  const manifestEntries = {
    ...(dataFiles.length > 0 && { data: dataFiles }),
    ...(imageByService.length > 0 && { services: Object.fromEntries(imageByService) }),
    ...readKeptValues(topology, facts, manager),
    machines: readMachines(topology, facts),
  }
  return { ...backup, data: dataBackups, set: { ...manifest, ...manifestEntries } }
}

function withDataStoredInRestic(backup: BackupContext): BackupContext {
  const { restic } = backup.spec
  const { parts, data: dataFiles } = backup.set
  const hasContentForRestic = dataFiles !== undefined || parts.includes('images')
  if (!restic || !hasContentForRestic) return backup
  const pointersToSnapshots = dataFiles?.map(entry => ({ ...entry, file: namePointerFile(entry.file) }))
  const resticEntries = { format: 'runbook.backup/2', restic: identifyRepository(restic) } as const
  const dataEntries = pointersToSnapshots && { data: pointersToSnapshots }
  return { ...backup, set: { ...backup.set, ...resticEntries, ...dataEntries } }
}

function chooseBackupSources(topology: Topology, facts: Facts, name: string): BackupContext | undefined {
  const { ucp, backup: spec } = topology
  if (!spec) return undefined
  const cluster = getClusterSpecWithJoinedManagersOnly(topology, facts)
  const openRegistry = planRegistryBackup(topology, facts)
  const common = { topology, facts, spec, folder: `${spec.spool}/${name}` }
  if (!cluster) {
    const set = buildBackupWithoutSwarm(name, topology, openRegistry)
    if (!openRegistry) {
      const hosts = listHostsWithServiceData(topology)
      const answering = hosts.filter(host => lookUpAnswer(machineQuery(host), facts))
      const managers = answering.length > 0 ? answering : hosts
      const [manager] = managers
      const addresses = hosts.map(host => topology.hosts[host]?.address ?? '')
      return manager === undefined ? undefined : { ...common, managers, manager, set: { ...set, addresses } }
    }
    const managers = listReachableRegistryHosts(openRegistry, facts)
    return { ...common, openRegistry, managers, manager: openRegistry.host, set }
  }
  const manager = pickPrimaryManager(cluster, facts)
  const swarmHost = spec.swarmHost ?? pickManagerToStop(cluster, manager, facts)
  const dtrSource = pickDtrReplicaForBackup(topology, facts)
  const ucpVersion = getUcpVersion(manager, facts)
  const engine = lookUpAnswer(engineQuery(topology, swarmHost), facts)?.version
  const clusterId = getSwarmField(facts, manager, 'clusterId')
  const origin = getSwarmField(facts, manager, 'origin')
  const address = topology.hosts[swarmHost]?.address ?? ''
  const advertised = getSwarmField(facts, swarmHost, 'nodeAddr')
  const followsReset = lookUpAnswer(factQuery(backupSetsFact, manager), facts)?.some(({ reset }) => reset)
  const withoutManagers = listRemovedManagersWithOldState(topology, facts)
  const images = openRegistry?.images ?? spec.images
  const parts: readonly PartName[] = [
    'papers',
    ...(spec.omitsRaftLog ? [] : (['swarm'] as const)),
    ...(ucp ? (['ucp'] as const) : []),
    ...(dtrSource ? (['dtr'] as const) : []),
    ...((dtrSource ?? openRegistry) && images?.kind === 'copy' ? (['images'] as const) : []),
  ]
  const storage = dtrSource && readDtrStorage(topology, facts)
  const backupSet: BackupSet = {
    format: 'runbook.backup/1',
    set: name,
    cluster: topology.name,
    parts,
    versions: { engine: engine ?? '', ucp: ucpVersion ?? '', dtr: dtrSource?.version ?? '' },
    swarm: {
      host: swarmHost,
      address,
      ...(advertised && !isSameIp(advertised, address) && { advertised }),
      clusterId: clusterId ?? '',
      ...(origin && { origin }),
      ...(followsReset && { followsReset }),
      ...readUndeclaredObjects(topology, facts, manager),
      ...(withoutManagers.length > 0 && { withoutManagers }),
    },
    ucp: { encrypted: ucp !== undefined && spec.passphrase !== undefined },
    ...(dtrSource && {
      dtr: {
        host: dtrSource.replica.host,
        replicaId: dtrSource.replica.id,
        externalUrl: dtrSource.dtr.externalUrl,
        ...(storage && { storage }),
      },
    }),
    ...(openRegistry && { registry: openRegistry.description }),
    ...((dtrSource ?? openRegistry) && images && { images }),
  }
  const products = {
    ...(ucp && { ucp }),
    ...(dtrSource && { dtrSource }),
    ...(openRegistry && { openRegistry }),
  }
  return {
    ...common,
    ...products,
    managers: cluster.managers,
    manager,
    ...(!spec.omitsRaftLog && { swarmHost }),
    set: backupSet,
  }
}

function readDtrStorage(topology: Topology, facts: Facts): StorageSettings | undefined {
  const dtrTopology = asDtrTopology(topology)
  const query = dtrTopology && dtrSettingsQuery(dtrTopology, chooseContactReplica(dtrTopology, facts))
  return query && lookUpAnswer(query, facts)?.storage
}

function buildBackupWithoutSwarm(name: string, topology: Topology, registry?: RegistryBackup): BackupSet {
  return {
    format: 'runbook.backup/1',
    set: name,
    cluster: topology.name,
    parts: registry?.images.kind === 'copy' ? ['papers', 'images'] : ['papers'],
    versions: { engine: '', ucp: '', dtr: '' },
    swarm: { host: '', address: '', clusterId: '' },
    ucp: { encrypted: false },
    ...(registry && { registry: registry.description, images: registry.images }),
  }
}

function getClusterSpecWithJoinedManagersOnly(topology: Topology, facts: Facts): ClusterSpec | undefined {
  const cluster = getClusterSpec(topology)
  const swarmHostnames = cluster ? listSwarmNodes(cluster, facts).map(({ hostname }) => hostname) : []
  const managers = (cluster?.managers ?? []).filter(
    host =>
      !reportsNoSwarm(facts, host) &&
      diagnoseHost(facts, host).is !== 'worker' &&
      (swarmHostnames.length === 0 || swarmHostnames.includes(host)),
  )
  return cluster && managers.length > 0 ? { ...cluster, managers } : cluster
}

/**
 * Picks the manager to stop for the swarm backup. Avoids the leader, as Docker's manual advises, and prefers the manager with the
 * fewest services that cannot move to another node.
 */
function pickManagerToStop({ managers }: ClusterSpec, primary: HostName, facts: Facts): HostName {
  const nodes = lookUpAnswer(swarmNodesQuery(primary), facts) ?? []
  const isFollower = (host: HostName): boolean => !nodes.some(node => node.hostname === host && node.leader)
  const followers = [...managers.filter(host => host !== primary).toReversed(), primary].filter(isFollower)
  const countPinned = (host: HostName): number =>
    listServicesOnManager(facts, host).filter(({ isPinned }) => isPinned).length
  return followers.toSorted((a, b) => countPinned(a) - countPinned(b))[0] ?? primary
}

/** Picks the DTR replica to back up, and reads its running version and port, which may differ from the playbook's. */
function pickDtrReplicaForBackup(topology: Topology, facts: Facts): BackupContext['dtrSource'] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return undefined
  const { replicaHost } = topology.backup ?? {}
  const { replicas } = dtrTopology.dtr
  const { members, installed, version } = readDtrMembership(dtrTopology, facts)
  const findMember = ({ id }: ReplicaSpec) => members.find(member => member.id === id)
  const replica =
    replicas.find(spec => spec.host === replicaHost) ??
    replicas.find(
      spec => findMember(spec)?.state === 'healthy' && !usesLocalFolder(topology, facts, spec.host),
    ) ??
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
