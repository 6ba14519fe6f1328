import { embedScript } from '../../embed/script.ts'
import type { StatusRow } from '../../compile/product.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import { noMasking, parseKeyValueLines, getProperty, requireStringArg } from '../../os/text.ts'
import { lookUpAnswer, factQuery, type Fact, type Facts, type TypedQuery } from '../../plan/fact.ts'
import type { HostName, Value } from '../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { isWildcardBind } from '../balancer/bindAddress.ts'
import { balancerQuery } from '../balancer/facts.ts'
import { formatEndpoint, findManagedBalancer, type ManagedSpec } from '../balancer/pools.ts'
import {
  registryMemberQuery,
  getUrlScheme,
  buildTestLoginQueryArgs,
  buildCurlLoginFromArgs,
  listArgsAndTokenServer,
} from './facts.ts'
import { digestOf, testImage } from './image.ts'
import { loadedCopyPath, registryPaths } from './paths.ts'
import { runningQuery } from './running.ts'

/**
 * Content of the tiny image layer that `runbook status` uploads to test pushing.
 * Starting an upload and cancelling it would be a test too, but registry 2.8 never cleans up a cancelled upload.
 */
const TEST_LAYER = 'runbook status'
const TEST_LAYER_DIGEST = digestOf(TEST_LAYER)

export const clientScript = embedScript('products/registry/client.sh', {
  TEST_LAYER,
  TEST_LAYER_DIGEST,
  LOADED_CERTIFICATE: loadedCopyPath(registryPaths.certificate),
})

/** Results of the test pull and push: 'ok' or the reason for the failure. `push` is absent if it was not tried. */
type ClientResult = { readonly pull: string; readonly push?: string }

export const clientFact: Fact<ClientResult> = {
  name: 'registry.client',
  about:
    "Tests the registry at args {url} as a client, for `status` only: {pull, push}, each 'ok' or the reason for the failure. Pulls the test image and pushes a fixed 14-byte layer to runbook/check. Logs in only after verifying the certificate against the CA in {authority}, the host's CAs or the registry host's own certificate. With {anonymous}, only checks that the registry answers.",
  scope: 'cluster',
  volatile: true,
  probe(args) {
    const scriptArgs = listArgsAndTokenServer(args, ['url', 'name', 'manifest', 'config', 'push'])
    const command = scriptCommand(clientScript, 'runbook-registry-client', scriptArgs)
    const env = {
      RB_TRUST: getProperty(args, 'anonymous') ? 'any' : 'own',
      RB_AUTHORITY: (getProperty(args, 'authority') ?? '') as Value,
    }
    return { ...command, env, stdin: buildCurlLoginFromArgs(args) }
  },
  parse({ code, stdout }, args, masked = noMasking) {
    const fields = parseKeyValueLines(masked(stdout))
    const [pull, push] = [fields.get('pull'), fields.get('push')]
    if (code !== 0 || pull === undefined) return undefined
    if (getProperty(args, 'anonymous') && /^(ok|401)/.test(pull)) return { pull: ONLY_ANSWERS }
    return {
      pull: explainRegistryResponse(pull),
      ...(push !== undefined && { push: explainRegistryResponse(push) }),
    }
  },
}

const STORAGE_FULL = 'the storage is full'
const NO_TEST_IMAGE = 'the test image is not in the storage'
const ONLY_ANSWERS = 'answers; no registry host was available to test a pull'
const LOGIN_REFUSED = "the playbook's login is refused"
const UNVERIFIED =
  "the registry's certificate cannot be verified, so no login was sent. Check that the address leads to this registry, and that the certificate's CA is in 'registry.certificates.ca' or installed on the host"

