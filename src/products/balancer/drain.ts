import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  balancerQuery,
  externalMembersQuery,
  buildMemberListedCheck,
  serversInStateCheck,
  buildAddOrRemoveServerOp,
  readServerStates,
} from './facts.ts'
import { activateConfigOps } from './managed.ts'
import type { Pool, Server } from './pool.ts'
import { type ExternalSpec, isMainPool, type ManagedSpec, listPools, findManagedBalancer } from './pools.ts'
import type { RuntimeApi } from './program.ts'
import { findRuntimeApi, balancerPrograms } from './programs.ts'
import { configLoadedChecks, renderBalancerConfig } from './renderConfig.ts'

/** Returns operations that stop the load balancer from sending new connections to a host. Open connections continue. */
export function drainHostOps(topology: Topology, host: HostName): readonly Op[] {
  return buildSetHostStateOps(topology, host, 'drain')
}

export function isPoolMember(topology: Topology, host: HostName): boolean {
  return listPoolsOfHost(topology, host).length > 0
}

export function listPoolsOfHost(topology: Topology, host: HostName): readonly Pool[] {
  return listPools(topology).filter(pool => pool.servers.some(server => server.host === host))
}

/** Returns checks that the load balancers have drained the host. Empty for NGINX and external balancers, which report no server states. */
export function hostDrainedChecks(topology: Topology, host: HostName): readonly Check[] {
  const spec = findManagedBalancer(topology)
  const runtime = spec && findRuntimeApi(spec)
  if (!runtime) return []
  const hostPools = listPoolsOfHost(topology, host)
  return spec.hosts.map(balancerHost => serversInStateCheck(runtime, balancerHost, hostPools, 'drain', host))
}

/** Returns operations that re-enable a drained host and, if the balancer reports server states, wait until the host is up. */
export function enableHostOps(topology: Topology, host: HostName): readonly Op[] {
  return buildSetHostStateOps(topology, host, 'ready')
}

function buildSetHostStateOps(topology: Topology, host: HostName, state: 'ready' | 'drain'): readonly Op[] {
  const spec = topology.loadBalancer
  const hostPools = listPoolsOfHost(topology, host)
  const isDrain = state === 'drain'
  if (!spec || hostPools.length === 0) return []
  if (spec.kind === 'external')
    return hostPools.filter(isMainPool).flatMap(({ product, servers }) => {
      const server = servers.find(candidate => candidate.host === host)
      if (!server) return []
      const member = { product, ...server }
      return isDrain ? [buildExternalBalancerOp(spec, 'remove', member)] : buildAddAndAwaitOps(spec, member)
    })
  const { runtime } = balancerPrograms[spec.kind]
  return spec.hosts.flatMap((balancerHost): readonly Op[] => {
    if (!runtime)
      return activateConfigOps(renderBalancerConfig(topology, spec, isDrain ? [host] : []), balancerHost)
    const servers = hostPools.map(pool => `${pool.name}/${host}`)
    const hasState = serversInStateCheck(runtime, balancerHost, hostPools, isDrain ? 'drain' : 'up', host)
    return [
      { ...runtime.setState(state, servers), on: balancerHost },
      { await: [hasState], withinSeconds: isDrain ? 10 : 120 },
    ]
  })
}

type PoolProduct = Pool['product']
type ExternalMember = Pick<Server, 'host' | 'address' | 'port'> & { readonly product: PoolProduct }

/**
 * Returns operations that drain a host from the running load balancers and, with HAProxy, wait for its transfers to finish.
 * They use the pools that are loaded now, so they also work for a host that the playbook no longer lists.
 */
export function takeOutOfBalancers(
  topology: Topology,
  facts: Facts,
  host: HostName,
  products: readonly PoolProduct[] = ['dtr'],
): readonly Op[] {
  const spec = topology.loadBalancer
  if (spec === undefined) return []
  if (spec.kind === 'external')
    return listExternalBalancerMemberships(topology, spec, facts, host, products).map(member =>
      buildExternalBalancerOp(spec, 'remove', member),
    )
  const { runtime } = balancerPrograms[spec.kind]
  return spec.hosts.flatMap((balancerHost): readonly Op[] => {
    if (!runtime)
      return isBalancerRunning(spec, balancerHost, facts) && mayBeInPools(topology, host, products)
        ? activateConfigOps(renderBalancerConfig(topology, spec, [host]), balancerHost)
        : []
    const servers = listPoolEntriesOfHost(runtime, facts, balancerHost, host, products)
    if (servers.length === 0) return []
    return [
      { ...runtime.setState('drain', servers), on: balancerHost },
      { ...runtime.waitUntilIdle(servers, TRANSFERS_SECONDS), on: balancerHost },
    ]
  })
}

