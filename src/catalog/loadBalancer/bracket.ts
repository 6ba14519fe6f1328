import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { askBalancer, askMembers, filled, listed, named, serversAre } from './facts.ts'
import { activate } from './plays/managed.ts'
import { type ExternalSpec, isMain, type ManagedSpec, type Pool, pools } from './pools.ts'
import { activeChecks, rendered } from './rendered.ts'
import type { RuntimeApi } from './program.ts'
import { findRuntimeApi, programs } from './programs.ts'

/**
 * Returns operations that drain a host from every pool of the playbook: through the balancer's runtime API, by reloading with the server
 * marked down, or with the external balancer's `remove` command. Open connections continue.
 */
export function drain(topology: Topology, host: HostName): readonly Op[] {
  return turn(topology, host, 'out')
}

export function isMember(topology: Topology, host: HostName): boolean {
  return listPoolsOfHost(topology, host).length > 0
}

function listPoolsOfHost(topology: Topology, host: HostName): readonly Pool[] {
  return pools(topology).filter(pool => pool.servers.some(server => server.host === host))
}

/** Returns checks that the host is drained. Empty if the balancer does not report server states. */
export function isDrained(topology: Topology, host: HostName): readonly Check[] {
  const spec = topology.loadBalancer
  const runtime = spec && findRuntimeApi(spec)
  if (!runtime || spec.kind === 'external') return []
  const hostPools = listPoolsOfHost(topology, host)
  return spec.hosts.map(on => serversAre(runtime, on, hostPools, 'drain', host))
}

/** Returns operations that re-enable a drained host and, if the balancer reports server states, wait until the host is up. */
export function enable(topology: Topology, host: HostName): readonly Op[] {
  return turn(topology, host, 'in')
}

function turn(topology: Topology, host: HostName, direction: 'in' | 'out'): readonly Op[] {
  const spec = topology.loadBalancer
  const hostPools = listPoolsOfHost(topology, host)
  if (!spec || hostPools.length === 0) return []
  if (spec.kind === 'external') {
    return hostPools.filter(isMain).flatMap(pool => byCommand(spec, pool, host, direction))
  }
  const { runtime } = programs[spec.kind]
  return spec.hosts.flatMap((on): readonly Op[] => {
    if (!runtime) return activate(rendered(topology, spec, direction === 'out' ? [host] : []), on)
    const servers = hostPools.map(pool => `${pool.name}/${host}`)
    const state = direction === 'out' ? 'drain' : 'ready'
    return [
      { ...runtime.setState(state, servers), on },
      {
        await: [serversAre(runtime, on, hostPools, direction === 'out' ? 'drain' : 'up', host)],
        withinSeconds: direction === 'out' ? 10 : 120,
      },
    ]
  })
}

function byCommand(spec: ExternalSpec, pool: Pool, host: HostName, direction: 'in' | 'out'): readonly Op[] {
  const server = pool.servers.find(candidate => candidate.host === host)
  if (!server) return []
  const op = byWords(spec, direction === 'in' ? 'add' : 'remove', { product: pool.product, ...server }, host)
  return direction === 'in' ? [op, { await: [listed(spec, pool.product, host)], withinSeconds: 60 }] : [op]
}

type Front = Pool['product']

/**
 * Returns operations that drain a host from the running balancers and wait for its transfers to finish. Uses the observed pools, so it also
 * works for a host that the playbook no longer lists.
 */
export function takeOut(
  topology: Topology,
  facts: Facts,
  host: HostName,
  products: readonly Front[] = ['dtr'],
): readonly Op[] {
  const spec = topology.loadBalancer
  if (spec === undefined) return []
  if (spec.kind === 'external')
    return externalMembers(topology, spec, facts, host, products).map(member =>
      byWords(spec, 'remove', member, host),
    )
  const { runtime } = programs[spec.kind]
  return spec.hosts.flatMap((on): readonly Op[] => {
    if (!runtime)
      return knownToNginx(topology, spec, facts, on, host, products)
        ? activate(rendered(topology, spec, [host]), on)
        : []
    const servers = knownServers(runtime, facts, on, host, products)
    if (servers.length === 0) return []
    return [
      { ...runtime.setState('drain', servers), on },
      { ...runtime.waitUntilIdle(servers, TRANSFERS_SECONDS), on },
    ]
  })
}

/** Returns operations that undo `takeOutOfBalancers` and wait until the host gets clients again. */
export function putBack(
  topology: Topology,
  facts: Facts,
  host: HostName,
  products: readonly Front[] = ['dtr'],
): readonly Op[] {
  const spec = topology.loadBalancer
  if (spec === undefined) return []
  if (spec.kind === 'external')
    return externalMembers(topology, spec, facts, host, products).flatMap((member): readonly Op[] => [
      byWords(spec, 'add', member, host),
      { await: [listed(spec, member.product, host)], withinSeconds: 60 },
    ])
  const { runtime } = programs[spec.kind]
  return spec.hosts.flatMap((on): readonly Op[] => {
    if (!runtime)
      return knownToNginx(topology, spec, facts, on, host, products)
        ? activate(rendered(topology, spec), on)
        : []
    const servers = knownServers(runtime, facts, on, host, products)
    if (servers.length === 0) return []
    // Do not wait for servers that were already down before the drain.
    const serverStates = answerTo(ask(runtime.fact, on), facts)?.servers
    const up = servers
      .map(server => server.split('/')[0] ?? '')
      .filter(pool => serverStates?.[pool]?.[host] !== 'down')
    const expected = Object.fromEntries(up.map(pool => [pool, { [host]: 'up' }]))
    const servesAgain: Check = { ...ask(runtime.fact, on), is: { servers: expected } }
    return [
      { ...runtime.setState('ready', servers), on },
      ...(up.length === 0 ? [] : [{ await: [servesAgain], withinSeconds: 120 }]),
    ]
  })
}

