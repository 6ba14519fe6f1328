import {
  noMasking,
  parseCaResponse,
  isProgramMissing,
  getProperty,
  type OrRefused,
  parseJson,
  requirePasswordSecretArg,
  formatJsonValue,
  requireStringArg,
  stringOrEmpty,
  CURL_CANNOT_CONNECT,
} from '../../os/text.ts'
import type { Validity } from '../../plan/limits.ts'
import { isObject } from '../../plan/check.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Json, Value } from '../../plan/step.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import { curlLoginConfig } from '../curlLogin.ts'
import { wakeOnContainerEvent } from '../docker/engineApi.ts'
import { parseWebCertificate, wakeOnPing } from '../ucp/facts.ts'
import { WEB_CERTIFICATE } from '../ucp/scripts.ts'
import {
  type ClusterStatus,
  explainUnhealthyCluster,
  isMemberHealthy,
  type MemberStatus,
  parseClusterStatus,
  parseHealthReports,
  type HealthReports,
} from './clusterStatus.ts'
import { type ReplicaContainers, findReplicaPorts, parseHostContainers } from './containers.ts'
import {
  clusterStatusScript,
  readMarkerScript,
  portsScript,
  listReplicasScript,
  settingsScript,
} from './scripts.ts'
import { parseDtrSettings, type DtrSettings } from './settings.ts'
import {
  readClusterStatusViaApi,
  featuresShortcut,
  listReplicasShortcut,
  portsShortcut,
  settingsShortcut,
} from './shortcuts.ts'

const listReplicasCommand = {
  argv: ['sh', '-c', listReplicasScript, 'runbook-dtr-replica'],
  shortcut: listReplicasShortcut,
  wake: wakeOnContainerEvent('dtr-'),
} as const

export const replicaFact: Fact<{ readonly [id: string]: ReplicaContainers }> = {
  name: 'dtr.replica',
  subject: (_, host) => `the DTR replica on ${host}`,
  about:
    'Replicas on a host, by their containers and volumes: null, or {id: {version, running, containers, up, volumes, half, httpsPort}}. half: true if some of its containers were never made or are gone.',
  scope: 'cluster',
  probe: () => listReplicasCommand,
  parse(exit) {
    if (isProgramMissing(exit, 'docker')) return null
    const parsed = exit.code === 0 ? parseHostContainers(exit.stdout) : undefined
    if (!parsed) return undefined
    return Object.keys(parsed.replicas).length === 0 ? null : parsed.replicas
  },
}

/** State of dtr-phase2, the helper container that DTR's installer starts. */
export type HelperContainer = {
  readonly running: boolean
  /** True if the helper container has exited but was not removed. */
  readonly left: boolean
  /** Creation time of the container, in ISO format. */
  readonly since?: string
}

export const helperFact: Fact<HelperContainer> = {
  name: 'dtr.helper',
  about:
    "The state of the DTR installer's container dtr-phase2: {running, left, since}. left: the container remains from an interrupted run. since: its creation time, if it exists.",
  subject: (_, host) => `the DTR installer on ${host}`,
  reason: adviseOnDtrInstallerContainer,
  showsWork: true,
  scope: 'cluster',
  probe: () => listReplicasCommand,
  parse(exit) {
    if (isProgramMissing(exit, 'docker')) return { running: false, left: false }
    const parsed = exit.code === 0 ? parseHostContainers(exit.stdout) : undefined
    if (!parsed) return undefined
    const { since } = parsed
    const state = { running: parsed.helper === 'running', left: parsed.helper === 'ended' }
    return since === undefined ? state : { ...state, since }
  },
}

export function adviseOnDtrInstallerContainer(
  container: HelperContainer | null,
  host: string,
): string | undefined {
  const sinceText =
    container?.since === undefined ? '' : ` since ${container.since.slice(0, 19).replace('T', ' ')} UTC`
  if (container?.running === true)
    return `the container dtr-phase2 has been running there${sinceText}. A few minutes are normal. If \`docker logs dtr-phase2\` shows no new output, it is stuck: run \`docker rm --force dtr-phase2\` on ${host}`
  if (container?.left === true)
    return `the container dtr-phase2 of a finished DTR installer is still there${sinceText}: run \`docker rm dtr-phase2\` on ${host}`
  return undefined
}