/** Explanations for the registry's error responses. File system errors appear as errno numbers. */
const KNOWN_CAUSES: readonly (readonly [RegExp, string])[] = [
  [/"Err":(28|122)\b|no space left|QuotaExceeded|StorageFull/i, STORAGE_FULL],
  [/"Err":30\b/, 'the storage is mounted read-only'],
  [/"Err":(1|13)\b/, "the registry's user may not write to the storage"],
  [/BLOB_UPLOAD_INVALID/, 'the registry hosts have different values of registry.secret'],
  [/BLOB_UPLOAD_UNKNOWN/, 'a registry host does not see an upload that another host started'],
  [/(MANIFEST|BLOB|NAME)_UNKNOWN/, NO_TEST_IMAGE],
  [/^40[13] (?!no token)/, LOGIN_REFUSED],
  [/^405/, 'a registry host is read-only'],
  [/^503/, 'a registry host cannot reach its storage'],
  // curl before 7.49 lacks `--connect-to`, which is needed to verify the certificate's host name while
  // connecting to an IP address.
  [/^000 curl: \((51|60|77)\)|option --connect-to/, UNVERIFIED],
  [
    /^000 curl: \((35|52|56)\)/,
    'the connection is closed at once; the load balancer may have no healthy server',
  ],
]

function explainRegistryResponse(response: string): string {
  if (response === 'ok') return response
  const [httpStatus, bodyExcerpt] = [response.slice(0, 3), response.slice(4, 160).trim()]
  const [, cause = bodyExcerpt] = KNOWN_CAUSES.find(([pattern]) => pattern.test(response)) ?? []
  const isConnectionFailure = httpStatus === '000'
  return isConnectionFailure ? cause : `${cause} (HTTP ${httpStatus})`
}

/** Picks the registry host from which to test a push and a pull. Returns undefined if no reachable host has the registry. */
function chooseClientHost(spec: RegistrySpec, facts: Facts): HostName | undefined {
  const installed = spec.hosts.filter(host => lookUpAnswer(registryMemberQuery(spec, host), facts))
  return installed.find(host => lookUpAnswer(registryMemberQuery(spec, host), facts)?.serves) ?? installed[0]
}

/** Returns the URLs at which clients reach the registry: the load balancers' shared IP, else each load balancer, else the registry host. */
function listClientUrls(
  { loadBalancer, hosts }: Topology,
  spec: RegistrySpec,
  facts: Facts,
  from: HostName,
): readonly string[] {
  const running = lookUpAnswer(runningQuery(spec, from), facts)
  const { scheme, port } = running ?? { scheme: getUrlScheme(spec), port: spec.port }
  const frontend = loadBalancer?.registry
  if (!frontend) return [`${scheme}://${formatEndpoint('127.0.0.1', port)}`]
  if (loadBalancer.kind === 'external') return [spec.externalUrl]
  const balancerAddresses = isWildcardBind(frontend.bind)
    ? loadBalancer.hosts.map(host => hosts[host]?.address ?? host)
    : [frontend.bind]
  const addresses = loadBalancer.address ? [loadBalancer.address.ip] : balancerAddresses
  return addresses.map(address => `${scheme}://${formatEndpoint(address, frontend.port)}`)
}

export function listPushPullTestQueries(
  topology: Topology,
  facts: Facts,
): readonly TypedQuery<ClientResult>[] {
  const { registry: spec } = topology
  if (!spec) return []
  const host = chooseClientHost(spec, facts)
  if (host === undefined) return listRegistryPingsWithoutLogin(topology, spec, facts)
  return listClientUrls(topology, spec, facts, host).map(url =>
    factQuery(clientFact, host, { url, ...buildTestArgs(topology, spec, host) }),
  )
}

/**
 * Returns the queries that test a pull and a push on each registry host. All hosts are tested with the same image. Hosts in
 * read-only mode are skipped, because it is already known that they refuse pushes.
 */
export function listMemberTestQueries(topology: Topology, facts: Facts): readonly TypedQuery<ClientResult>[] {
  const { registry: spec } = topology
  const pusher = spec && chooseClientHost(spec, facts)
  if (!spec || pusher === undefined || spec.hosts.length < 2) return []
  const servingHosts = spec.hosts.filter(host => {
    const member = lookUpAnswer(registryMemberQuery(spec, host), facts)
    return member?.serves && !member.readOnly
  })
  return servingHosts.map(host => {
    const scheme = lookUpAnswer(runningQuery(spec, host), facts)?.scheme ?? getUrlScheme(spec)
    const url = `${scheme}://${formatEndpoint('127.0.0.1', spec.port)}`
    return factQuery(clientFact, host, { url, ...buildTestArgs(topology, spec, pusher) })
  })
}

