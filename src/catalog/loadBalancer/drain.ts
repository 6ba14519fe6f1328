import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  askBalancer,
  askExternalMembers,
  fillPlaceholders,
  buildMemberListedCheck,
  labelExternalCommand,
  serversInStateCheck,
} from './facts.ts'
import { activateConfigOps } from './plays/managed.ts'
import { type ExternalSpec, isMainPool, type ManagedSpec, type Pool, listPools } from './pools.ts'
import { configLoadedChecks, renderBalancerConfig } from './renderConfig.ts'
import type { RuntimeApi } from './program.ts'
import { findRuntimeApi, programs } from './programs.ts'

/**
 * Returns operations that drain a host from every pool of the playbook: through the balancer's runtime API, by reloading with the server
 * marked down, or with the external balancer's `remove` command. Open connections continue.
 */
export function drainHostOps(topology: Topology, host: HostName): readonly Op[] {
  return buildSwitchHostOps(topology, host, 'out')
}

export function isPoolMember(topology: Topology, host: HostName): boolean {
  return listPoolsOfHost(topology, host).length > 0
}

function listPoolsOfHost(topology: Topology, host: HostName): readonly Pool[] {
  return listPools(topology).filter(pool => pool.servers.some(server => server.host === host))
}

/** Returns checks that the host is drained. Empty if the balancer does not report server states. */
export function hostDrainedChecks(topology: Topology, host: HostName): readonly Check[] {
  const spec = topology.loadBalancer
  const runtime = spec && findRuntimeApi(spec)
  if (!runtime || spec.kind === 'external') return []
  const hostPools = listPoolsOfHost(topology, host)
  return spec.hosts.map(balancerHost => serversInStateCheck(runtime, balancerHost, hostPools, 'drain', host))
}

/** Returns operations that re-enable a drained host and, if the balancer reports server states, wait until the host is up. */
export function enableHostOps(topology: Topology, host: HostName): readonly Op[] {
  return buildSwitchHostOps(topology, host, 'in')
}

function buildSwitchHostOps(topology: Topology, host: HostName, direction: 'in' | 'out'): readonly Op[] {
  const spec = topology.loadBalancer
  const hostPools = listPoolsOfHost(topology, host)
  if (!spec || hostPools.length === 0) return []
  if (spec.kind === 'external') {
    return hostPools
      .filter(isMainPool)
      .flatMap(pool => buildSwitchExternalMemberOps(spec, pool, host, direction))
  }
  const { runtime } = programs[spec.kind]
  return spec.hosts.flatMap((balancerHost): readonly Op[] => {
    if (!runtime)
      return activateConfigOps(
        renderBalancerConfig(topology, spec, direction === 'out' ? [host] : []),
        balancerHost,
      )
    const servers = hostPools.map(pool => `${pool.name}/${host}`)
    const state = direction === 'out' ? 'drain' : 'ready'
    return [
      { ...runtime.setState(state, servers), on: balancerHost },
      {
        await: [
          serversInStateCheck(runtime, balancerHost, hostPools, direction === 'out' ? 'drain' : 'up', host),
        ],
        withinSeconds: direction === 'out' ? 10 : 120,
      },
    ]
  })
}

function buildSwitchExternalMemberOps(
  spec: ExternalSpec,
  pool: Pool,
  host: HostName,
  direction: 'in' | 'out',
): readonly Op[] {
  const server = pool.servers.find(candidate => candidate.host === host)
  if (!server) return []
  const op = buildExternalBalancerOp(
    spec,
    direction === 'in' ? 'add' : 'remove',
    { product: pool.product, ...server },
    host,
  )
  return direction === 'in'
    ? [op, { await: [buildMemberListedCheck(spec, pool.product, host)], withinSeconds: 60 }]
    : [op]
}

type PoolProduct = Pool['product']

