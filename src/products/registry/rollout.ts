import { cacheByPair } from '../../plan/cached.ts'
import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Check, HostName } from '../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { buildInServiceChecks } from '../balancer/drain.ts'
import { listFormerServersCarryingAllTraffic, readBalancerServerStates } from '../balancer/facts.ts'
import { balancerPrograms } from '../balancer/programs.ts'
import { type Endpoint, registryPools } from '../balancer/registryPools.ts'
import { type BalancerOps, planDrainAroundRestart, NO_OPS, type PoolState } from '../balancer/rolling.ts'
import { renderRegistryConfig } from './config.ts'
import {
  buildMemberFileChecks,
  buildRestartFinishedCheck,
  buildRegistryHostChecks,
  unfinishedRestartMarkerQuery,
} from './desiredState.ts'
import { buildUsersMatchCheck, registryMemberQuery, getUrlScheme } from './facts.ts'
import { findFormerRegistryHosts } from './formerMembers.ts'
import { planNfsMount, findOutdatedNfsExport } from './mount.ts'
import { runningQuery, parseStorageLocation } from './running.ts'

/**
 * The states of registry hosts, in restart order. Broken hosts come before working ones, so that as many as possible keep serving.
 * - done: up to date and in service.
 * - out: serves no clients, because it is new, stopped, drained or half restarted.
 * - serving: in service, but needs a restart.
 * - unknown: did not answer.
 */
const STATES_IN_RESTART_ORDER = ['done', 'out', 'serving', 'unknown'] as const

export interface MemberState {
  readonly host: HostName
  readonly state: (typeof STATES_IN_RESTART_ORDER)[number]
  /** The port and URL scheme that this registry host still uses, if they differ from the playbook's. */
  readonly oldEndpoint?: Endpoint
  /** The storage location that this registry host still uses, if it differs from the playbook's. */
  readonly oldStorage?: string
  readonly hasOldSecret: boolean
}

const isUpToDateAndServing = ({ state }: MemberState): boolean => state === 'done'
const isOutOfService = ({ state }: MemberState): boolean => state === 'out'
const hasOldSecretOnSameStorage = ({ hasOldSecret, oldStorage }: MemberState): boolean =>
  hasOldSecret && oldStorage === undefined

/** Caches the restart order. A plan needs it a dozen times, and computing it renders and hashes every member's files. */
const getOrdersBySpec = cacheByPair(
  (_: Topology, __: Facts) => new Map<RegistrySpec, readonly MemberState[]>(),
)

export function listRegistryHostsInRestartOrder(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
): readonly MemberState[] {
  return getOrdersBySpec(topology, facts).getOrInsertComputed(spec, () =>
    spec.hosts
      .map(host => readMemberState(topology, spec, facts, host))
      .sort((a, b) => STATES_IN_RESTART_ORDER.indexOf(a.state) - STATES_IN_RESTART_ORDER.indexOf(b.state)),
  )
}

function readMemberState(topology: Topology, spec: RegistrySpec, facts: Facts, host: HostName): MemberState {
  const member = lookUpAnswer(registryMemberQuery(spec, host), facts)
  if (member === undefined) {
    const balancerState = readBalancerServerStates(topology.loadBalancer, facts).find(Boolean)
    const port = balancerState?.endpoints?.['registry']?.[host]?.port ?? spec.port
    const oldEndpoint = { port, scheme: getUrlScheme(spec) }
    return { host, state: 'unknown', hasOldSecret: false, ...(port !== spec.port && { oldEndpoint }) }
  }
  const running = lookUpAnswer(runningQuery(spec, host), facts)
  const hasOldEndpoint = !!running && (running.port !== spec.port || running.scheme !== getUrlScheme(spec))
  const oldExport = findOutdatedNfsExport(topology, facts, host)
  const isSameExport = oldExport === planNfsMount(topology, host)?.source
  const hasOldLocation = !!running && running.storage !== getDesiredStorageLocation(topology, spec)
  const replacedExport = isSameExport ? undefined : oldExport
  const oldStorage = hasOldLocation ? running.storage : replacedExport
  const allHold = (checks: readonly Check[]): boolean => checks.every(check => checkHolds(check, facts))
  const isServing =
    (member?.serves === true || hasOldEndpoint) &&
    allHold([buildRestartFinishedCheck(host), ...buildInServiceChecks(topology, facts, host, ['registry'])])
  const isDone = oldExport === undefined && allHold(buildRegistryHostChecks(topology, spec, host))
  const stateIfServing = isDone ? 'done' : 'serving'
  return {
    host,
    state: isServing ? stateIfServing : 'out',
    hasOldSecret: running?.sameSecret === false,
    ...(hasOldEndpoint && { oldEndpoint: { port: running.port, scheme: running.scheme } }),
    ...(oldStorage !== undefined && { oldStorage }),
  }
}

