import type { Problem } from '../../compile/endpoint.ts'
import type { StatusRow } from '../../compile/product.ts'
import { noMasking, isProgramMissing, requireStringArg } from '../../os/text.ts'
import { lookUpAnswer, factQuery, type Fact, type Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { engineQuery } from '../docker/engineState.ts'
import { buildCurlLoginFromArgs } from '../dtr/facts.ts'
import { dtrSettingsQuery, chooseContactReplica, asDtrTopology } from '../dtr/queries.ts'
import { findReplicasWithStorageErrors } from '../dtr/withoutStorage.ts'
import { hasOrWillGetLicense, pickClientHost, buildTestImageQueryArgs } from './converge.ts'
import { clientPullScript, replicaTestScript } from './scripts.ts'

const CURL_FAILURES: { readonly [code: number]: string } = {
  6: 'the name does not resolve',
  7: 'the connection is refused',
  28: 'the connection times out',
  35: 'the connection is closed before the TLS handshake; the load balancer may have no healthy replica',
  51: 'the certificate is for another name',
  52: 'the connection is closed without an answer',
  56: 'the connection is reset',
  60: 'the certificate is not trusted',
}

/** curl's exit codes for DNS and certificate errors. The cause may be the setup of the host that runs curl, not the registry. */
const LOCAL_FAILURES = [6, 51, 60]

type PullResult = {
  readonly pulled: 'whole' | 'absent' | 'broken' | 'failed'
  readonly why?: string
  readonly isLocal?: true
  /** HTTP status of the test push to DTR, or '000' if DTR did not answer. Undefined if no push was tried. */
  readonly push?: string
}

const PUSH_FAILURES: { readonly [status: string]: string } = {
  '000': 'the connection is lost',
  402: 'the registry has no licence (HTTP 402)',
  405: 'the registry is read-only',
  500: 'the registry cannot write (HTTP 500); its storage may be full',
}

export const clientPullFact: Fact<PullResult> = {
  name: 'acceptance.front',
  subject: (_, host) => `a pull by the registry's public name from ${host}`,
  about:
    "Logs in and pulls the test image through the load balancer, using the registry's public name, args {registry, port, repository, ref, actions, username, password}. Returns null without curl, else {pulled: whole, absent, broken or failed, why, push}. With the actions 'pull,push', also pushes a fixed 14-byte layer. Credentials are sent only if this host trusts the registry's certificate.",
  scope: 'cluster',
  volatile: true,
  probe: args => ({
    argv: [
      ...['sh', '-c', clientPullScript, 'runbook-acceptance-front'],
      ...['registry', 'port', 'repository', 'ref', 'actions'].map(name => requireStringArg(args, name)),
    ],
    stdin: buildCurlLoginFromArgs(args),
  }),
  parse(exit, _, masked = noMasking) {
    if (isProgramMissing(exit, 'curl')) return null
    if (exit.code === undefined) return undefined
    const [line = ''] = masked(exit.stderr.trim()).split('\n')
    const message = (/"message" *: *"([^"]+)/.exec(line)?.[1] ?? line).slice(0, 200)
    if (exit.code !== 0)
      return {
        pulled: 'failed',
        why: CURL_FAILURES[exit.code] ?? `the registry answers '${message}'`,
        ...(LOCAL_FAILURES.includes(exit.code) && { isLocal: true }),
      }
    const [outcome] = exit.stdout.trim().split(' ')
    if (outcome === 'broken')
      return { pulled: outcome, why: 'a manifest or layer of the pulled image does not match its digest' }
    const push = /^push (\d{3})$/m.exec(exit.stdout)?.[1]
    if (outcome === 'digest') return { pulled: 'whole', ...(push !== undefined && { push }) }
    return outcome === 'absent' ? { pulled: outcome } : undefined
  },
}

export const replicaTestFact: Fact<PullResult> = {
  ...clientPullFact,
  name: 'acceptance.replica',
  subject: (_, host) => `a pull and a push through the replica on ${host}`,
  about:
    'Runs the test of acceptance.front directly against the replica on this host, bypassing the load balancer.',
  probe: args => ({
    argv: [
      ...['sh', '-c', replicaTestScript, 'runbook-acceptance-replica'],
      ...['registry', 'port', 'repository', 'ref', 'actions'].map(name => requireStringArg(args, name)),
    ],
    stdin: buildCurlLoginFromArgs(args),
  }),
}

/**
 * Returns queries that test each DTR replica directly, as a client would.
 * The test through DTR's public name is not enough, because the load balancer sends it to just one replica.
 */
export function listReplicaTestQueries(topology: Topology) {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology || dtrTopology.dtr.replicas.length < 2 || topology.loadBalancer?.dtr?.servedBy) return []
  const actions = topology.withoutPush ? 'pull' : 'pull,push'
  return dtrTopology.dtr.replicas.map(replica =>
    factQuery(replicaTestFact, replica.host, { ...buildTestImageQueryArgs(dtrTopology, replica), actions }),
  )
}

