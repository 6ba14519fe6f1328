import { getProperty, objectOrEmpty, type OrRefused, parseJson, stringOrEmpty } from '../../os/text.ts'
import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'

/** Age at which a DTR replica's health report counts as stale. Replicas report a few times a minute. */
export const MAX_REPORT_AGE_SECONDS = 180

export type MemberStatus = {
  /** True if the replica's last health report is "OK". */
  readonly ok: boolean
  /** True if the replica's last health report is recent, judged by the clock of the queried host. */
  readonly fresh: boolean
  readonly readonly: boolean
  /** True if the replica's RethinkDB server is connected to the cluster. */
  readonly present: boolean
  /** True if the DTR replica has a copy of every database table. An interrupted join can leave it without them. */
  readonly copies?: boolean
}

export function isMemberHealthy(member: MemberStatus | undefined): boolean {
  return member?.ok === true && member.fresh && member.present
}

/** DTR's cluster status as one replica reports it. `whole` is true if all replicas and database tables are healthy. */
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
  /**
   * True if no health report has a readable timestamp.
   * A replica's report then counts as recent if the replica's database server is connected.
   */
  readonly undated?: true
}

/** Explains to the user what is wrong with DTR's database. Returns undefined if its status shows no general problem. */
export function explainUnhealthyCluster(status: OrRefused<ClusterStatus> | null): string | undefined {
  if (status === null) return "nothing listens on DTR's port"
  const { code, healthy, count, writable, connected, tablesReady } = status
  if (code !== undefined) return `DTR answers with HTTP ${code}`
  if (!writable) return 'some tables do not accept writes'
  if (healthy < count) return `${healthy} of ${count} replicas are healthy`
  if (!connected) return 'some replicas are not connected'
  return tablesReady ? undefined : 'some tables are not ready'
}

const TIME_BODY_AND_STATUS = /^(\d{9,})\n([\s\S]*)\n(\d{3})\n?$/

/**
 * Parses DTR's cluster status. Returns `{code}` for an HTTP error and undefined for malformed output.
 * @param waivesReports true to accept health reports of any age, and with any text on which all replicas agree
 */
export function parseClusterStatus(
  stdout: string,
  waivesReports = false,
): OrRefused<ClusterStatus> | undefined {
  const [, nowSeconds, body = '', httpStatus] = TIME_BODY_AND_STATUS.exec(stdout) ?? []
  if (httpStatus === undefined) return undefined
  if (httpStatus !== '200') return { code: Number(httpStatus) }
  const document = parseJson(body)
  const health = getProperty(document, 'replica_health')
  return isObject(health) ? summarizeCluster(document, health, Number(nowSeconds), waivesReports) : undefined
}

/** Each DTR replica's last health report and its age in seconds, which is null if the timestamp is unreadable. */
export type HealthReports = {
  readonly [id: string]: { readonly ageSeconds: number | null; readonly says: Json }
}

export function parseHealthReports(stdout: string): HealthReports | undefined {
  const [, nowSeconds, body = '', httpStatus] = TIME_BODY_AND_STATUS.exec(stdout) ?? []
  const document = parseJson(body)
  const health = getProperty(document, 'replica_health')
  if (httpStatus !== '200' || !isObject(health)) return undefined
  const replicaIds = Object.keys(health).sort()
  const reports = replicaIds.map(id => {
    const age = getReportAgeSeconds(document, id, Number(nowSeconds))
    return [id, { ageSeconds: Number.isNaN(age) ? null : Math.round(age), says: health[id] ?? '' }] as const
  })
  return Object.fromEntries(reports)
}