export function getDesiredStorageLocation(topology: Topology, spec: RegistrySpec): string {
  const config = renderRegistryConfig(topology, spec)
  const configFragments = typeof config === 'object' && 'join' in config ? config.join : [config]
  return parseStorageLocation(configFragments.filter(fragment => typeof fragment === 'string').join(''))
}

/** True if a registry host cannot serve clients next to an updated host, because its secret, storage or URL scheme differs. */
export function hasIncompatibleSettings(spec: RegistrySpec, member: MemberState): boolean {
  return member.hasOldSecret || member.oldStorage !== undefined || hasOldScheme(spec, member)
}

/**
 * Lists the healthy registry hosts that a repair must restart as well. Uploads break if the hosts have different settings, such
 * as different secrets for signing uploads. A host is never listed if the restart would change its port.
 */
export function listMembersToRestartSoUploadsWork(topology: Topology, facts: Facts): readonly HostName[] {
  const { registry: spec } = topology
  if (!spec) return []
  const members = listRegistryHostsInRestartOrder(topology, spec, facts)
  return members.filter(member => mustRestartToMatchPeers(spec, member, members)).map(({ host }) => host)
}

function mustRestartToMatchPeers(
  spec: RegistrySpec,
  member: MemberState,
  peers: readonly MemberState[],
): boolean {
  const canRestartWithoutPortChange = (member.oldEndpoint?.port ?? spec.port) === spec.port
  if (peers.some(isUpToDateAndServing))
    return hasIncompatibleSettings(spec, member) && canRestartWithoutPortChange
  const willPeerSignWithNewSecret = peers.some(isOutOfService)
  const keepsPortAndScheme = member.oldEndpoint === undefined
  return willPeerSignWithNewSecret && hasOldSecretOnSameStorage(member) && keepsPortAndScheme
}

export function hasOutdatedFilesOrUsers(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  host: HostName,
) {
  const ofUsers = spec.users ? [buildUsersMatchCheck(host, spec.users)] : []
  return [...ofUsers, ...buildMemberFileChecks(topology, spec, host)].some(check => !checkHolds(check, facts))
}

export function hasOldScheme(spec: RegistrySpec, { oldEndpoint }: MemberState): boolean {
  return oldEndpoint !== undefined && oldEndpoint.scheme !== getUrlScheme(spec)
}

/**
 * True if former registry hosts would keep the old secret for signing uploads, while the current hosts get a new secret.
 * Uploads then fail until the load balancers drop the former hosts.
 */
export function leavesOldSecretOnFormerMembers(
  topology: Topology,
  facts: Facts,
  order: readonly MemberState[],
): boolean {
  const changesSecret = order.some(hasOldSecretOnSameStorage)
  return changesSecret && findFormerRegistryHosts(topology, facts).length > 0
}

/** True if a registry host is out of service because its configuration is outdated or its restart was interrupted. */
export function isRegistryRolloutUnfinished(topology: Topology, facts: Facts): boolean {
  const { registry: spec } = topology
  if (!spec) return false
  const wasRestartInterrupted = ({ host }: MemberState): boolean =>
    !!lookUpAnswer(unfinishedRestartMarkerQuery(host), facts)
  const outOfService = listRegistryHostsInRestartOrder(topology, spec, facts).filter(isOutOfService)
  return outOfService.some(member => hasIncompatibleSettings(spec, member) || wasRestartInterrupted(member))
}