/** A DTR replica's health check. HTTP 200: healthy. 503: a component fails. 500: no quorum. Code 0: no response. */
export const pingFact: Fact<{
  readonly code: number
  readonly healthy: boolean
  readonly database?: boolean
  readonly error: string
}> = {
  name: 'dtr.ping',
  subject: (_, host) => `DTR on ${host}`,
  reason(ping) {
    if (ping === null) return 'nothing listens on its port'
    if (ping.code === 200) return undefined
    const problem = ping.code === 0 ? 'it does not answer' : `it answers with HTTP ${ping.code}`
    return ping.error === '' ? problem : `${problem}: ${ping.error}`
  },
  about:
    "GET /_ping of the replica itself, args {port}: null if nothing listens, else {code, healthy, database, error}. database: true if DTR's database works, even if another component fails.",
  scope: 'cluster',
  probe: args => ({
    argv: [
      ...['curl', '-sS', '-k', '--max-time', '5', '-w', '\\n%{http_code}\\n'],
      `https://127.0.0.1:${requireStringArg(args, 'port')}/_ping`,
    ],
    wake: wakeOnPing(requireStringArg(args, 'port')),
  }),
  parse(exit, _, masked = noMasking) {
    if (exit.code === CURL_CANNOT_CONNECT) return null
    if (exit.code === 28 || exit.code === 35 || exit.code === 52 || exit.code === 56) {
      return { code: 0, healthy: false, database: false, error: masked(exit.stderr.trim()).slice(0, 200) }
    }
    const [, bodyText, status] = /^([\s\S]*)\n(\d{3})\n?$/.exec(exit.stdout) ?? []
    if (exit.code !== 0 || bodyText === undefined) return undefined
    const body = parseJson(bodyText)
    const error = stringOrEmpty(getProperty(body, 'Error'))
    return {
      code: Number(status),
      healthy: status === '200' && getProperty(body, 'Healthy') !== false,
      database: status === '200' || isNonDatabaseFailure(status, error),
      error,
    }
  },
}

export const startedFact: Fact<{ readonly started: boolean }> = {
  name: 'dtr.started',
  subject: (_, host) => `DTR on ${host}`,
  reason: answer => (answer?.started ? undefined : 'it does not report its health yet'),
  about:
    'Whether a replica has started far enough to report its health, good or bad, args {port}: null if nothing listens, else {started}.',
  scope: 'cluster',
  probe: args => pingFact.probe(args),
  parse(exit) {
    const ping = pingFact.parse(exit, undefined)
    return ping && { started: [200, 500, 503].includes(ping.code) }
  },
}

/** True if DTR's health check fails for a reason other than its database: storage, authorization or content trust. */
function isNonDatabaseFailure(httpStatus: string | undefined, error: string): boolean {
  const blamesDatabase = /metadata|rethink|database/i.test(error)
  const blamesOtherComponent = /storage|registry|authori[sz]ation|garant|content trust|notary/i.test(error)
  return httpStatus === '503' && blamesOtherComponent && !blamesDatabase
}

const waivesReports = (args: Json | undefined): boolean => getProperty(args, 'waivesReports') === true

export const clusterFact: Fact<OrRefused<ClusterStatus>> = {
  name: 'dtr.cluster',
  subject: (_, host) => `the DTR database on ${host}`,
  reason: explainUnhealthyCluster,
  about:
    'The database as a replica reports it over its own loopback, args {port, username, password}: null if nothing listens, {code} if refused, else {members: {id: {ok, fresh, readonly, present, copies}}, ids, count, healthy, even, tablesReady, writable, connected, issues, whole}.',
  scope: 'cluster',
  probe: args => ({
    argv: ['sh', '-c', clusterStatusScript, 'runbook-dtr-cluster', requireStringArg(args, 'port')],
    stdin: buildCurlLoginFromArgs(args),
    shortcut: readClusterStatusViaApi(requireStringArg(args, 'port')),
  }),
  parse(exit, args) {
    if (hasNoListener(exit)) return null
    return exit.code === 0 ? parseClusterStatus(exit.stdout, waivesReports(args)) : undefined
  },
}

/**
 * True if curl found no server on the port. A dropped connection counts too: Docker's port proxy can accept a connection for a
 * stopped container and then drop it.
 */
function hasNoListener({ code, stderr }: Exit): boolean {
  const wasDropped = code === 35 && /SSL_ERROR_SYSCALL|unexpected eof|reset by peer/i.test(stderr)
  return code === CURL_CANNOT_CONNECT || wasDropped
}