/**
 * Returns operations that drain a host from the running balancers and wait for its transfers to finish. Uses the observed pools, so it also
 * works for a host that the playbook no longer lists.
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
    return listExternalMemberships(topology, spec, facts, host, products).map(member =>
      buildExternalBalancerOp(spec, 'remove', member, host),
    )
  const { runtime } = programs[spec.kind]
  return spec.hosts.flatMap((balancerHost): readonly Op[] => {
    if (!runtime)
      return isPresumedPoolMember(topology, spec, facts, balancerHost, host, products)
        ? activateConfigOps(renderBalancerConfig(topology, spec, [host]), balancerHost)
        : []
    const servers = listServersOfHost(runtime, facts, balancerHost, host, products)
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
    return listExternalMemberships(topology, spec, facts, host, products).flatMap((member): readonly Op[] => [
      buildExternalBalancerOp(spec, 'add', member, host),
      { await: [buildMemberListedCheck(spec, member.product, host)], withinSeconds: 60 },
    ])
  const { runtime } = programs[spec.kind]
  return spec.hosts.flatMap((balancerHost): readonly Op[] => {
    if (!runtime)
      return isPresumedPoolMember(topology, spec, facts, balancerHost, host, products)
        ? activateConfigOps(renderBalancerConfig(topology, spec), balancerHost)
        : []
    const servers = listServersOfHost(runtime, facts, balancerHost, host, products)
    if (servers.length === 0) return []
    // Do not wait for servers that were already down before the drain.
    const serverStates = lookUpAnswer(factQuery(runtime.fact, balancerHost), facts)?.servers
    const up = servers
      .map(server => server.split('/')[0] ?? '')
      .filter(pool => serverStates?.[pool]?.[host] !== 'down')
    const expected = Object.fromEntries(up.map(pool => [pool, { [host]: 'up' }]))
    const servesAgain: Check = { ...factQuery(runtime.fact, balancerHost), is: { servers: expected } }
    return [
      { ...runtime.setState('ready', servers), on: balancerHost },
      ...(up.length === 0 ? [] : [{ await: [servesAgain], withinSeconds: 120 }]),
    ]
  })
}

/**
 * Returns checks that the running balancers send clients to a host.
 * Empty if the balancer does not report server states.
 * A step that drains a host must include these checks, or `resume` would count it as done while the host is still
 * drained.
 */
export function buildInServiceChecks(
  topology: Topology,
  facts: Facts,
  host: HostName,
  products: readonly PoolProduct[] = ['dtr'],
): readonly Check[] {
  const spec = topology.loadBalancer
  if (spec === undefined) return []
  if (spec.kind === 'external')
    return products
      .filter(product => Object.keys(lookUpAnswer(askExternalMembers(spec, product), facts) ?? {}).length > 0)
      .map(product => buildMemberListedCheck(spec, product, host))
  const { runtime } = programs[spec.kind]
  if (!runtime) return []
  return spec.hosts.flatMap((balancerHost): readonly Check[] => {
    const names = listServersOfHost(runtime, facts, balancerHost, host, products)
      .map(server => server.split('/')[0] ?? '')
      .filter(pool => !isBalancerCutOffFromPool(runtime, spec.hosts, facts, balancerHost, pool))
    const servers = Object.fromEntries(names.map(pool => [pool, { [host]: 'up' }]))
    return names.length === 0 ? [] : [{ ...factQuery(runtime.fact, balancerHost), is: { servers } }]
  })
}

/**
 * True if this balancer reaches no server of the pool while another balancer does.
 * Waiting for its health checks is then pointless.
 */
export function isBalancerCutOffFromPool(
  runtime: RuntimeApi,
  balancers: readonly HostName[],
  facts: Facts,
  balancerHost: HostName,
  pool: string,
): boolean {
  const hasServerUp = (balancer: HostName): boolean =>
    Object.values(lookUpAnswer(factQuery(runtime.fact, balancer), facts)?.servers[pool] ?? {}).includes('up')
  return !hasServerUp(balancerHost) && balancers.some(hasServerUp)
}

