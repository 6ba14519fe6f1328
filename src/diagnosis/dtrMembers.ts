import { usedHosts } from '../compile/usedHosts.ts'
import { checkHolds } from '../plan/check.ts'
import { lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import { compareVersions } from '../plan/version.ts'
import type { ReplicaSpec, Topology } from '../playbook/topology.ts'
import { isUcpBalancerUnreachable } from '../products/balancer/ucpRoute.ts'
import { isMemberHealthy, type MemberStatus } from '../products/dtr/clusterStatus.ts'
import type { ReplicaContainers } from '../products/dtr/containers.ts'
import {
  asDtrTopology,
  dtrClusterQuery,
  interruptedRunQuery,
  dtrPingQuery,
  dtrReplicaQuery,
  dtrSettingsQuery,
  type DtrTopology,
} from '../products/dtr/queries.ts'
import { buildUcpHealthyCheck } from '../products/ucp/cluster.ts'
import { ucpConfigQuery } from '../products/ucp/facts.ts'
import { isEngineStoppedWithEmptyDisk, isEngineStopped, diagnoseHost } from './hosts.ts'

/**
 * State of a replica that DTR's database lists.
 * - healthy: its last health report is recent and OK
 * - stopped: some of its containers, or its Docker Engine, are not running
 * - half: an interrupted install or join left it without some containers or table copies
 * - ghost: the database lists it, but its host has none of its containers
 * - failed: its host is gone, or it runs but is unhealthy
 */
export type MemberState = 'healthy' | 'stopped' | 'half' | 'ghost' | 'failed'

/** A replica that DTR's database lists, combined with the state of its containers. */
export interface ObservedMember {
  readonly id: string
  readonly state: MemberState
  readonly host: HostName | undefined
  readonly version: string
  readonly httpPort: number | undefined
  readonly httpsPort: number | undefined
}

/** A DTR replica that has containers or volumes on a host, but that DTR's database does not list. */
export interface LeftoverReplica {
  readonly id: string
  readonly host: HostName
}

export interface DtrMembership {
  /**
   * What happened when DTR was asked for its list of replicas.
   * - listed: the database listed its members
   * - no-login: `/_ping` shows a working database, but the login fails with a server error, or although UCP accepts it
   * - broken: every response is a server error, as after a loss of quorum
   * - refused: a replica rejects the credentials, so the database's state is unknown
   * - silent: no replica responds
   */
  readonly database: 'listed' | 'no-login' | 'broken' | 'refused' | 'silent'
  readonly failingManagers: readonly HostName[]
  readonly reportingReplica: ReplicaSpec | undefined
  readonly members: readonly ObservedMember[]
  /** Replicas that exist on a host but not in DTR's database. Empty if the database could not be queried. */
  readonly leftovers: readonly LeftoverReplica[]
  /** Every replica that has containers or volumes on a host, even if DTR is down. */
  readonly installed: readonly (LeftoverReplica & ReplicaContainers)[]
  /** DTR replicas from the playbook that have data volumes but no containers. Empty if any replica responds. */
  readonly withVolumesOnly: readonly LeftoverReplica[]
  /** DTR hosts whose containers could not be listed. */
  readonly unreadableHosts: readonly HostName[]
  /** True if DTR's database accepts writes, which proves that a majority of the replicas is running. */
  readonly acceptsWrites: boolean
  /** Oldest version among the DTR replicas; undefined if none has containers. */
  readonly version: string | undefined
  readonly newest: string | undefined
  /** True if the DTR replicas run different versions, as after an interrupted upgrade. */
  readonly hasMixedVersions: boolean
}

/** Returns undefined if the playbook has no DTR. */
export function findDtrMembership(topology: Topology, facts: Facts): DtrMembership | undefined {
  const dtrTopology = asDtrTopology(topology)
  return dtrTopology && readDtrMembership(dtrTopology, facts)
}

export function readDtrMembership(dtrTopology: DtrTopology, facts: Facts): DtrMembership {
  const { topology, ucp, dtr } = dtrTopology
  const installed = usedHosts(topology)
    .sort()
    .flatMap(host =>
      Object.entries(lookUpAnswer(dtrReplicaQuery({ host }), facts) ?? {})
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .map(([id, containers]) => ({ ...containers, id, host })),
    )
  const responses = dtr.replicas.flatMap(replica => {
    const status = lookUpAnswer(dtrClusterQuery(dtrTopology, replica), facts)
    return status ? [{ replica, status }] : []
  })
  const memberLists = responses.filter(({ status }) => status.members)
  // Ignore the outdated member list of a replica that an emergency repair has removed.
  // Such a replica still lists the other replicas, but they no longer list it.
  const trustedLists = memberLists.filter(
    ({ replica, status }) =>
      !memberLists.some(other => status.members?.[other.replica.id] && !other.status.members?.[replica.id]),
  )
  const { replica: reportingReplica, status } =
    trustedLists.find(({ replica }) => lookUpAnswer(dtrPingQuery(replica), facts)?.code === 200) ??
    trustedLists[0] ??
    {}
  const replicaSettings =
    reportingReplica && lookUpAnswer(dtrSettingsQuery(dtrTopology, reportingReplica), facts)?.replicas
  const members = Object.entries(status?.members ?? {})
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([id, reported]): ObservedMember => {
      const onHost = installed.find(replica => replica.id === id)
      const { node, httpPort, httpsPort } = replicaSettings?.[id] ?? {}
      const planned = dtr.replicas.find(replica => replica.id === id)
      const host = onHost?.host ?? planned?.host ?? (node || undefined)
      const state = classifyDtrReplicaState(facts, host, onHost, reported)
      const ports = { httpPort: httpPort ?? undefined, httpsPort: httpsPort ?? undefined }
      return { id, state, host, version: onHost?.version ?? '', ...ports }
    })
  const ids = new Set(members.map(member => member.id))
  // Collect the versions of DTR's members, including stopped members. Skip leftover replicas that DTR does not list.
  const versions = installed
    .filter(replica => replica.version !== '' && (!reportingReplica || ids.has(replica.id)))
    .map(replica => replica.version)
    .sort(compareVersions)
  const errorStatuses = responses.flatMap(({ status }) => status.code ?? [])
  const hasOnlyVolumes = ({ id, host, containers }: (typeof installed)[number]): boolean => {
    const planned = dtr.replicas.find(replica => replica.id === id && replica.host === host)
    if (!planned || containers !== 0) return false
    return lookUpAnswer(interruptedRunQuery(planned), facts)?.ours !== true
  }
  const failingManagers = ucp.managers.filter(host => !checkHolds(buildUcpHealthyCheck(ucp, host), facts))
  const databaseState = (): DtrMembership['database'] => {
    if (reportingReplica) return 'listed'
    if (errorStatuses.some(code => code < 500) && getUcpAnswerToAdminLogin(dtrTopology, facts) !== 'ok')
      return 'refused'
    const databaseWorks = dtr.replicas.some(
      replica => lookUpAnswer(dtrPingQuery(replica), facts)?.database === true,
    )
    // DTR verifies logins with UCP. If a manager or the balancer is down, a login may time out instead of returning an HTTP error.
    // Both cases count as failing logins.
    const mayTimeOut = failingManagers.length > 0 || isUcpBalancerUnreachable(topology, facts)
    if (databaseWorks && (errorStatuses.length > 0 || mayTimeOut)) return 'no-login'
    return errorStatuses.length === 0 ? 'silent' : 'broken'
  }
  return {
    database: databaseState(),
    failingManagers,
    reportingReplica,
    members,
    leftovers: reportingReplica
      ? installed.filter(replica => !ids.has(replica.id)).map(({ id, host }) => ({ id, host }))
      : [],
    installed,
    withVolumesOnly:
      reportingReplica || errorStatuses.length > 0
        ? []
        : installed.filter(hasOnlyVolumes).map(({ id, host }) => ({ id, host })),
    unreadableHosts: dtr.replicas
      .filter(replica => lookUpAnswer(dtrReplicaQuery(replica), facts) === undefined)
      .map(({ host }) => host),
    acceptsWrites: status?.writable === true,
    version: versions[0],
    newest: versions.at(-1),
    hasMixedVersions: new Set(versions).size > 1,
  }
}