function summarizeCluster(
  document: Json | undefined,
  health: { readonly [id: string]: Json },
  nowSeconds: number,
  waivesReports: boolean,
): ClusterStatus {
  const readonly = getProperty(document, 'replica_readonly')
  const tables = getProperty(document, 'rethink_system_tables')
  const ids = Object.keys(health).sort()
  const servers = asArray(getProperty(tables, 'server_status'))
  const serverNames = new Set(servers.map(server => getProperty(server, 'name')))
  const serversPerTable = listServersPerTable(tables)
  const isUndated =
    ids.length > 0 && ids.every(id => Number.isNaN(getReportAgeSeconds(document, id, nowSeconds)))
  const areReportsAlike = new Set(ids.map(id => JSON.stringify(health[id]))).size === 1
  const members = Object.fromEntries(
    ids.map(id => {
      const present = serverNames.has(`dtr_rethinkdb_${id}`)
      const isRecent = Math.abs(getReportAgeSeconds(document, id, nowSeconds)) <= MAX_REPORT_AGE_SECONDS
      const status: MemberStatus = {
        ok: health[id] === 'OK' || (waivesReports && areReportsAlike),
        fresh: isUndated || waivesReports ? present : isRecent,
        readonly: getProperty(readonly, id) === true,
        present,
        copies: serversPerTable.every(servers => servers.has(`dtr_rethinkdb_${id}`)),
      }
      return [id, status]
    }),
  )
  const healthy = Object.values(members).filter(entry => entry.ok && entry.fresh).length
  const statuses = asArray(getProperty(tables, 'table_status')).map(entry => getProperty(entry, 'status'))
  const holdsForAllTables = (flag: string): boolean =>
    statuses.length > 0 && statuses.every(status => getProperty(status, flag) === true)
  const tablesReady = holdsForAllTables('all_replicas_ready')
  const writable = holdsForAllTables('ready_for_writes')
  // RethinkDB does not list disconnected servers, so fewer servers than DTR replicas means that one is disconnected.
  const connected =
    servers.length >= ids.length &&
    servers.every(server =>
      Object.values(objectOrEmpty(getProperty(getProperty(server, 'network'), 'connected_to'))).every(
        value => value === true,
      ),
    )
  // DTR's manual and its API schema disagree on where `current_issues` is in the response, so read both places.
  const reportedIssues = [document, tables].flatMap(parent => asArray(getProperty(parent, 'current_issues')))
  const issues = [...new Set(reportedIssues.map(describeIssue))]
  const allHaveTableCopies = Object.values(members).every(entry => entry.copies)
  const whole =
    ids.length > 0 &&
    healthy === ids.length &&
    tablesReady &&
    allHaveTableCopies &&
    connected &&
    reportedIssues.every(isOnlyNotice)
  const count = ids.length
  const even = count % 2 === 0
  const summary = { members, ids, count, healthy, even, tablesReady, writable, connected, issues, whole }
  return isUndated ? { ...summary, undated: true } : summary
}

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

function getReportAgeSeconds(clusterStatus: Json | undefined, replicaId: string, nowSeconds: number): number {
  const timestamp = getProperty(getProperty(clusterStatus, 'replica_timestamp'), replicaId)
  return nowSeconds - Date.parse(stringOrEmpty(timestamp)) / 1000
}

/**
 * True if a RethinkDB issue is harmless, such as a warning about recent swapping. All copies of all tables are then available.
 * The issue's `critical` flag is not enough to tell, because it is also false for an unreachable replica.
 * Source: https://rethinkdb.com/docs/system-issues/
 */
function isOnlyNotice(issue: Json): boolean {
  const noticeTypes = ['memory_error', 'outdated_index', 'log_write_error']
  return noticeTypes.includes(stringOrEmpty(getProperty(issue, 'type'))) && !getProperty(issue, 'critical')
}

function describeIssue(issue: Json): string {
  const text = getProperty(issue, 'description') ?? getProperty(issue, 'type')
  return typeof text === 'string' ? text.replaceAll(/\s+/g, ' ') : 'an issue without a description'
}

function asArray(value: Json | undefined): readonly Json[] {
  return Array.isArray(value) ? (value as readonly Json[]) : []
}