/** Returns `pool/host` for each pool of the running balancer that has the host. Sorted, so that live and saved facts give the same plan. */
function listServersOfHost(
  runtime: RuntimeApi,
  facts: Facts,
  balancerHost: HostName,
  host: HostName,
  products: readonly PoolProduct[],
): readonly string[] {
  return Object.entries(lookUpAnswer(factQuery(runtime.fact, balancerHost), facts)?.servers ?? {})
    .filter(
      ([pool, states]) => products.some(product => pool.startsWith(product)) && states[host] !== undefined,
    )
    .map(([pool]) => `${pool}/${host}`)
    .sort()
}

/**
 * True if the playbook suggests that a running balancer serves this host.
 * Used for balancers that do not report their servers.
 */
function isPresumedPoolMember(
  topology: Topology,
  spec: ManagedSpec,
  facts: Facts,
  balancerHost: HostName,
  host: HostName,
  products: readonly PoolProduct[],
): boolean {
  if (!lookUpAnswer(askBalancer(spec.kind, balancerHost), facts)) return false
  if (products.every(product => product === 'dtr')) return topology.loadBalancer?.dtr !== undefined
  return listPoolsOfHost(topology, host).some(pool => products.includes(pool.product))
}

interface ExternalMember {
  readonly product: PoolProduct
  readonly address: string
  readonly port: number
}

/** Returns the entries that the external balancer currently lists for a host. */
function listExternalMemberships(
  topology: Topology,
  spec: ExternalSpec,
  facts: Facts,
  host: HostName,
  products: readonly PoolProduct[],
): readonly ExternalMember[] {
  const address = topology.hosts[host]?.address ?? host
  return products
    .filter(product => lookUpAnswer(askExternalMembers(spec, product), facts)?.[host])
    .map(product => ({ product, address, port: findServerPort(topology, product, host) }))
}

export function buildExternalBalancerOp(
  spec: ExternalSpec,
  verb: 'add' | 'remove',
  member: ExternalMember,
  host: HostName,
): Op {
  const args = fillPlaceholders(spec[verb], { ...member, host })
  return {
    exec: { argv: labelExternalCommand(verb, member.product, host, args) },
    timeoutSeconds: 120,
    on: spec.host,
  }
}

/** Returns operations that load the topology's pools into the running balancers and re-enable the host. */
export function buildReloadAndEnableOps(topology: Topology, facts: Facts, host: HostName): readonly Op[] {
  const spec = topology.loadBalancer
  if (!spec?.dtr) return []
  if (spec.kind === 'external') return enableHostOps(topology, host)
  const { runtime } = programs[spec.kind]
  return spec.hosts.flatMap((balancerHost): readonly Op[] => {
    if (!lookUpAnswer(askBalancer(spec.kind, balancerHost), facts)) return []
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

/** Returns checks that the running balancers have loaded the topology's configuration. */
export function buildBalancerReloadedChecks(topology: Topology, facts: Facts): readonly Check[] {
  const spec = topology.loadBalancer
  if (!spec?.dtr || spec.kind === 'external') return []
  return spec.hosts
    .filter(balancerHost => lookUpAnswer(askBalancer(spec.kind, balancerHost), facts))
    .flatMap(balancerHost => configLoadedChecks(balancerHost, spec, renderBalancerConfig(topology, spec)))
}

/** Time allowed for open transfers to finish before a replica is stopped. */
const TRANSFERS_SECONDS = 120

function findServerPort({ dtr, registry, ucp }: Topology, product: PoolProduct, host: HostName): number {
  if (product === 'registry') return registry?.port ?? 443
  if (product === 'ucp') return ucp?.controllerPort ?? 443
  return dtr?.replicas.find(replica => replica.host === host)?.httpsPort ?? 443
}
