import { parse as parseToml } from 'smol-toml'
import {
  parseCaResponse,
  parseKeyValueLines,
  isProgramMissing,
  getProperty,
  requirePasswordSecretArg,
  requireStringArg,
  CURL_CANNOT_CONNECT,
} from '../../os/text.ts'
import { parseValidity } from '../../os/certificate.ts'
import type { Validity } from '../../plan/limits.ts'
import type { Exit } from '../../plan/exit.ts'
import { factKey, factQuery, type Fact } from '../../plan/fact.ts'
import { parseCidr, formatCidr } from '../../plan/ip.ts'
import type { HostName, Json, Value } from '../../plan/step.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { UcpSpec } from '../../playbook/topology.ts'
import { listPublishedPorts } from '../docker/containerListing.ts'
import { wakeOnContainerEvent } from '../docker/engineApi.ts'
import { isNotSwarmManager, isObjectMissing } from '../dockerMessages.ts'
import { REFUSED_PASSWORD_ADVICE } from '../errorHints.ts'
import { buildGetConfigCommand } from './commands.ts'
import { parseLicenseExpiryMs } from './license.ts'
import { customCertificateFact } from './customCertificate.ts'
import {
  AWAIT_PING_SCRIPT,
  LIST_CERTIFICATES_SCRIPT,
  COUNT_RUNNING_SCRIPT,
  CONTROLLER_PORTS_SCRIPT,
  READ_LICENSE_SCRIPT,
  COUNT_LEFTOVERS_SCRIPT,
  WEB_CERTIFICATE,
} from './scripts.ts'
import {
  imitateUcpConfigScript,
  controllerPortsShortcut,
  countLeftoversShortcut,
  countRunningShortcut,
  licenseShortcut,
  proxyImageShortcut,
} from './shortcuts.ts'

/** Detects UCP by the `ucp-proxy` container, which runs on every UCP node. Does not check health. */
export const ucpNodeFact: Fact<{ readonly version: string; readonly image: string }> = {
  name: 'ucp.node',
  subject: (_, host) => `UCP on ${host}`,
  about: 'UCP on a node, according to the image of its ucp-proxy: null or {version, image}.',
  scope: 'cluster',
  probe: () => ({
    argv: ['docker', 'container', 'inspect', '--format', '{{.Config.Image}}', 'ucp-proxy'],
    shortcut: proxyImageShortcut,
    wake: wakeOnContainerEvent('ucp-proxy'),
  }),
  parse(exit) {
    if (isObjectMissing('noContainer', exit)) return null
    const image = exit.stdout.trim()
    const version = /:(\d+\.\d+\.\d+[^@\s]*)(@|$)/.exec(image)?.[1]
    return exit.code === 0 && version !== undefined ? { version, image } : undefined
  },
}

export const ucpMinVersionFact: Fact<{ readonly reached: boolean }> = {
  name: 'ucp.reached',
  subject: (_, host) => `the new version of UCP on ${host}`,
  reason: answer => (answer?.reached === false ? 'an older version still runs' : undefined),
  about: 'Whether UCP on a node has version {least} or later: null without UCP, else {reached}.',
  scope: 'cluster',
  probe: () => ucpNodeFact.probe(undefined),
  parse(exit, args) {
    const installed = ucpNodeFact.parse(exit, undefined)
    return installed && { reached: isVersionAtLeast(installed.version, requireStringArg(args, 'least')) }
  },
}

/** Health of UCP on one manager: HTTP 200 is healthy; 500 or 503 means that a component is failing. */
export const ucpPingFact: Fact<{ readonly status: number; readonly healthy: boolean }> = {
  name: 'ucp.ping',
  subject: (_, host) => `UCP on ${host}`,
  reason: ping => {
    if (ping === null) return 'nothing listens on its port'
    return ping.healthy ? undefined : `it answers with HTTP ${ping.status} instead of 200`
  },
  about: 'GET /_ping of the manager itself, args {port}: null if nothing listens, else {status, healthy}.',
  scope: 'cluster',
  probe: args => ({
    argv: [
      ...['curl', '--silent', '--show-error', '--insecure', '--max-time', '10'],
      ...['--user-agent', 'runbook-ucp', '--output', '/dev/null', '--write-out', '%{http_code}'],
      `https://127.0.0.1:${requireStringArg(args, 'port')}/_ping`,
    ],
    wake: wakeOnPing(requireStringArg(args, 'port')),
  }),
  parse(exit) {
    if (exit.code === CURL_CANNOT_CONNECT) return null
    const status = Number(/^(\d{3})\s*$/.exec(exit.stdout)?.[1])
    return exit.code === 0 && status >= 100 ? { status, healthy: status === 200 } : undefined
  },
}