/** Returns why a push with this HTTP status has failed, or undefined if it has not. */
export function explainPushStatus(status: string): string | undefined {
  return status === '201' ? undefined : (PUSH_FAILURES[status] ?? `the registry answers HTTP ${status}`)
}

/** Returns the query that pulls the test image as a client would, through DTR's public name. Undefined if that test cannot run. */
export function buildClientPullQuery(
  topology: Topology,
  facts: Facts,
  hasDocker = (host: string): boolean => Boolean(lookUpAnswer(engineQuery(topology, host), facts)),
) {
  const dtrTopology = asDtrTopology(topology)
  const isDtrReplacedByOtherRegistry = topology.loadBalancer?.dtr?.servedBy
  if (!dtrTopology || isDtrReplacedByOtherRegistry) return undefined
  const replica = chooseContactReplica(dtrTopology, facts)
  const candidates = [pickClientHost(topology, replica), replica.host, ...topology.docker.hosts]
  const clientHost = candidates.find(hasDocker)
  if (clientHost === undefined) return undefined
  const port = Number(new URL(dtrTopology.dtr.externalUrl).port || 443)
  const actions = topology.withoutPush ? 'pull' : 'pull,push'
  const imageArgs = buildTestImageQueryArgs(dtrTopology, replica)
  return factQuery(clientPullFact, clientHost, { ...imageArgs, port, actions })
}

export function getClientPullTestResult(topology: Topology, facts: Facts): PullResult | undefined {
  const query = buildClientPullQuery(topology, facts)
  const result = (query && lookUpAnswer(query, facts)) ?? undefined
  const isDnsOrTrustErrorOnClient = result?.isLocal
  if (!isDnsOrTrustErrorOnClient) return result
  // Without a licence, ignore DNS and certificate errors.
  // They may just mean that the client host was never set up, because runbook skips that setup until DTR has a licence.
  const doesAcceptanceTestSetUpClient = hasOrWillGetLicense({ topology, facts })
  return doesAcceptanceTestSetUpClient ? result : undefined
}

/** Returns why a client's pull fails; undefined if the pull works or was not tried. */
export function explainClientPullFailure(topology: Topology, facts: Facts): string | undefined {
  return getClientPullTestResult(topology, facts)?.why
}

export function listClientProblems(topology: Topology, facts: Facts): readonly Problem[] {
  const [pull, push] = [explainClientPullFailure(topology, facts), explainClientPushFailure(topology, facts)]
  const from = buildClientPullQuery(topology, facts)?.host ?? ''
  const text = pull === undefined ? push && `a push fails: ${push}` : `a pull from ${from} fails: ${pull}`
  return text ? [{ text, isSymptom: true }] : []
}

/**
 * Returns why a client cannot push images to DTR.
 * If no test push was made, the answer is inferred from DTR's settings and storage.
 */
export function explainClientPushFailure(topology: Topology, facts: Facts): string | undefined {
  const [dtrTopology, clientTest] = [asDtrTopology(topology), getClientPullTestResult(topology, facts)]
  if (!dtrTopology || !clientTest) return undefined
  if (clientTest.pulled === 'failed') return clientTest.why
  const { push: pushStatus } = clientTest
  if (pushStatus !== undefined) return explainPushStatus(pushStatus)
  const contactReplica = chooseContactReplica(dtrTopology, facts)
  const settings = lookUpAnswer(dtrSettingsQuery(dtrTopology, contactReplica), facts)
  if (settings?.readOnly) return 'the registry is read-only'
  const isStorageLost =
    findReplicasWithStorageErrors(topology, facts).length === dtrTopology.dtr.replicas.length
  return isStorageLost ? 'no replica reaches the storage' : undefined
}

export function buildClientStatusRows(topology: Topology, facts: Facts): readonly StatusRow[] {
  const query = buildClientPullQuery(topology, facts)
  const pull = query && lookUpAnswer(query, facts)
  if (!query || pull === null) return []
  const name = requireStringArg(query.args, 'registry')
  const row = (verb: string, state: StatusRow['state'], detail: string): StatusRow => ({
    item: `client: ${verb}`,
    host: query.host,
    state,
    detail: `${name}: ${detail}`,
  })
  if (pull === undefined) return [row('pull', 'unknown', 'could not tell')]
  const pushFailure = explainClientPushFailure(topology, facts)
  const pushSuccess =
    pull.push === undefined
      ? 'not tested; the login works, and the registry is not read-only'
      : 'a test layer is accepted'
  const pushRow =
    pushFailure === undefined
      ? row('push', 'ok', pushSuccess)
      : row('push', 'degraded', `fails, ${pushFailure}`)
  if (pull.why !== undefined) return [row('pull', 'degraded', `fails, ${pull.why}`), pushRow]
  if (pull.pulled === 'absent')
    return [row('pull', 'absent', 'the login works; no test image has been pushed'), pushRow]
  return [row('pull', 'ok', 'the login works, and the test image is pulled intact'), pushRow]
}