/** @param pusher each registry host pushes its own test image; the test pulls the image of this host */
function buildTestArgs(topology: Topology, spec: RegistrySpec, pusher: HostName) {
  const { digest, configDigest } = testImage(topology.name, pusher)
  return {
    name: new URL(spec.externalUrl).host,
    // A pull-through mirror accepts no pushes, so it has no test image of its own.
    manifest: spec.mirrorOf === undefined ? digest : '',
    config: configDigest,
    push: spec.mirrorOf === undefined && !topology.withoutPush ? 'yes' : 'no',
    ...buildTestLoginQueryArgs(spec),
    ...(spec.certificates && { authority: { ...spec.certificates.ca } }),
  }
}

/**
 * Returns queries that ping the registry, since its hosts may still serve clients while they are unreachable by SSH.
 * The pings come from a load balancer or from a wiped registry host, and do not use the registry's password.
 */
function listRegistryPingsWithoutLogin(topology: Topology, spec: RegistrySpec, facts: Facts) {
  const balancers = findManagedBalancer(topology)
  if (!balancers?.registry) return []
  const uninstalledMembers = spec.hosts.filter(
    host => lookUpAnswer(registryMemberQuery(spec, host), facts) === null,
  )
  const isInstalledNowhere = uninstalledMembers.length === spec.hosts.length
  if (isInstalledNowhere) return []
  const clientHost = findReachableHostToPingFrom(balancers, uninstalledMembers, facts)
  if (clientHost === undefined) return []
  const noTestImageDigests = { manifest: '', config: '' }
  const args = { name: new URL(spec.externalUrl).host, ...noTestImageDigests, push: 'no', anonymous: true }
  const urls = listClientUrls(topology, spec, facts, clientHost)
  return urls.map(url => factQuery(clientFact, clientHost, { url, ...args }))
}

function findReachableHostToPingFrom(
  { kind, hosts }: ManagedSpec,
  uninstalledMembers: readonly HostName[],
  facts: Facts,
): HostName | undefined {
  const isBalancerRunning = (host: HostName) => Boolean(lookUpAnswer(balancerQuery(kind, host), facts))
  const hasAnswered = (host: HostName) => lookUpAnswer(balancerQuery(kind, host), facts) !== undefined
  const anyOtherReachableHost = uninstalledMembers[0] ?? hosts.find(hasAnswered)
  return hosts.find(isBalancerRunning) ?? anyOtherReachableHost
}

export function buildPushPullStatusRows(topology: Topology, facts: Facts): readonly StatusRow[] {
  return listPushPullTestQueries(topology, facts).map(query => {
    const row = { item: 'push and pull', host: query.host }
    const url = requireStringArg(query.args, 'url')
    const result = lookUpAnswer(query, facts)
    if (!result) return { ...row, state: 'unknown', detail: `${url}: could not tell` }
    const { pull, push } = result
    if (pull === ONLY_ANSWERS) return { ...row, state: 'unknown', detail: `${url}: ${pull}` }
    const pushFailure = push === undefined || push === 'ok' ? '' : `; push fails: ${push}`
    if (pull !== 'ok')
      return { ...row, state: 'degraded', detail: `${url}: pull fails: ${pull}${pushFailure}` }
    if (push === undefined) return { ...row, state: 'ok', detail: `${url}: answers; push not tested` }
    if (push === 'ok') return { ...row, state: 'ok', detail: `${url}: both work` }
    return { ...row, state: 'degraded', detail: `${url}: pull works${pushFailure}` }
  })
}

export function listClientResults(topology: Topology, facts: Facts): readonly ClientResult[] {
  return listPushPullTestQueries(topology, facts).flatMap(query => lookUpAnswer(query, facts) ?? [])
}

/** True if the test pull failed for a reason that does not affect real clients, such as a missing test image. */
export function isPullFailureSpecificToTest({ pull }: ClientResult): boolean {
  return [NO_TEST_IMAGE, LOGIN_REFUSED, ONLY_ANSWERS].some(reason => pull.startsWith(reason))
}

export const isCertificateUnverified = ({ pull }: ClientResult): boolean => pull.startsWith(UNVERIFIED)

export const isLoginRefused = ({ pull }: ClientResult): boolean => pull.startsWith(LOGIN_REFUSED)

export function isStorageFull(topology: Topology, facts: Facts): boolean {
  return listClientResults(topology, facts).some(({ push }) => push?.startsWith(STORAGE_FULL))
}