/** Returns the result of logging in to UCP as the administrator ('ok' on success), or undefined if no manager was asked. */
export function getUcpAnswerToAdminLogin({ ucp }: DtrTopology, facts: Facts): string | undefined {
  return ucp.managers
    .map(host => lookUpAnswer(ucpConfigQuery(ucp, host, 'scheduling_configuration'), facts)?.login)
    .find(login => login !== undefined)
}

const LISTED_WITHOUT_CONTAINERS = 'ghost'
const PARTLY_INSTALLED = 'half'

function classifyDtrReplicaState(
  facts: Facts,
  host: HostName | undefined,
  onHost: ReplicaContainers | undefined,
  reported: MemberStatus,
): MemberState {
  if (host !== undefined && isEngineStopped(facts, host))
    return mayHaveReplicaOnStoppedEngine(facts, host) ? 'stopped' : LISTED_WITHOUT_CONTAINERS
  const { copies: hasTableCopies } = reported
  const lacksSomeContainers = onHost?.half
  if (lacksSomeContainers || hasTableCopies === false) return PARTLY_INSTALLED
  const hasContainers = onHost !== undefined && onHost.containers > 0
  const hostAnswered = host !== undefined && lookUpAnswer(dtrReplicaQuery({ host }), facts) !== undefined
  if (!hasContainers && hostAnswered) return LISTED_WITHOUT_CONTAINERS
  if (hasContainers && !onHost.running) return 'stopped'
  return isMemberHealthy(reported) ? 'healthy' : 'failed'
}

/** True if no host has a DTR replica, and this is confirmed for every replica host in the playbook. */
export function isDtrGone(membership: DtrMembership, facts: Facts): boolean {
  const { database, installed, unreadableHosts } = membership
  const isNoReplicaSeen = database === 'silent' && installed.length === 0
  return isNoReplicaSeen && unreadableHosts.every(host => isEngineStoppedWithEmptyDisk(facts, host))
}

export function findUnlistedInstalledReplicas(
  { dtr }: DtrTopology,
  { installed }: DtrMembership,
): readonly LeftoverReplica[] {
  return installed.filter(
    ({ id, containers }) => containers > 0 && !dtr.replicas.some(replica => replica.id === id),
  )
}

/** True if Docker is stopped on the host, and we cannot rule out that the host has a DTR replica. */
export function mayHaveReplicaOnStoppedEngine(facts: Facts, host: HostName): boolean {
  const state = diagnoseHost(facts, host)
  const names = 'containers' in state ? Object.keys(state.containers) : undefined
  return state.engine === 'stopped' && (names?.some(name => name.startsWith('dtr-')) ?? true)
}