export function wakeOnPing(port: string): readonly string[] {
  return ['sh', '-c', AWAIT_PING_SCRIPT, 'runbook-await-ping', port]
}

type Config = {
  readonly login: 'ok' | 'refused'
  /** The value of the requested key, or all values of the section if the query names no key. */
  readonly settings?: { readonly [key: string]: Json }
  readonly podCidr?: string
}

/** Reads one section of UCP's configuration. Use sparingly: each query logs in, and UCP limits the sessions per user. */
export const ucpConfigFact: Fact<Config> = {
  name: 'ucp.config',
  subject: (_, host) => `UCP's settings on ${host}`,
  about:
    "One section of UCP's configuration, args {port, username, password, section, key}: null, {login: 'refused'} or {login: 'ok', settings, podCidr}. If a key is given, settings contains only that key. Its value is null if it is unset or an empty list. podCidr: the pods' address range, returned for every section.",
  scope: 'cluster',
  isSettled: answer => answer?.login === 'ok',
  costly: true,
  findDeadEnd: (check, facts) =>
    getProperty(facts.get(factKey(check)), 'login') === 'refused' ? REFUSED_PASSWORD_ADVICE : undefined,
  probe: args => ({
    ...buildGetConfigCommand(Number(requireStringArg(args, 'port')), requireStringArg(args, 'section'), {
      username: requireStringArg(args, 'username'),
      password: requirePasswordSecretArg(args),
    }),
    shortcut: imitateUcpConfigScript(requireStringArg(args, 'port'), requireStringArg(args, 'section')),
  }),
  parse(exit, args) {
    if (exit.code === CURL_CANNOT_CONNECT) return null
    if (exit.code === 22 && exit.stderr.includes('UCP refused the login')) return { login: 'refused' }
    if (exit.code !== 0 || !/^# end$/m.test(exit.stdout)) return undefined
    const section: Record<string, Json> = {}
    for (const [, key = '', value = ''] of exit.stdout.matchAll(/^\s*([A-Za-z0-9_-]+)\s*=\s*(.*?)\s*$/gm))
      section[key] = parseTomlValue(value)
    const asked = getProperty(args, 'key')
    const settings =
      typeof asked === 'string' ? { [asked]: normalizeSetting(getProperty(section, asked)) } : section
    // UCP stores the pod address range as it was typed, possibly with host bits set, so normalize it before comparing.
    const pods = parseCidr(/^# pod_cidr="([^"]*)"$/m.exec(exit.stdout)?.[1] ?? '')
    return { login: 'ok', settings, ...(pods && { podCidr: formatCidr(pods) }) }
  },
}

/** Returns null for an unset key and for an empty list, because UCP leaves empty lists out of its configuration. */
export function normalizeSetting(value: Json = null): Json {
  return Array.isArray(value) && value.length === 0 ? null : value
}

/**
 * Parses a single-line TOML value. For a multi-line value, this gets just the first line, which is invalid
 * TOML and is returned as a string.
 */
function parseTomlValue(literal: string): Json {
  try {
    return JSON.parse(JSON.stringify(parseToml(`value = ${literal}`)['value'])) as Json
  } catch {
    return literal
  }
}

export const ucpCaFact: Fact<{ readonly pem: string }> = {
  name: 'ucp.ca',
  about: "The CA of UCP's web certificate, args {port}: null or {pem}. Not secret.",
  scope: 'cluster',
  picks: { pem: 'cat' },
  probe: args => ({
    argv: [
      ...['curl', '--silent', '--show-error', '--insecure', '--fail', '--max-time', '10'],
      ...['--user-agent', 'runbook-ucp', `https://127.0.0.1:${requireStringArg(args, 'port')}/ca`],
    ],
  }),
  parse: parseCaResponse,
}

/** Reads the digests of the TLS certificate files in UCP's volume ucp-controller-server-certs. */
export const certificateFilesFact: Fact<{
  readonly ca: string | null
  readonly cert: string | null
  readonly key: boolean
}> = {
  name: 'ucp.certificates',
  about:
    "UCP's own server certificate on a host: null, or {ca, cert} as sha256 or null and {key} as boolean.",
  scope: 'cluster',
  probe: () => ({ argv: ['sh', '-c', LIST_CERTIFICATES_SCRIPT, 'runbook-ucp-certificates'] }),
  parse(exit) {
    if (isObjectMissing('noVolume', exit)) return null
    const fields = parseKeyValueLines(exit.stdout)
    if (exit.code !== 0 || fields.get('end') !== '1') return undefined
    return {
      ca: fields.get('ca.pem') ?? null,
      cert: fields.get('cert.pem') ?? null,
      key: fields.get('key.pem') === 'yes',
    }
  },
}

/** Reads the web certificate that a manager serves. Requires openssl on the host. */
export const webCertificateFact: Fact<Validity & { readonly missing: readonly string[] }> = {
  name: 'ucp.webcertificate',
  about:
    'The web certificate that a manager serves, args {port, wanted: names}: null if it serves none, else {starts?, expires, missing}.',
  scope: 'cluster',
  isSettled: answer => answer !== null,
  probe: args => ({
    argv: ['sh', '-c', WEB_CERTIFICATE, 'runbook-ucp-webcertificate', requireStringArg(args, 'port')],
  }),
  parse(exit, args) {
    const certificate = parseWebCertificate(exit)
    if (!certificate) return certificate
    const wanted = (getProperty(args, 'wanted') ?? []) as readonly string[]
    return { ...certificate.validity, missing: wanted.filter(name => !certificate.names.includes(name)) }
  },
}

/** Parses a served certificate's validity and names. Returns null if none is served, undefined on failure. */
export function parseWebCertificate(
  exit: Exit,
): { readonly validity: Validity; readonly names: readonly string[] } | null | undefined {
  const servesNoCertificate = exit.code === 4
  if (servesNoCertificate) return null
  const fields = parseKeyValueLines(exit.stdout)
  const validity = parseValidity(fields.get('notBefore'), fields.get('notAfter'))
  if (exit.code !== 0 || fields.get('end') !== '1' || !validity) return undefined
  const names = (fields.get('names') ?? '')
    .split(',')
    .map(name => name.trim().replace(/^(DNS|IP Address):/, ''))
  return { validity, names }
}

/** Reads the host port on which the UCP controller is published. The port is null while the controller is stopped. */
export const controllerPortFact: Fact<{ readonly port: number | null }> = {
  name: 'ucp.front',
  about: "Where UCP's controller listens on a manager: null without one, else {port}.",
  scope: 'cluster',
  probe: () => ({
    argv: ['sh', '-c', CONTROLLER_PORTS_SCRIPT, 'runbook-ucp-front'],
    shortcut: controllerPortsShortcut,
  }),
  parse(exit) {
    if (isProgramMissing(exit, 'docker')) return null
    const lines = exit.stdout.split('\n').filter(text => text !== '')
    if (exit.code !== 0 || lines.pop() !== 'end') return undefined
    const line = lines.find(text => text.startsWith('ucp-controller|'))
    if (line === undefined) return null
    return { port: listPublishedPorts(line)[0]?.host ?? null }
  },
}

export const certificateNamesFact: Fact<{ readonly names: readonly string[] }> = {
  name: 'ucp.webnames',
  about:
    'The names in the web certificate that a manager serves, args {port}: null if it serves none, else {names}.',
  scope: 'cluster',
  probe: args => webCertificateFact.probe(args),
  parse(exit) {
    const certificate = parseWebCertificate(exit)
    return certificate ? { names: [...certificate.names].filter(name => name !== '').sort() } : certificate
  },
}

/** Reads when the installed UCP licence expires. The licence's signature is not verified. */
export const ucpLicenseFact: Fact<{ readonly expires: string }> = {
  name: 'ucp.license',
  about: 'The licence stored in the swarm, read on a manager: null without one, else {expires}, an ISO time.',
  scope: 'cluster',
  probe: () => ({
    argv: ['sh', '-c', READ_LICENSE_SCRIPT, 'runbook-ucp-license'],
    shortcut: licenseShortcut,
  }),
  parse(exit) {
    if (isNotSwarmManager(exit)) return null
    const fields = parseKeyValueLines(exit.stdout)
    if (exit.code !== 0 || fields.get('end') !== '1') return undefined
    if (fields.get('none') === '1') return null
    const endMs = parseLicenseExpiryMs(fields.get('signed') ?? '')
    return endMs === undefined ? undefined : { expires: new Date(endMs).toISOString() }
  },
}

/** Detects a UCP installation in progress. UCP's agents keep deploying after the installer container has exited. */
export const ucpDeployingFact: Fact<{ readonly atWork: boolean }> = {
  name: 'ucp.deploying',
  subject: (_, host) => `an installation of UCP on ${host}`,
  reason: (state, host) =>
    state?.atWork
      ? `UCP containers are running there, so an installation may be in progress. A minute or two is normal. If \`docker ps\` on ${host} shows no change, it is stuck: check the containers with \`docker logs\`. If the logs show "port is already allocated" after a power cut, restart Docker there; first check that any other managers keep the swarm's quorum. If UCP has ever worked on this host, remove nothing: it may have the only copy of the accounts, and \`runbook status\` shows the repair. To restart a first installation, run \`runbook reset\`, which also dissolves the swarm`
      : undefined,
  about: "Whether any UCP containers are running on a host, including the installer's: {atWork}.",
  scope: 'cluster',
  probe: () => ({
    argv: ['sh', '-c', COUNT_RUNNING_SCRIPT, 'runbook-ucp-deploying'],
    shortcut: countRunningShortcut,
    wake: wakeOnContainerEvent('ucp'),
  }),
  parse(exit) {
    if (isProgramMissing(exit, 'docker')) return { atWork: false }
    const state = parseKeyValueLines(exit.stdout)
    const running = Number(state.get('running'))
    if (exit.code !== 0 || state.get('end') !== '1' || Number.isNaN(running)) return undefined
    return { atWork: running > 0 }
  },
}

export const ucpLeftoversFact: Fact<{ readonly containers: number; readonly volumes: number }> = {
  name: 'ucp.remains',
  about:
    "The numbers of UCP's containers and volumes on a host, including leftovers and Kubernetes containers: {containers, volumes}.",
  scope: 'cluster',
  probe: () => ({
    argv: ['sh', '-c', COUNT_LEFTOVERS_SCRIPT, 'runbook-ucp-remains'],
    shortcut: countLeftoversShortcut,
    wake: wakeOnContainerEvent(''),
  }),
  parse(exit) {
    if (isProgramMissing(exit, 'docker')) return { containers: 0, volumes: 0 }
    const fields = parseKeyValueLines(exit.stdout)
    const [containers, volumes] = [Number(fields.get('containers')), Number(fields.get('volumes'))]
    if (exit.code !== 0 || fields.get('end') !== '1' || Number.isNaN(containers + volumes)) return undefined
    return { containers, volumes }
  },
}

export const ucpFacts: readonly Fact[] = [
  ucpNodeFact,
  ucpMinVersionFact,
  ucpPingFact,
  ucpConfigFact,
  ucpCaFact,
  certificateFilesFact,
  customCertificateFact,
  webCertificateFact,
  ucpLicenseFact,
  controllerPortFact,
  certificateNamesFact,
  ucpLeftoversFact,
  ucpDeployingFact,
]

export function ucpNodeQuery(host: HostName) {
  return factQuery(ucpNodeFact, host)
}

export function licenseQuery(host: HostName) {
  return factQuery(ucpLicenseFact, host)
}

export function ucpPingQuery({ controllerPort }: UcpSpec, host: HostName) {
  return factQuery(ucpPingFact, host, { port: controllerPort })
}

/** The UCP settings that runbook's own checks read. Their sections hold no secrets, so one query can fetch a whole section. */
const SHARED_KEYS = [
  'scheduling_configuration.enable_admin_ucp_scheduling',
  'trust_configuration.require_content_trust',
]

/** Queries UCP's configuration. Name the key if the section may hold secrets, because the answer is saved with plans and runs. */
export function ucpConfigQuery(ucp: UcpSpec, host: HostName, section: string, key?: string) {
  const { adminPassword, adminUsername, controllerPort } = ucp
  const password = { ...adminPassword }
  const args = { port: controllerPort, username: adminUsername, password, section }
  const isShared = key === undefined || SHARED_KEYS.includes(`${section}.${key}`)
  return factQuery(ucpConfigFact, host, isShared ? args : { ...args, key })
}

/** Returns a placeholder for UCP's CA certificate, which is read from `manager` when the step runs. */
export function buildUcpCaRef(ucp: UcpSpec, manager: HostName): Value {
  return { fact: factQuery(ucpCaFact, manager, { port: ucp.controllerPort }), pick: 'pem' }
}

/** Queries a manager's web certificate and the names from `ucp.sans` that the certificate lacks. */
export function ucpWebCertificateQuery({ controllerPort, sans }: UcpSpec, host: HostName) {
  return factQuery(webCertificateFact, host, { port: controllerPort, wanted: [...sans] })
}