/** Returns operations that undo `takeOutOfBalancers` and wait until the host gets clients again. */
export function putBackIntoBalancers(
  topology: Topology,
  facts: Facts,
  host: HostName,
  products: readonly PoolProduct[] = ['dtr'],
): readonly Op[] {
  const spec = topology.loadBalancer
  if (spec === undefined) return []
  if (spec.kind === 'external')
    return listExternalBalancerMemberships(topology, spec, facts, host, products).flatMap(member =>
      buildAddAndAwaitOps(spec, member),
    )
  const { runtime } = balancerPrograms[spec.kind]
  return spec.hosts.flatMap((balancerHost): readonly Op[] => {
    if (!runtime)
      return isBalancerRunning(spec, balancerHost, facts) && mayBeInPools(topology, host, products)
        ? activateConfigOps(renderBalancerConfig(topology, spec), balancerHost)
        : []
    const servers = listPoolEntriesOfHost(runtime, facts, balancerHost, host, products)
    if (servers.length === 0) return []
    // Wait until the host is up again. Do not wait in a pool where the host was already down before the drain.
    const serverStates = readServerStates(runtime, balancerHost, facts)
    const pools = servers.map(getPoolName).filter(pool => serverStates?.[pool]?.[host] !== 'down')
    const upChecks = buildHostUpInPoolsChecks(runtime, balancerHost, pools, host)
    return [
      { ...runtime.setState('ready', servers), on: balancerHost },
      ...(upChecks.length === 0 ? [] : [{ await: upChecks, withinSeconds: 120 }]),
    ]
  })
}

const getPoolName = (poolSlashHost: string): string => poolSlashHost.split('/')[0] ?? ''

function buildHostUpInPoolsChecks(
  runtime: RuntimeApi,
  balancerHost: HostName,
  pools: readonly string[],
  host: HostName,
): readonly Check[] {
  const servers = Object.fromEntries(pools.map(pool => [pool, { [host]: 'up' }]))
  return pools.length === 0 ? [] : [{ ...factQuery(runtime.fact, balancerHost), is: { servers } }]
}

/**
 * Returns checks that the load balancers send clients to a host. Every step that drains a host needs these checks.
 * Without them, a resumed run would consider the step done while the host is still drained.
 */
export function buildInServiceChecks(
  topology: Topology,
  facts: Facts,
  host: HostName,
  products: readonly PoolProduct[] = ['dtr'],
): readonly Check[] {
  const spec = topology.loadBalancer
  if (spec === undefined) return []
  if (spec.kind === 'external') {
    const hasMembers = (product: PoolProduct): boolean =>
      Object.keys(lookUpAnswer(externalMembersQuery(spec, product), facts) ?? {}).length > 0
    return products.filter(hasMembers).map(product => buildMemberListedCheck(spec, product, host))
  }
  const { runtime } = balancerPrograms[spec.kind]
  if (!runtime) return []
  return spec.hosts.flatMap((balancerHost): readonly Check[] => {
    const pools = listPoolEntriesOfHost(runtime, facts, balancerHost, host, products)
      .map(getPoolName)
      .filter(pool => !isBalancerCutOffFromPool(runtime, spec.hosts, facts, balancerHost, pool))
    return buildHostUpInPoolsChecks(runtime, balancerHost, pools, host)
  })
}

/**
 * True if this load balancer reaches no server of the pool, although another load balancer does.
 * The fault then lies with this load balancer, so it is pointless to wait until it reports a server as up.
 */
export function isBalancerCutOffFromPool(
  runtime: RuntimeApi,
  balancers: readonly HostName[],
  facts: Facts,
  balancerHost: HostName,
  pool: string,
): boolean {
  const hasServerUp = (balancer: HostName): boolean =>
    Object.values(readServerStates(runtime, balancer, facts)?.[pool] ?? {}).includes('up')
  return !hasServerUp(balancerHost) && balancers.some(hasServerUp)
}

/** Returns the host's entries in the pools of a running load balancer. They are sorted, so that the plan is reproducible. */
function listPoolEntriesOfHost(
  runtime: RuntimeApi,
  facts: Facts,
  balancerHost: HostName,
  host: HostName,
  products: readonly PoolProduct[],
): readonly string[] {
  return Object.entries(readServerStates(runtime, balancerHost, facts) ?? {})
    .filter(([pool]) => products.some(product => pool.startsWith(product)))
    .filter(([, states]) => states[host] !== undefined)
    .map(([pool]) => `${pool}/${host}`)
    .sort()
}