export const memberFact: Fact<MemberStatus> = {
  name: 'dtr.member',
  subject: args => `replica ${formatJsonValue(getProperty(args, 'id'))} in the DTR database`,
  about:
    "The status of one replica in DTR's database, args {port, username, password, id}: null if DTR does not list the id, else {ok, fresh, readonly, present, copies}. copies: the replica has a copy of every table.",
  scope: 'cluster',
  probe: args => clusterFact.probe(args),
  parse(exit, args) {
    const members =
      exit.code === 0 ? parseClusterStatus(exit.stdout, waivesReports(args))?.members : undefined
    return members && (members[requireStringArg(args, 'id')] ?? null)
  },
}

/** Whether a DTR replica is unhealthy, disconnected or missing table copies. Such a replica blocks all joins. */
export const unhealthyMemberFact: Fact<{ readonly unwell: boolean }> = {
  name: 'dtr.unwell',
  about:
    'Whether DTR lists a replica as unhealthy, args {port, username, password, id}: {unwell}. False if DTR does not list the id.',
  scope: 'cluster',
  probe: args => clusterFact.probe(args),
  parse(exit, args) {
    const parsed = memberFact.parse(exit, args)
    return parsed === undefined
      ? undefined
      : { unwell: parsed !== null && !(isMemberHealthy(parsed) && parsed.copies) }
  },
}

export const interruptedRunFact: Fact<{ readonly ours: boolean; readonly left?: string }> = {
  name: 'dtr.mark',
  about:
    "Whether a replica's leftovers on a host come from an interrupted run of runbook, args {id}: {ours, left}. left: the same answer as text, 'ours' or 'none'.",
  scope: 'cluster',
  picks: { left: 'cat' },
  probe: args => ({ argv: ['sh', '-c', readMarkerScript, 'runbook-dtr-mark', requireStringArg(args, 'id')] }),
  parse: exit =>
    exit.code === 0 && /^(ours|none)\s*$/.test(exit.stdout)
      ? { ours: exit.stdout.startsWith('ours'), left: exit.stdout.trim() }
      : undefined,
}

export const incompleteReplicaFact: Fact<{ readonly half: boolean }> = {
  name: 'dtr.half',
  about:
    'Whether a host has only some of the containers of a replica, args {id}: {half}. False if it has none.',
  scope: 'cluster',
  probe: () => listReplicasCommand,
  parse(exit, args) {
    const parsed = replicaFact.parse(exit, undefined)
    return parsed === undefined ? undefined : { half: parsed?.[requireStringArg(args, 'id')]?.half === true }
  },
}

export const versionReachedFact: Fact<{ readonly reached: boolean }> = {
  name: 'dtr.reached',
  subject: (_, host) => `the new version of DTR on ${host}`,
  reason: answer => (answer?.reached === false ? 'an older version still runs' : undefined),
  about: 'Whether a replica runs at least a given DTR version, args {id, atLeast}: null or {reached}.',
  scope: 'cluster',
  probe: () => listReplicasCommand,
  parse(exit, args) {
    const parsed = replicaFact.parse(exit, undefined)
    if (parsed === undefined) return undefined
    const containers = parsed?.[requireStringArg(args, 'id')]
    if (!containers) return null
    const { version } = containers
    return { reached: version !== '' && isVersionAtLeast(version, requireStringArg(args, 'atLeast')) }
  },
}

export const settingsFact: Fact<OrRefused<DtrSettings>> = {
  name: 'dtr.settings',
  subject: (_, host) => `DTR's settings on ${host}`,
  about:
    'Settings of the registry, args {port, username, password}: null if nothing listens, {code} if refused, else {host, storage: {kind, …}, empty, createOnPush, readOnly, replicas: {id: {node, httpPort, httpsPort}}, certificate, authority}. Secrets that the registry prints are not kept.',
  scope: 'cluster',
  isSettled: answer => answer?.host !== undefined,
  probe: args => ({
    argv: ['sh', '-c', settingsScript, 'runbook-dtr-settings', requireStringArg(args, 'port')],
    stdin: buildCurlLoginFromArgs(args),
    shortcut: settingsShortcut(requireStringArg(args, 'port')),
  }),
  parse(exit) {
    if (exit.code === CURL_CANNOT_CONNECT) return null
    return exit.code === 0 ? parseDtrSettings(exit.stdout) : undefined
  },
}

