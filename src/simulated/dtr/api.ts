import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { stringOrEmpty } from '../../os/text.ts'
import { mapValues } from '../../plan/collections.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Simulation, MutableJson } from '../../simulator/simulation.ts'
import {
  hasMajority,
  simulateDtrHealthCheck,
  findRunningReplicaIdOnPort,
  getLastHealthReportMs,
  formatSimulatedTime,
  type SimulatedDtr,
  getSimulatedDtr,
  getReplicaHealthError,
  listStoppedReplicaIds,
} from '../state/dtr.ts'
import { getSimulatedUcp, isUcpAdmin } from '../state/ucp.ts'
import { dtrCanReachUcp, dtrTrustsUcpCertificate } from './trust.ts'

interface ApiResponse {
  readonly code: number
  readonly body: string
}

export function connectionRefusedExit(port: number): Exit {
  const error = `curl: (7) Failed to connect to 127.0.0.1 port ${port} after 0 ms: Couldn't connect to server\n`
  return exit(7, '', error)
}

export function httpErrorExit({ code, body }: ApiResponse): Exit {
  const curlHttpErrorCode = 22
  return exit(curlHttpErrorCode, '', `${body}\n${code}\n`)
}

/** True if the curl config has the administrator's credentials and DTR can verify them with UCP. */
export function isAdminLogin(simulation: Simulation, curlConfig: string): boolean {
  const ucp = getSimulatedUcp(simulation)
  const login = /^user = (".*")$/m.exec(curlConfig)?.[1]
  if (!ucp || login === undefined || !dtrTrustsUcpCertificate(simulation)) return false
  const [username, ...passwordParts] = (JSON.parse(login) as string).split(':')
  return isUcpAdmin(ucp, username, passwordParts.join(':'))
}

/** Simulates a request to the API of the DTR replica on this host. Returns undefined if nothing listens on the port. */
export function simulateApiRequest(
  simulation: Simulation,
  host: string,
  port: number,
  curlConfig: string,
  path: string,
  method = 'GET',
): ApiResponse | undefined {
  const dtr = getSimulatedDtr(simulation)
  const ping = simulateDtrHealthCheck(simulation, host, port)
  if (!dtr || !ping) return undefined
  if (ping.code === 500 || !dtrCanReachUcp(simulation, host))
    return {
      code: 500,
      body: '{"errors":[{"code":"INTERNAL_ERROR","message":"An internal server error occurred."}]}',
    }
  if (!isAdminLogin(simulation, curlConfig))
    return { code: 401, body: '{"errors":[{"code":"NOT_AUTHENTICATED","message":"Invalid credentials"}]}' }
  if (method === 'GET' && path === '/api/v0/meta/cluster_status')
    return { code: 200, body: renderClusterStatus(simulation, dtr) }
  if (method === 'GET' && path === '/api/v0/meta/settings')
    return {
      code: 200,
      body: renderSettings(simulation, dtr, findRunningReplicaIdOnPort(simulation, host, port) ?? ''),
    }
  if (method === 'GET' && path === '/api/v0/meta/features')
    return {
      code: 200,
      body: JSON.stringify({ db_version: 290, ucpHost: new URL(dtr.asks?.url ?? 'https://0.0.0.0').host }),
    }
  if (method === 'GET' && path.startsWith('/api/v0/jobs?action=metadatastoremigration')) {
    const jobs =
      dtr.linkedMs === undefined ? [] : [{ status: dtr.linkedMs <= simulation.clockMs ? 'done' : 'running' }]
    return { code: 200, body: JSON.stringify({ jobs }) }
  }
  if (method === 'GET' && path === '/api/v0/admin/settings/registry')
    return { code: 200, body: JSON.stringify({ storage: renderStorageSettings(dtr) }) }
  if (method === 'GET' && path.startsWith('/api/v0/repositories?'))
    return { code: 200, body: JSON.stringify({ repositories: dtr.repositories.map(renderRepository) }) }
  if (method === 'PUT' && path === '/api/v0/admin/settings/registry/simple')
    return simulateSetStorageRequest(dtr, parseCurlData(curlConfig))
  if (method === 'PUT' && path === '/api/v0/admin/settings/registry')
    return simulateSetStorageRequest(dtr, parseCurlData(curlConfig), true)
  if (method === 'POST' && path === '/api/v0/meta/settings') {
    dtr.readOnly =
      (JSON.parse(parseCurlData(curlConfig)) as { readOnlyRegistry?: boolean }).readOnlyRegistry === true
    return { code: 202, body: '{}' }
  }
  return { code: 404, body: '{"errors":[{"code":"NOT_FOUND"}]}' }
}

function renderRepository(fullName: string): object {
  const [namespace, name] = fullName.split('/')
  const settings = { visibility: 'private', scanOnPush: false, immutableTags: false, tagLimit: 0 }
  return { namespace, name, namespaceType: 'user', shortDescription: '', ...settings }
}

function parseCurlData(config: string): string {
  const data = /^data = (".*")$/m.exec(config)?.[1]
  return data === undefined ? '' : (JSON.parse(data) as string)
}

