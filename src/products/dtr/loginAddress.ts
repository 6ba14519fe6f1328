import { X509Certificate } from 'node:crypto'
import { getProperty, parseJson, stringOrEmpty, CURL_CANNOT_CONNECT } from '../../os/text.ts'
import { type Fact, factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Check, HostName } from '../../plan/step.ts'
import { undefinedOnError } from '../../plan/undefinedOnError.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
import { listServersInBalancers } from '../balancer/facts.ts'
import {
  listReplicasCutOffFromUcpBalancer,
  getUcpBalancerAddress,
  isDnsObstacle,
  normalizeUcpAddress,
} from '../balancer/ucpRoute.ts'
import { ucpCaFact, ucpNodeQuery } from '../ucp/facts.ts'
import { buildManagerUrl } from './commands.ts'
import { loginManagerFact } from './facts.ts'
import { adminQueryArgs, type DtrTopology } from './queries.ts'

export const loginAddressFact: Fact<{
  readonly at: string | null
  readonly works: boolean
  readonly elsewhere: boolean
}> = {
  name: 'dtr.logins',
  subject: (_, host) => `the address at which DTR on ${host} checks logins`,
  about:
    'The address at which DTR checks logins, args {port, username, password, wanted}: null if nothing listens, else {at, works, elsewhere}. at: null if DTR does not report the address. elsewhere: the address differs from `wanted`, or logins fail with a server error.',
  scope: 'cluster',
  isSettled: answer => answer?.works === true,
  probe: args => loginManagerFact.probe(args),
  parse(exit, args) {
    if (exit.code === CURL_CANNOT_CONNECT) return null
    const [, body = '', status = ''] = /^([\s\S]*)\n(\d{3})\n?$/.exec(exit.stdout) ?? []
    if (exit.code !== 0) return undefined
    if (status.startsWith('5')) return { at: null, works: false, elsewhere: true }
    if (status !== '200' && status !== '404') return undefined
    const at = normalizeUcpAddress(stringOrEmpty(getProperty(parseJson(body), 'ucpHost')))
    return { at: at || null, works: true, elsewhere: at !== '' && at !== getProperty(args, 'wanted') }
  },
}

export function loginAddressQuery(dtrTopology: DtrTopology, replica: ReplicaSpec) {
  const wanted = getUcpBalancerAddress(dtrTopology.topology) ?? ''
  return factQuery(loginAddressFact, replica.host, { ...adminQueryArgs(dtrTopology, replica), wanted })
}

export function buildLoginsUseUcpBalancerCheck(dtrTopology: DtrTopology, replica: ReplicaSpec): Check {
  const isAtBalancer = { elsewhere: false }
  return { ...loginAddressQuery(dtrTopology, replica), is: isAtBalancer }
}

/**
 * Returns checks that DTR bypasses UCP's load balancer when it verifies logins.
 * DTR keeps the UCP address that its installer was last given, so this is expected after a `reconfigure` against one manager.
 */
export function listLoginsBypassBalancerChecks(dtrTopology: DtrTopology): readonly Check[] {
  const hasUcpBalancer = getUcpBalancerAddress(dtrTopology.topology) !== undefined
  if (!hasUcpBalancer) return []
  const isNotAtBalancer = { elsewhere: true }
  const queries = dtrTopology.dtr.replicas.map(replica => loginAddressQuery(dtrTopology, replica))
  return queries.map(query => ({ ...query, is: isNotAtBalancer }))
}

export interface LoginAddress {
  readonly at: string
  /** The name of the UCP manager that has this address; undefined if the address is a load balancer's. */
  readonly manager: string | undefined
}

/**
 * Returns the UCP address that DTR calls to verify logins.
 * Returns null if DTR responds but does not report the address, and undefined if no replica gave a usable response.
 */
export function readUcpAddressUsedForDtrLogins(
  dtrTopology: DtrTopology,
  facts: Facts,
): LoginAddress | null | undefined {
  const answerOfWorkingReplica = dtrTopology.dtr.replicas
    .map(replica => lookUpAnswer(loginAddressQuery(dtrTopology, replica), facts))
    .find(answer => answer?.works === true)
  if (!answerOfWorkingReplica) return undefined
  const address = answerOfWorkingReplica.at
  const doesDtrHideAddress = address === null
  if (doesDtrHideAddress) return null
  return { at: address, manager: findManagerAtAddress(dtrTopology, address) }
}

function findManagerAtAddress({ topology, ucp }: DtrTopology, address: string): HostName | undefined {
  const hasAddress = (host: HostName): boolean =>
    [new URL(buildManagerUrl(topology, ucp, host)).host, host].includes(address)
  const mayBeHostThatOnlyRunsBalancer = address === getUcpBalancerAddress(topology)
  const presentOrFormerManagers = Object.keys(topology.hosts)
  return (mayBeHostThatOnlyRunsBalancer ? ucp.managers : presentOrFormerManagers).find(hasAddress)
}

export function findBalancerAddressUsedForLogins(dtrTopology: DtrTopology, facts: Facts): string | undefined {
  const current = readUcpAddressUsedForDtrLogins(dtrTopology, facts)
  return current?.manager === undefined ? current?.at : undefined
}