/**
 * Returns checks that the running balancers send clients to a host. A step that drains a host needs them in its goal, or `resume` would count
 * the step as done while the host is still drained. Empty if the balancer does not report server states.
 */
export function isInService(
  topology: Topology,
  facts: Facts,
  host: HostName,
  products: readonly Front[] = ['dtr'],
): readonly Check[] {
  const spec = topology.loadBalancer
  if (spec === undefined) return []
  if (spec.kind === 'external')
    return products
      .filter(product => Object.keys(answerTo(askMembers(spec, product), facts) ?? {}).length > 0)
      .map(product => listed(spec, product, host))
  const { runtime } = programs[spec.kind]
  if (!runtime) return []
  return spec.hosts.flatMap((on): readonly Check[] => {
    const names = knownServers(runtime, facts, on, host, products)
      .map(server => server.split('/')[0] ?? '')
      .filter(pool => !isCutOff(runtime, spec.hosts, facts, on, pool))
    const servers = Object.fromEntries(names.map(pool => [pool, { [host]: 'up' }]))
    return names.length === 0 ? [] : [{ ...ask(runtime.fact, on), is: { servers } }]
  })
}

/** True if this balancer reaches no server of the pool while another balancer does. Waiting for a server to come up there is pointless. */
export function isCutOff(
  runtime: RuntimeApi,
  balancers: readonly HostName[],
  facts: Facts,
  on: HostName,
  pool: string,
): boolean {
  const reachesAny = (balancer: HostName): boolean =>
    Object.values(answerTo(ask(runtime.fact, balancer), facts)?.servers[pool] ?? {}).includes('up')
  return !reachesAny(on) && balancers.some(reachesAny)
}

/** Returns `pool/host` for each pool of the running balancer that has the host. Sorted, so that live and saved facts give the same plan. */
function knownServers(
  runtime: RuntimeApi,
  facts: Facts,
  on: HostName,
  host: HostName,
  products: readonly Front[],
): readonly string[] {
  return Object.entries(answerTo(ask(runtime.fact, on), facts)?.servers ?? {})
    .filter(
      ([pool, states]) => products.some(product => pool.startsWith(product)) && states[host] !== undefined,
    )
    .map(([pool]) => `${pool}/${host}`)
    .sort()
}

/** For balancers that do not report their servers: true if the balancer is running and the playbook suggests that it serves the host. */
function knownToNginx(
  topology: Topology,
  spec: ManagedSpec,
  facts: Facts,
  on: HostName,
  host: HostName,
  products: readonly Front[],
): boolean {
  if (!answerTo(askBalancer(spec.kind, on), facts)) return false
  if (products.every(product => product === 'dtr')) return topology.loadBalancer?.dtr !== undefined
  return listPoolsOfHost(topology, host).some(pool => products.includes(pool.product))
}

interface ExternalMember {
  readonly product: Front
  readonly address: string
  readonly port: number
}

/** Returns the entries that the external balancer currently lists for a host. */
function externalMembers(
  topology: Topology,
  spec: ExternalSpec,
  facts: Facts,
  host: HostName,
  products: readonly Front[],
): readonly ExternalMember[] {
  const address = topology.hosts[host]?.address ?? host
  return products
    .filter(product => answerTo(askMembers(spec, product), facts)?.[host])
    .map(product => ({ product, address, port: portOf(topology, product, host) }))
}

export function byWords(
  spec: ExternalSpec,
  verb: 'add' | 'remove',
  member: ExternalMember,
  host: HostName,
): Op {
  const args = filled(spec[verb], { ...member, host })
  return { exec: { argv: named(verb, member.product, host, args) }, timeoutSeconds: 120, on: spec.host }
}

/** Returns operations that load the topology's pools into the running balancers and re-enable the host. */
export function renew(topology: Topology, facts: Facts, host: HostName): readonly Op[] {
  const spec = topology.loadBalancer
  if (!spec?.dtr) return []
  if (spec.kind === 'external') return enable(topology, host)
  const { runtime } = programs[spec.kind]
  return spec.hosts.flatMap((on): readonly Op[] => {
    if (!answerTo(askBalancer(spec.kind, on), facts)) return []
    const reload = activate(rendered(topology, spec), on)
    if (!runtime) return reload
    const hostPools = listPoolsOfHost(topology, host)
    const servers = hostPools.map(pool => `${pool.name}/${host}`)
    return [
      ...reload,
      { ...runtime.setState('ready', servers), on },
      { await: [serversAre(runtime, on, hostPools, 'up', host)], withinSeconds: 120 },
    ]
  })
}

/** Returns checks that the running balancers have loaded the topology's configuration. */
export function renewed(topology: Topology, facts: Facts): readonly Check[] {
  const spec = topology.loadBalancer
  if (!spec?.dtr || spec.kind === 'external') return []
  return spec.hosts
    .filter(on => answerTo(askBalancer(spec.kind, on), facts))
    .flatMap(on => activeChecks(on, spec, rendered(topology, spec)))
}

/** Time allowed for open transfers to finish before a replica is stopped. */
const TRANSFERS_SECONDS = 120

function portOf({ dtr, registry, ucp }: Topology, product: Front, host: HostName): number {
  if (product === 'registry') return registry?.port ?? 443
  if (product === 'ucp') return ucp?.controllerPort ?? 443
  return dtr?.replicas.find(replica => replica.host === host)?.httpsPort ?? 443
}