/** Builds the simulated cluster status in the format of DTR 2.7, as recorded in the test fixtures. */
function renderClusterStatus(simulation: Simulation, dtr: SimulatedDtr): string {
  const ids = Object.keys(dtr.members)
  const down = listStoppedReplicaIds(simulation, dtr)
  const up = ids.filter(id => !down.includes(id))
  const health = (id: string): string => {
    const reportedMs = getLastHealthReportMs(simulation, dtr, id)
    if (reportedMs === undefined) return `Replica reported health too long ago: ${formatSimulatedTime(0)}`
    if (simulation.clockMs - reportedMs > 240_000)
      return `Replica reported health too long ago: ${formatSimulatedTime(reportedMs)}`
    // DTR caches health reports, so a dead replica stays "OK" until its report expires.
    return up.includes(id) ? (getReplicaHealthError(simulation, dtr, id) ?? 'OK') : 'OK'
  }
  const servers = up.map(id => ({
    id: `00000000-0000-0000-0000-${id}`,
    name: `dtr_rethinkdb_${id}`,
    network: {
      canonical_addresses: [{ host: `dtr-rethinkdb-${id}.dtr-ol`, port: 29015 }],
      cluster_port: 29015,
      connected_to: Object.fromEntries(
        up.filter(other => other !== id).map(other => [`dtr_rethinkdb_${other}`, true]),
      ),
      hostname: id,
      http_admin_port: '<no http admin>',
      reql_port: 28015,
    },
  }))
  const ready = down.length === 0
  const idsWithTables = ids.filter(id => dtr.members[id]?.bare !== true)
  const tables = ['properties', 'repositories', 'tags', 'manifests', 'blobs'].map(name => ({
    db: 'dtr2',
    name,
    status: {
      all_replicas_ready: ready,
      ready_for_outdated_reads: true,
      ready_for_reads: true,
      ready_for_writes: hasMajority(simulation, dtr),
    },
    shards: [
      {
        primary_replicas: [`dtr_rethinkdb_${up[0] ?? ''}`],
        replicas: idsWithTables.map(id => ({
          server: `dtr_rethinkdb_${id}`,
          state: up.includes(id) ? 'ready' : 'disconnected',
        })),
      },
    ],
  }))
  const description = `... some replicas are not ready. The following servers are not reachable: ${down.map(id => `dtr_rethinkdb_${id}`).join(', ')}`
  const issues = ready ? [] : [{ critical: false, description, type: 'table_availability' }]
  return JSON.stringify({
    rethink_system_tables: {
      cluster_config: [{ heartbeat_timeout_secs: 10, id: 'heartbeat' }],
      current_issues: issues,
      db_config: ['notaryserver', 'dtr2', 'jobrunner', 'notarysigner'].map(name => ({ id: name, name })),
      server_status: servers,
      table_config: tables.map(({ name }) => ({
        name,
        shards: [{ nonvoting_replicas: [], replicas: idsWithTables.map(id => `dtr_rethinkdb_${id}`) }],
      })),
      table_status: tables,
    },
    replica_health: Object.fromEntries(ids.map(id => [id, health(id)])),
    // Each DTR replica dates its health report by its own host's clock, which may be skewed.
    replica_timestamp: mapValues(dtr.members, ({ host }, id) =>
      formatSimulatedTime(
        (getLastHealthReportMs(simulation, dtr, id) ?? 0) +
          (simulation.hosts[host] ? getOsState(simulation, host).skewMs : 0),
      ),
    ),
    replica_readonly: Object.fromEntries(ids.map(id => [id, false])),
    gc_lock_holder: '',
  })
}

function renderSettings(simulation: Simulation, dtr: SimulatedDtr, id: string): string {
  const url = /^nfs:\/\/([^/]+)(\/.*)$/.exec(stringOrEmpty(dtr.storage['url']))
  return JSON.stringify({
    dtrHost: dtr.externalHost,
    sso: true,
    createRepositoryOnPush: false,
    replicaID: id,
    replicaSettings: mapValues(dtr.members, member => ({
      HTTPPort: member.httpPort,
      HTTPSPort: member.httpsPort,
      node: simulation.hosts[member.host] ? getOsState(simulation, member.host).hostname : member.host,
    })),
    // DTR serves a self-generated certificate unless a custom one was set.
    webTLSCert: dtr.webCertificate ?? dtr.ca,
    webTLSCA: dtr.webAuthority ?? dtr.ca,
    storageVolume: dtr.storage.kind === 'path' ? dtr.storage['path'] : '',
    nfsHost: url?.[1] ?? '',
    nfsPath: url?.[2] ?? '',
    readOnlyRegistry: dtr.readOnly === true,
  })
}

function renderStorageSettings(dtr: SimulatedDtr): object {
  const { kind, ...driverSettings } = dtr.storage
  const common = { delete: { enabled: true }, maintenance: { readonly: { enabled: false } } }
  return ['local', 'path', 'nfs'].includes(kind)
    ? { ...common, filesystem: { rootdirectory: '/storage' } }
    : { ...common, [kind]: driverSettings }
}

function simulateSetStorageRequest(dtr: SimulatedDtr, body: string, keepMetadata = false): ApiResponse {
  // In a simulation the Google Cloud key file is not valid JSON, so replace it before parsing the request.
  const withoutFakeKeyFile = body.replace(/("credentials":)[^{][^}]*/, '$1{}')
  const request = JSON.parse(withoutFakeKeyFile) as {
    storage?: { [name: string]: { [key: string]: MutableJson } }
  }
  const kind = ['s3', 'azure', 'gcs', 'swift'].find(name => request.storage?.[name] !== undefined)
  if (kind === undefined && !request.storage?.['filesystem'])
    return { code: 400, body: '{"errors":[{"code":"INVALID_SETTINGS"}]}' }
  // Since DTR 2.6, changing the storage without keep_metadata erases all tags.
  if (!keepMetadata) dtr.tags = {}
  if (kind !== undefined) dtr.storage = { ...request.storage?.[kind], kind }
  else if (!['path', 'nfs'].includes(dtr.storage.kind)) dtr.storage = { kind: 'local' }
  return { code: 202, body: '' }
}