/** NGINX does not report its servers, so guess from the playbook whether it sends clients to this host. */
function mayBeInPools(topology: Topology, host: HostName, products: readonly PoolProduct[]): boolean {
  const asksOnlyAboutDtr = products.every(product => product === 'dtr')
  const mayDtrPoolHaveAnyFormerReplica = topology.loadBalancer?.dtr !== undefined
  if (asksOnlyAboutDtr) return mayDtrPoolHaveAnyFormerReplica
  return listPoolsOfHost(topology, host).some(pool => products.includes(pool.product))
}

function isBalancerRunning({ kind }: ManagedSpec, balancerHost: HostName, facts: Facts): boolean {
  return !!lookUpAnswer(balancerQuery(kind, balancerHost), facts)
}

function listExternalBalancerMemberships(
  topology: Topology,
  spec: ExternalSpec,
  facts: Facts,
  host: HostName,
  products: readonly PoolProduct[],
): readonly ExternalMember[] {
  const address = topology.hosts[host]?.address ?? host
  return products
    .filter(product => lookUpAnswer(externalMembersQuery(spec, product), facts)?.[host])
    .map(product => ({ product, host, address, port: findServerPort(topology, product, host) }))
}

export function buildExternalBalancerOp(
  spec: ExternalSpec,
  verb: 'add' | 'remove',
  member: ExternalMember,
): Op {
  return { ...buildAddOrRemoveServerOp(spec, verb, member.product, member), on: spec.host }
}

function buildAddAndAwaitOps(spec: ExternalSpec, member: ExternalMember): readonly Op[] {
  const isListed = buildMemberListedCheck(spec, member.product, member.host)
  return [buildExternalBalancerOp(spec, 'add', member), { await: [isListed], withinSeconds: 60 }]
}

export function buildReloadAndEnableOps(topology: Topology, facts: Facts, host: HostName): readonly Op[] {
  const spec = topology.loadBalancer
  if (!spec?.dtr) return []
  if (spec.kind === 'external') return enableHostOps(topology, host)
  const { runtime } = balancerPrograms[spec.kind]
  return spec.hosts.flatMap((balancerHost): readonly Op[] => {
    if (!isBalancerRunning(spec, balancerHost, facts)) return []
    const reload = activateConfigOps(renderBalancerConfig(topology, spec), balancerHost)
    if (!runtime) return reload
    const hostPools = listPoolsOfHost(topology, host)
    const servers = hostPools.map(pool => `${pool.name}/${host}`)
    return [
      ...reload,
      { ...runtime.setState('ready', servers), on: balancerHost },
      { await: [serversInStateCheck(runtime, balancerHost, hostPools, 'up', host)], withinSeconds: 120 },
    ]
  })
}

export function buildBalancerConfigChecksForDtr(topology: Topology, facts: Facts): readonly Check[] {
  const spec = findManagedBalancer(topology)
  if (!spec?.dtr) return []
  return spec.hosts
    .filter(balancerHost => isBalancerRunning(spec, balancerHost, facts))
    .flatMap(balancerHost => configLoadedChecks(balancerHost, renderBalancerConfig(topology, spec)))
}

/**
 * Returns checks that NGINX is back on its normal configuration after a drain, for which it loads a temporary configuration.
 * NGINX reports no server states, so those cannot be checked.
 * Only load balancers that had the playbook's configuration before the drain are checked.
 */
export function buildConfigRestoredAfterDrainChecks(topology: Topology, facts: Facts): readonly Check[] {
  const spec = findManagedBalancer(topology)
  const drainsByEditingConfig = spec !== undefined && !balancerPrograms[spec.kind].runtime
  if (!drainsByEditingConfig) return []
  return spec.hosts.flatMap(balancerHost => {
    const playbookConfigChecks = configLoadedChecks(balancerHost, renderBalancerConfig(topology, spec))
    const isLoadedBeforeDrain = playbookConfigChecks.every(check => checkHolds(check, facts))
    return isLoadedBeforeDrain ? playbookConfigChecks : []
  })
}

/** Time allowed for running pushes and pulls to finish before a replica is stopped. */
const TRANSFERS_SECONDS = 120

function findServerPort({ dtr, registry, ucp }: Topology, product: PoolProduct, host: HostName): number {
  if (product === 'registry') return registry?.port ?? 443
  if (product === 'ucp') return ucp?.controllerPort ?? 443
  return dtr?.replicas.find(replica => replica.host === host)?.httpsPort ?? 443
}
