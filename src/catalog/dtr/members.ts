import { usedHosts } from '../usedHosts.ts'
import { holds } from '../../plan/check.ts'
import { answerTo, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { compareVersions } from '../../plan/version.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { askEngine } from '../docker/preflight.ts'
import { isHealthy } from '../ucp/cluster.ts'
import { isWell } from './clusterStatus.ts'
import type { Part } from './containers.ts'
import { askCluster, askMark, askPing, askReplica, askSettings, type Wanted } from './questions.ts'

/**
 * How one member of the registry does.
 * - healthy: it reported itself well and lately, and nothing seen on its host speaks against it
 * - stopped: its containers are on its host and do not all run, or the whole engine there is off
 * - half: some of its containers were never made, or tables have no copy on it: the run that should have made it broke off
 * - ghost: its host was looked at and nothing of it is there
 * - failed: none of these; its host is gone, or it runs and is not well
 */
export type MemberState = 'healthy' | 'stopped' | 'half' | 'ghost' | 'failed'

/** A member as the database knows it. */
export interface SeenMember {
  readonly id: string
  readonly state: MemberState
  /** Undefined: nothing that was asked says where it is. */
  readonly host: HostName | undefined
  /** As its containers say; '' when they could not be asked. */
  readonly version: string
  readonly httpPort: number | undefined
  readonly httpsPort: number | undefined
}

/** Parts of a replica on a host that the database does not know. */
export interface Stray {
  readonly id: string
  readonly host: HostName
}

/** What all facts together say of the registry. */
export interface Members {
  /**
   * - told: the database named its members
   * - no-login: `/_ping`, which needs no login, says that the database works; the login for the member list fails on the server's side
   * - broken: every answer is a server error, as without a majority
   * - refused: a replica rejects the login, which says nothing of the database
   * - silent: no replica answers
   */
  readonly database: 'told' | 'no-login' | 'broken' | 'refused' | 'silent'
  /** Managers whose UCP was not seen to be healthy. */
  readonly failingManagers: readonly HostName[]
  /** The replica that told. */
  readonly witness: ReplicaSpec | undefined
  /** By id. */
  readonly members: readonly SeenMember[]
  /** Only when the database told: otherwise nobody knows what is none of its members. */
  readonly strays: readonly Stray[]
  /** Every id of which a host carries containers, with what runs there; also when nobody answers. */
  readonly carried: readonly (Stray & Part)[]
  /**
   * Planned replicas of which volumes are left and no container, though no run of ours broke off there: containers were deleted, and the registry may
   * be made anew from what the volumes hold. Only while nobody answers.
   */
  readonly kept: readonly Stray[]
  /** Hosts of planned replicas that did not tell what they carry. */
  readonly untold: readonly HostName[]
  /** The database takes writes, so a majority of its members is at work, whatever they say of themselves. */
  readonly writes: boolean
  /** The oldest version among the members' containers; undefined when there are none. */
  readonly version: string | undefined
  /** The newest one. */
  readonly newest: string | undefined
  /** They differ: an upgrade stopped half way. */
  readonly mixed: boolean
}

/** Puts together what every host said. Pure. */
export function membersOf(wanted: Wanted, facts: Facts): Members {
  const { topology, dtr } = wanted
  const carried = usedHosts(topology)
    .sort()
    .flatMap(host =>
      Object.entries(answerTo(askReplica({ host }), facts) ?? {})
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .map(([id, part]) => ({ ...part, id, host })),
    )
  const told = dtr.replicas.flatMap(one => {
    const seen = answerTo(askCluster(wanted, one), facts)
    return seen ? [{ one, seen }] : []
  })
  const telling = told.filter(({ seen }) => seen.members)
  // Who still counts on a member that has let go of it tells of a registry that was: it came back after a repair had gone on without it.
  const witnesses = telling.filter(
    ({ one, seen }) => !telling.some(other => seen.members?.[other.one.id] && !other.seen.members?.[one.id]),
  )
  const { one: witness, seen } =
    witnesses.find(({ one }) => answerTo(askPing(one), facts)?.code === 200) ?? witnesses[0] ?? {}
  const places = witness && answerTo(askSettings(wanted, witness), facts)?.replicas
  const members = Object.entries(seen?.members ?? {})
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([id, said]): SeenMember => {
      const own = carried.find(one => one.id === id)
      const placed = places?.[id]
      const planned = dtr.replicas.find(one => one.id === id)
      const host = own?.host ?? planned?.host ?? (placed?.node || undefined)
      const stateOf = (): MemberState => {
        if (host !== undefined && engineIsOff(topology, facts, host)) return 'stopped'
        if (own?.half || said.copies === false) return 'half'
        const isThere = own !== undefined && own.containers > 0
        if (!isThere && host !== undefined && answerTo(askReplica({ host }), facts) !== undefined)
          return 'ghost'
        if (isThere && !own.running) return 'stopped'
        return isWell(said) ? 'healthy' : 'failed'
      }
      return {
        id,
        state: stateOf(),
        host,
        version: own?.version ?? '',
        httpPort: placed?.httpPort ?? undefined,
        httpsPort: placed?.httpsPort ?? undefined,
      }
    })
  const ids = new Set(members.map(one => one.id))
  // What has stopped has a version too; parts that no database knows say nothing of the registry's.
  const versions = carried
    .filter(one => one.version !== '' && (!witness || ids.has(one.id)))
    .map(one => one.version)
    .sort(compareVersions)
  const codes = told.flatMap(({ seen }) => seen.code ?? [])
  const isKept = ({ id, host, containers }: (typeof carried)[number]): boolean => {
    const planned = dtr.replicas.find(one => one.id === id && one.host === host)
    return planned !== undefined && containers === 0 && answerTo(askMark(planned), facts)?.ours !== true
  }
  const failingManagers = wanted.ucp.managers.filter(host => !holds(isHealthy(wanted.ucp, host), facts))
  const databaseState = (): Members['database'] => {
    if (witness) return 'told'
    if (codes.some(code => code < 500)) return 'refused'
    const works = dtr.replicas.some(one => answerTo(askPing(one), facts)?.database === true)
    // A login at a manager without power may time out, and then there is no status code.
    if (works && (codes.length > 0 || failingManagers.length > 0)) return 'no-login'
    return codes.length === 0 ? 'silent' : 'broken'
  }
  return {
    database: databaseState(),
    failingManagers,
    witness,
    members,
    strays: witness ? carried.filter(one => !ids.has(one.id)).map(({ id, host }) => ({ id, host })) : [],
    carried,
    kept: witness || codes.length > 0 ? [] : carried.filter(isKept).map(({ id, host }) => ({ id, host })),
    untold: dtr.replicas
      .filter(one => answerTo(askReplica(one), facts) === undefined)
      .map(({ host }) => host),
    writes: seen?.writable === true,
    version: versions[0],
    newest: versions.at(-1),
    mixed: new Set(versions).size > 1,
  }
}

/** Nobody can tell what a host carries whose engine is installed and off. */
export function engineIsOff(topology: Topology, facts: Facts, host: HostName): boolean {
  const engine = answerTo(askEngine(topology, host), facts)
  return answerTo(askReplica({ host }), facts) === undefined && engine?.running === false
}
