import { usedHosts } from '../usedHosts.ts'
import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { compareVersions } from '../../plan/version.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { askEngine } from '../docker/preflight.ts'
import { buildUcpHealthyCheck } from '../ucp/cluster.ts'
import { isMemberHealthy } from './clusterStatus.ts'
import type { ReplicaContainers } from './containers.ts'
import {
  askCluster,
  askInterruptedRun,
  askPing,
  askReplica,
  askSettings,
  type DtrTopology,
} from './questions.ts'

/**
 * State of one registry member.
 * - healthy: its last health report is recent and OK
 * - stopped: some of its containers, or its Docker Engine, are not running
 * - half: an interrupted install or join left it without some containers or table copies
 * - ghost: the database lists it, but its host has none of its containers
 * - failed: its host is gone, or it runs but is unhealthy
 */
export type MemberState = 'healthy' | 'stopped' | 'half' | 'ghost' | 'failed'

/** A database member, combined with the state of its containers. */
export interface ObservedMember {
  readonly id: string
  readonly state: MemberState
  /** Host of the member; undefined if unknown. */
  readonly host: HostName | undefined
  /** DTR version of the member's containers; '' if unknown. */
  readonly version: string
  readonly httpPort: number | undefined
  readonly httpsPort: number | undefined
}

/** A replica that has containers or volumes on a host but is not a database member. */
export interface StrayReplica {
  readonly id: string
  readonly host: HostName
}

/** The registry's state, combined from the facts of all hosts. */
export interface DtrMembership {
  /**
   * Result of the request for the member list.
   * - listed: the database listed its members
   * - no-login: `/_ping` shows a working database, but the login fails with a server error
   * - broken: every response is a server error, as after a loss of quorum
   * - refused: a replica rejects the credentials, so the database's state is unknown
   * - silent: no replica responds
   */
  readonly database: 'listed' | 'no-login' | 'broken' | 'refused' | 'silent'
  /** Managers that did not pass UCP's health check. */
  readonly failingManagers: readonly HostName[]
  /** The replica that returned the member list. */
  readonly reportingReplica: ReplicaSpec | undefined
  /** Database members, sorted by id. */
  readonly members: readonly ObservedMember[]
  /** Replicas that exist on a host but are not members of DTR's database. Empty if the member list is unavailable. */
  readonly strays: readonly StrayReplica[]
  /** Every replica that has containers or volumes on a host, even if DTR is down. */
  readonly installed: readonly (StrayReplica & ReplicaContainers)[]
  /** Playbook replicas that have data volumes but no containers. Only filled while no replica responds. */
  readonly withVolumesOnly: readonly StrayReplica[]
  /** Replica hosts whose containers could not be listed. */
  readonly unreadableHosts: readonly HostName[]
  /** True if the database accepts writes, which proves that a majority of its members is running. */
  readonly acceptsWrites: boolean
  /** Oldest DTR version among the members' containers; undefined if there are none. */
  readonly version: string | undefined
  /** Newest DTR version among the members' containers. */
  readonly newest: string | undefined
  /** True if members run different versions, as after an interrupted upgrade. */
  readonly hasMixedVersions: boolean
}