/**
 * Plans the load balancer operations before and after the restart of one registry host.
 * Hosts that have not restarted yet keep their old port in the load balancer.
 * If such a host is down or has incompatible settings, it is drained once the first host has restarted.
 * @param order all registry hosts in restart order; empty if they all have the same settings
 */
export function planBalancerOpsForMemberRestart(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  order: readonly MemberState[],
  host: HostName,
): BalancerOps {
  const balancerViews = readBalancerServerStates(topology.loadBalancer, facts).map(
    state => state?.servers['registry'] ?? {},
  )
  const isNew = ({ host: name }: MemberState): boolean =>
    !lookUpAnswer(registryMemberQuery(spec, name), facts) &&
    balancerViews.every(servers => servers[name] === undefined)
  const isOff = ({ host: name, state }: MemberState): boolean =>
    state === 'unknown' &&
    balancerViews.some(servers => servers[name] === 'down') &&
    balancerViews.every(servers => servers[name] !== 'up')
  const isChange = order.some(member => member.state === 'serving' || hasIncompatibleSettings(spec, member))
  // NGINX does not report which hosts an interrupted run has drained, so every new configuration must drain those hosts again.
  const { kind = 'external' } = topology.loadBalancer ?? {}
  const drainsByConfig = kind !== 'external' && !balancerPrograms[kind].runtime
  /** Returns the load balancer's intended pool after the first `count` registry hosts have been restarted. */
  const poolAfter = (count: number): PoolState | undefined => {
    const waiting = order.slice(count)
    const endpoints = new Map(
      waiting.flatMap(member => (member.oldEndpoint ? [[member.host, member.oldEndpoint]] : [])),
    )
    const [pool] = registryPools(topology, endpoints)
    if (!pool) return undefined
    const notYetAdded = waiting.filter(member => isOutOfService(member) && isNew(member))
    const isSwitched = order.slice(0, count).some(({ state }) => drainsByConfig || state !== 'done')
    const drained = waiting.filter(
      member => hasIncompatibleSettings(spec, member) || (isChange && isOff(member)),
    )
    const servers = pool.servers.filter(server => notYetAdded.every(member => member.host !== server.host))
    return { pool: { ...pool, servers }, drained: isSwitched ? drained.map(member => member.host) : [] }
  }
  const turn = order.findIndex(member => member.host === host)
  const [before, after] = [poolAfter(Math.max(turn, 0)), poolAfter(turn + 1)]
  return before && after ? planDrainAroundRestart(topology, facts, { host, before, after }) : NO_OPS
}

/**
 * Lists the former registry hosts if they are the only hosts that still serve clients.
 * The load balancers drop them before the first new host gets traffic.
 */
export function listFormerMembersServingAlone(topology: Topology, facts: Facts): readonly string[] {
  const { registry } = topology
  const [pool] = registryPools(topology)
  if (!registry || !pool) return []
  const runsNoRegistry = (host: HostName) => lookUpAnswer(runningQuery(registry, host), facts) === null
  const downHosts = registry.hosts.filter(runsNoRegistry)
  return listFormerServersCarryingAllTraffic(topology, facts, pool, downHosts)
}

/** Returns checks that another registry host serves clients while `host` restarts. Empty if no other host can. */
export function buildOtherMemberServingChecks(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  order: readonly MemberState[],
  host: HostName,
): readonly Check[] {
  const position = order.findIndex(member => member.host === host)
  const previous = order[position - 1]
  const other =
    previous ?? order.slice(position + 1).find(({ state }) => state === 'done' || state === 'serving')
  if (other === undefined) return []
  const isAtOldPort = previous === undefined && other.oldEndpoint !== undefined
  return [
    ...(isAtOldPort ? [] : [{ ...registryMemberQuery(spec, other.host), is: { serves: true } }]),
    ...buildInServiceChecks(topology, facts, other.host, ['registry']),
  ]
}
