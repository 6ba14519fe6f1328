import type { Json } from '../../plan/step.ts'
import { isObject, getProperty, objectOrEmpty, type OrRefused, parseJson } from '../os/text.ts'

/** Age at which a health report is stale. Inferred: replicas report a few times a minute. */
export const FRESH_SECONDS = 180

/** State of one replica according to the DTR database. */
export type MemberStatus = {
  /** True if the replica's last health report is "OK". */
  readonly ok: boolean
  /** True if the time of the last health report is within FRESH_SECONDS of the queried host's clock. */
  readonly fresh: boolean
  readonly readonly: boolean
  /** True if the replica's RethinkDB server is connected to the cluster. */
  readonly present: boolean
  /** True if the replica has a copy of every table. An interrupted join can leave a member without copies. */
  readonly copies?: boolean
}

export function isMemberHealthy(member: MemberStatus | undefined): boolean {
  return member?.ok === true && member.fresh && member.present
}

/** Cluster status as reported by one replica. `whole` is true if all members and tables are healthy. */
export type ClusterStatus = {
  readonly members: { readonly [id: string]: MemberStatus }
  readonly ids: readonly string[]
  readonly count: number
  readonly healthy: number
  readonly even: boolean
  readonly tablesReady: boolean
  readonly writable: boolean
  readonly connected: boolean
  readonly issues: readonly string[]
  readonly whole: boolean
}

/** Parses the output of `clusterStatusScript`. Returns `{code}` for an HTTP error and undefined for malformed output. */
export function parseClusterStatus(stdout: string): OrRefused<ClusterStatus> | undefined {
  const [, nowSeconds, body = '', httpStatus] = /^(\d{9,})\n([\s\S]*)\n(\d{3})\n?$/.exec(stdout) ?? []
  if (httpStatus === undefined) return undefined
  if (httpStatus !== '200') return { code: Number(httpStatus) }
  const document = parseJson(body)
  const health = getProperty(document, 'replica_health')
  return isObject(health) ? summarizeCluster(document, health, Number(nowSeconds)) : undefined
}

/** Each member's last health report and its age, which is null if the timestamp is unreadable. */
export type HealthReports = {
  readonly [id: string]: { readonly ageSeconds: number | null; readonly says: Json }
}

/** Parses health reports from the output of `clusterStatusScript`. Returns undefined unless the HTTP status is 200. */
export function parseHealthReports(stdout: string): HealthReports | undefined {
  const [, nowSeconds, body = ''] = /^(\d{9,})\n([\s\S]*)\n200\n?$/.exec(stdout) ?? []
  const document = parseJson(body)
  const health = getProperty(document, 'replica_health')
  if (!isObject(health)) return undefined
  const timestamps = getProperty(document, 'replica_timestamp')
  return Object.fromEntries(
    Object.keys(health)
      .sort()
      .map(id => {
        const timestamp = getProperty(timestamps, id)
        const atMs = typeof timestamp === 'string' ? Date.parse(timestamp) : Number.NaN
        const ageSeconds = Number.isNaN(atMs) ? null : Math.round(Number(nowSeconds) - atMs / 1000)
        return [id, { ageSeconds, says: health[id] ?? '' }]
      }),
  )
}

function summarizeCluster(
  document: Json | undefined,
  health: { readonly [id: string]: Json },
  nowSeconds: number,
): ClusterStatus {
  const stamps = getProperty(document, 'replica_timestamp')
  const readonly = getProperty(document, 'replica_readonly')
  const tables = getProperty(document, 'rethink_system_tables')
  const ids = Object.keys(health).sort()
  const servers = asArray(getProperty(tables, 'server_status'))
  const names = new Set(servers.map(server => getProperty(server, 'name')))
  const serversPerTable = listServersPerTable(tables)
  const members = Object.fromEntries(
    ids.map(id => {
      const status: MemberStatus = {
        ok: health[id] === 'OK',
        fresh: isFresh(getProperty(stamps, id), nowSeconds),
        readonly: getProperty(readonly, id) === true,
        present: names.has(`dtr_rethinkdb_${id}`),
        copies: serversPerTable.every(servers => servers.has(`dtr_rethinkdb_${id}`)),
      }
      return [id, status]
    }),
  )
  const healthy = Object.values(members).filter(entry => entry.ok && entry.fresh).length
  const statuses = asArray(getProperty(tables, 'table_status')).map(entry => getProperty(entry, 'status'))
  // An empty table list means that the status is unknown, so it does not count as ready.
  const tablesReady =
    statuses.length > 0 && statuses.every(status => getProperty(status, 'all_replicas_ready') === true)
  const writable =
    statuses.length > 0 && statuses.every(status => getProperty(status, 'ready_for_writes') === true)
  // A disconnected server is missing from the list, so the number of servers must be checked too.
  const connected =
    servers.length >= ids.length &&
    servers.every(server =>
      Object.values(objectOrEmpty(getProperty(getProperty(server, 'network'), 'connected_to'))).every(
        value => value === true,
      ),
    )
  // DTR's guide shows `current_issues` at the top level and its API schema among the tables, so read both.
  const issues = [
    ...new Set(
      [
        ...asArray(getProperty(document, 'current_issues')),
        ...asArray(getProperty(tables, 'current_issues')),
      ].map(describeIssue),
    ),
  ]
  const isCopied = Object.values(members).every(entry => entry.copies)
  const whole =
    ids.length > 0 && healthy === ids.length && tablesReady && isCopied && connected && issues.length === 0
  return {
    members,
    ids,
    count: ids.length,
    healthy,
    even: ids.length % 2 === 0,
    tablesReady,
    writable,
    connected,
    issues,
    whole,
  }
}

/** Returns the servers that hold each table, from `table_config` or else from `table_status`. */
function listServersPerTable(tables: Json | undefined): readonly ReadonlySet<Json | undefined>[] {
  const listShardServers = (shard: Json): readonly (Json | undefined)[] =>
    asArray(getProperty(shard, 'replicas')).map(entry => (isObject(entry) ? entry['server'] : entry))
  const readServersFromSystemTable = (name: string): readonly ReadonlySet<Json | undefined>[] =>
    asArray(getProperty(tables, name))
      .map(table => asArray(getProperty(table, 'shards')))
      .filter(shards => shards.length > 0)
      .map(shards => new Set(shards.flatMap(listShardServers)))
  const configured = readServersFromSystemTable('table_config')
  return configured.length > 0 ? configured : readServersFromSystemTable('table_status')
}

function isFresh(stamp: Json | undefined, nowSeconds: number): boolean {
  const atMs = typeof stamp === 'string' ? Date.parse(stamp) : Number.NaN
  return Math.abs(nowSeconds - atMs / 1000) <= FRESH_SECONDS
}

function describeIssue(issue: Json): string {
  const text = getProperty(issue, 'description') ?? getProperty(issue, 'type')
  return typeof text === 'string' ? text.replaceAll(/\s+/g, ' ') : 'an issue without a description'
}

function asArray(value: Json | undefined): readonly Json[] {
  return Array.isArray(value) ? (value as readonly Json[]) : []
}