export function isUcpBalancerMissingFromDns({ topology }: DtrTopology, facts: Facts): boolean {
  return listReplicasCutOffFromUcpBalancer(topology, facts).some(({ obstacle }) => isDnsObstacle(obstacle))
}

export function listManagerCaQueries({ ucp }: DtrTopology) {
  return ucp.managers.map(host => factQuery(ucpCaFact, host, { port: ucp.controllerPort }))
}

/** Lists the distinct CA certificates that the UCP managers in the playbook serve. */
export function listManagerCas(dtrTopology: DtrTopology, facts: Facts): readonly string[] {
  const answers = listManagerCaQueries(dtrTopology).map(query => lookUpAnswer(query, facts))
  return [...new Set(answers.flatMap(answer => answer?.pem.trim() ?? []))]
}

/**
 * Lists the UCP managers that could break DTR's logins if they were added to the load balancer.
 * DTR trusts just one CA, so all managers behind the load balancer must have that CA.
 */
export function listManagersUnsafeToAddToBalancer(
  dtrTopology: DtrTopology,
  facts: Facts,
): readonly HostName[] {
  if (findBalancerAddressUsedForLogins(dtrTopology, facts) === undefined) return []
  const doManagersShareOneCa = listManagerCas(dtrTopology, facts).length <= 1
  if (doManagersShareOneCa) return []
  const alreadyBehindBalancer = listServersInBalancers(dtrTopology.topology, facts, 'ucp_https')
  const mayHaveUntrustedCa = (host: HostName): boolean => !alreadyBehindBalancer.includes(host)
  return alreadyBehindBalancer.length === 0 ? [] : dtrTopology.ucp.managers.filter(mayHaveUntrustedCa)
}

/**
 * True if the UCP managers will have different CAs. That is a problem for DTR, which trusts just one CA.
 * It can happen when a manager joins: it gets UCP's built-in CA, even if the other managers have custom certificates.
 */
export function willManagersDifferInCa(dtrTopology: DtrTopology, facts: Facts): boolean {
  const { ucp } = dtrTopology
  const willAllGetPlaybookCa = ucp.certificates !== undefined
  if (willAllGetPlaybookCa) return false
  const authorities = listManagerCas(dtrTopology, facts)
  const willOneJoinWithBuiltInCa = ucp.managers.some(host => lookUpAnswer(ucpNodeQuery(host), facts) === null)
  return authorities.some(isCustomCa) && (willOneJoinWithBuiltInCa || authorities.length > 1)
}

/**
 * True if joining this manager to UCP would break DTR's logins. The load balancer already lists the host, so it would send DTR's
 * login requests there at once, but the new manager would have a CA that DTR does not trust.
 */
export function wouldJoinBreakLogins(dtrTopology: DtrTopology, facts: Facts, host: HostName): boolean {
  const isBalanced = listServersInBalancers(dtrTopology.topology, facts, 'ucp_https').includes(host)
  return isBalanced && willJoinWithUntrustedCa(dtrTopology, facts, host)
}

/**
 * True if this host is about to join UCP with a CA that DTR may not trust.
 * That matters only if DTR reaches UCP through the load balancer.
 */
export function willJoinWithUntrustedCa(dtrTopology: DtrTopology, facts: Facts, host: HostName): boolean {
  return (
    lookUpAnswer(ucpNodeQuery(host), facts) === null &&
    willManagersDifferInCa(dtrTopology, facts) &&
    findBalancerAddressUsedForLogins(dtrTopology, facts) !== undefined
  )
}

/**
 * True if a CA certificate was not generated by UCP. The CAs that UCP and MKE generate have names such as "UCP Client Root CA" or
 * "swarm-ca".
 */
function isCustomCa(pem: string): boolean {
  const certificate = undefinedOnError(() => new X509Certificate(pem))
  return (
    certificate !== undefined && !/(UCP|MKE) (Client|Cluster) Root CA|swarm-ca/i.test(certificate.subject)
  )
}

/**
 * Tells whether DTR's logins are at risk because DTR verifies them through UCP's load balancer:
 * - 'closes': DTR must switch to another address, for example because the load balancer's port is about to close.
 * - 'stays-open-under-new-name': the load balancer's DNS name changes, and a new certificate may lack the old name.
 */
export function findDangerToLoginAddress(
  dtrTopology: DtrTopology,
  facts: Facts,
): 'closes' | 'stays-open-under-new-name' | undefined {
  const { topology, dtr } = dtrTopology
  const addressInUse = findBalancerAddressUsedForLogins(dtrTopology, facts)
  if (addressInUse === undefined) return undefined
  if (addressInUse === getUcpBalancerAddress(topology)) {
    const blocked = listReplicasCutOffFromUcpBalancer(topology, facts)
    const isCutOffFromSomeReplicas =
      blocked.length < dtr.replicas.length && blocked.some(({ obstacle }) => obstacle === 'unreachable')
    const isUnusable = isCutOffFromSomeReplicas || isUcpBalancerMissingFromDns(dtrTopology, facts)
    return isUnusable || willManagersDifferInCa(dtrTopology, facts) ? 'closes' : undefined
  }
  if (listServersInBalancers(topology, facts, 'ucp_https').length === 0) return undefined
  const port = Number(/:(\d+)$/.exec(addressInUse)?.[1] ?? 443)
  return port === topology.loadBalancer?.ucp?.port ? 'stays-open-under-new-name' : 'closes'
}