/** Finds the UCP manager that authenticates DTR's users. If this query succeeds, DTR trusts that manager's certificate. */
export const loginManagerFact: Fact<{
  readonly manager: string | null
  readonly direct: boolean
  readonly at?: string
}> = {
  name: 'dtr.asks',
  about:
    "The UCP manager at which DTR checks logins, args {port, username, password, managers: {name: address:port}}: null if nothing listens, else {manager, direct}. If DTR uses an address that is not a manager's, manager is null, direct is false, and `at` is that address.",
  scope: 'cluster',
  probe: args => ({
    argv: [
      ...['curl', '-sS', '-k', '--max-time', '10', '--config', '-', '-w', '\\n%{http_code}\\n'],
      `https://127.0.0.1:${requireStringArg(args, 'port')}/api/v0/meta/features`,
    ],
    stdin: buildCurlLoginFromArgs(args),
    shortcut: featuresShortcut(requireStringArg(args, 'port')),
  }),
  parse(exit, args) {
    if (exit.code === CURL_CANNOT_CONNECT) return null
    const [, body = ''] = /^([\s\S]*)\n200\n?$/.exec(exit.stdout) ?? []
    const host = getProperty(parseJson(body), 'ucpHost')
    const managers = getProperty(args, 'managers')
    if (exit.code !== 0 || typeof host !== 'string' || host === '' || !isObject(managers)) return undefined
    const manager = Object.keys(managers).find(name => managers[name] === host.replace(/:443$/, ''))
    return manager === undefined ? { manager: null, direct: false, at: host } : { manager, direct: true }
  },
}

export const caFact: Fact<{ readonly pem: string }> = {
  name: 'dtr.ca',
  about: "The CA of the registry's web certificate, args {port}: null or {pem}. Not secret.",
  scope: 'cluster',
  picks: { pem: 'cat' },
  probe: args => ({
    argv: [
      ...['curl', '-sS', '-k', '--fail', '--max-time', '10'],
      `https://127.0.0.1:${requireStringArg(args, 'port')}/ca`,
    ],
  }),
  parse: parseCaResponse,
}

export const portsFact: Fact<{
  readonly [id: string]: {
    readonly httpPort: number | null
    readonly httpsPort: number | null
    readonly repository: string
  }
}> = {
  name: 'dtr.ports',
  about:
    'Where replicas on a host listen: null, or {id: {httpPort, httpsPort, repository}}. The ports of a replica that does not run are null.',
  scope: 'cluster',
  probe: () => ({ argv: ['sh', '-c', portsScript, 'runbook-dtr-ports'], shortcut: portsShortcut }),
  parse(exit) {
    if (isProgramMissing(exit, 'docker')) return null
    const lines = exit.stdout.split('\n').filter(line => line !== '')
    if (exit.code !== 0 || lines.pop() !== 'end') return undefined
    const parsed = lines.flatMap(line => {
      const [name = '', image = '', ports = ''] = line.split('|')
      const id = /^dtr-nginx-([0-9a-f]{12})$/.exec(name)?.[1]
      if (id === undefined) return []
      const repository = image.split('/').slice(0, -1).join('/')
      return [[id, { ...findReplicaPorts(ports), repository }] as const]
    })
    return parsed.length === 0 ? null : Object.fromEntries(parsed)
  },
}

/** Expiry date of a replica's web certificate. Needs openssl on the host. */
export const webCertificateFact: Fact<Validity> = {
  name: 'dtr.webcertificate',
  about:
    'The web certificate that a replica serves, args {port}: null if it serves none, else {starts?, expires}, as ISO times.',
  scope: 'cluster',
  volatile: true,
  probe: args => ({
    argv: ['sh', '-c', WEB_CERTIFICATE, 'runbook-dtr-webcertificate', requireStringArg(args, 'port')],
  }),
  parse(exit) {
    const parsed = parseWebCertificate(exit)
    return parsed && parsed.validity
  },
}

export const healthReportsFact: Fact<HealthReports> = {
  name: 'dtr.reports',
  about:
    "The age of each replica's last health report, args as for dtr.cluster: null if nothing listens, else {id: {ageSeconds, says}}.",
  scope: 'cluster',
  volatile: true,
  probe: args => clusterFact.probe(args),
  parse(exit) {
    if (exit.code === CURL_CANNOT_CONNECT) return null
    return exit.code === 0 ? parseHealthReports(exit.stdout) : undefined
  },
}

export const dtrFacts: readonly Fact[] = [
  replicaFact,
  helperFact,
  pingFact,
  startedFact,
  clusterFact,
  memberFact,
  unhealthyMemberFact,
  interruptedRunFact,
  incompleteReplicaFact,
  versionReachedFact,
  settingsFact,
  loginManagerFact,
  caFact,
  webCertificateFact,
  healthReportsFact,
  portsFact,
]

export function buildCurlLoginFromArgs(args: Json | undefined): Value {
  return curlLoginConfig(requireStringArg(args, 'username'), requirePasswordSecretArg(args))
}