export function observeMembership(dtrTopology: DtrTopology, facts: Facts): DtrMembership {
  const { topology, dtr } = dtrTopology
  const carried = usedHosts(topology)
    .sort()
    .flatMap(host =>
      Object.entries(lookUpAnswer(askReplica({ host }), facts) ?? {})
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .map(([id, part]) => ({ ...part, id, host })),
    )
  const responses = dtr.replicas.flatMap(replica => {
    const status = lookUpAnswer(askCluster(dtrTopology, replica), facts)
    return status ? [{ replica, status }] : []
  })
  const memberLists = responses.filter(({ status }) => status.members)
  // If replica A lists B but B no longer lists A, an emergency repair has dropped A. Ignore A's member list then.
  const witnesses = memberLists.filter(
    ({ replica, status }) =>
      !memberLists.some(other => status.members?.[other.replica.id] && !other.status.members?.[replica.id]),
  )
  const { replica: witness, status } =
    witnesses.find(({ replica }) => lookUpAnswer(askPing(replica), facts)?.code === 200) ?? witnesses[0] ?? {}
  const places = witness && lookUpAnswer(askSettings(dtrTopology, witness), facts)?.replicas
  const members = Object.entries(status?.members ?? {})
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([id, reported]): ObservedMember => {
      const onHost = carried.find(replica => replica.id === id)
      const placed = places?.[id]
      const planned = dtr.replicas.find(replica => replica.id === id)
      const host = onHost?.host ?? planned?.host ?? (placed?.node || undefined)
      const stateOf = (): MemberState => {
        if (host !== undefined && isEngineStopped(topology, facts, host)) return 'stopped'
        if (onHost?.half || reported.copies === false) return 'half'
        const isThere = onHost !== undefined && onHost.containers > 0
        if (!isThere && host !== undefined && lookUpAnswer(askReplica({ host }), facts) !== undefined)
          return 'ghost'
        if (isThere && !onHost.running) return 'stopped'
        return isMemberHealthy(reported) ? 'healthy' : 'failed'
      }
      return {
        id,
        state: stateOf(),
        host,
        version: onHost?.version ?? '',
        httpPort: placed?.httpPort ?? undefined,
        httpsPort: placed?.httpsPort ?? undefined,
      }
    })
  const ids = new Set(members.map(member => member.id))
  // Include the versions of stopped members, but not those of replicas outside the database.
  const versions = carried
    .filter(replica => replica.version !== '' && (!witness || ids.has(replica.id)))
    .map(replica => replica.version)
    .sort(compareVersions)
  const codes = responses.flatMap(({ status }) => status.code ?? [])
  const isKept = ({ id, host, containers }: (typeof carried)[number]): boolean => {
    const planned = dtr.replicas.find(replica => replica.id === id && replica.host === host)
    return (
      planned !== undefined &&
      containers === 0 &&
      lookUpAnswer(askInterruptedRun(planned), facts)?.ours !== true
    )
  }
  const failingManagers = dtrTopology.ucp.managers.filter(
    host => !checkHolds(buildUcpHealthyCheck(dtrTopology.ucp, host), facts),
  )
  const databaseState = (): DtrMembership['database'] => {
    if (witness) return 'listed'
    if (codes.some(code => code < 500)) return 'refused'
    const works = dtr.replicas.some(replica => lookUpAnswer(askPing(replica), facts)?.database === true)
    // A login through a powered-off manager may time out without a status code.
    if (works && (codes.length > 0 || failingManagers.length > 0)) return 'no-login'
    return codes.length === 0 ? 'silent' : 'broken'
  }
  return {
    database: databaseState(),
    failingManagers,
    reportingReplica: witness,
    members,
    strays: witness
      ? carried.filter(replica => !ids.has(replica.id)).map(({ id, host }) => ({ id, host }))
      : [],
    installed: carried,
    withVolumesOnly:
      witness || codes.length > 0 ? [] : carried.filter(isKept).map(({ id, host }) => ({ id, host })),
    unreadableHosts: dtr.replicas
      .filter(replica => lookUpAnswer(askReplica(replica), facts) === undefined)
      .map(({ host }) => host),
    acceptsWrites: status?.writable === true,
    version: versions[0],
    newest: versions.at(-1),
    hasMixedVersions: new Set(versions).size > 1,
  }
}

/** True if the host's Docker Engine is installed but stopped, so its containers cannot be listed. */
export function isEngineStopped(topology: Topology, facts: Facts, host: HostName): boolean {
  const engine = lookUpAnswer(askEngine(topology, host), facts)
  return lookUpAnswer(askReplica({ host }), facts) === undefined && engine?.running === false
}
