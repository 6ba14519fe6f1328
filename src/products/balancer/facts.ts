import { execOp } from '../../os/steps.ts'
import { lookUpAnswer, factQuery, type Fact, type Facts, type TypedQuery } from '../../plan/fact.ts'
import type { Check, Command, HostName, Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { haproxyFact } from './haproxy.ts'
import { nginxFact } from './nginx.ts'
import type { Pool, Server } from './pool.ts'
import type { ExternalSpec, ManagedSpec } from './pools.ts'
import type { LoadedConfig, RuntimeApi, RuntimeState, ServerState } from './program.ts'
import { type ProgramName, programNames, balancerPrograms } from './programs.ts'

const externalMembersFact: Fact<{ readonly [host: HostName]: true }> = {
  name: 'loadBalancer.external',
  about:
    "The servers that an external load balancer lists for a product, according to the playbook's `list` command, args {product, argv}: {host: true}.",
  scope: 'cluster',
  probe: args => {
    const { argv, product } = args as { readonly argv: readonly string[]; readonly product: string }
    return { argv: labelUserCommandForExternalBalancer('list', product, '', argv) }
  },
  parse: exit => {
    if (exit.code !== 0) return undefined
    const lines = exit.stdout.split('\n').map(line => line.trim())
    return Object.fromEntries(lines.filter(Boolean).map(host => [host, true] as const))
  },
}

export const balancerFacts: readonly Fact[] = [
  ...programNames.map(name => balancerPrograms[name].fact),
  externalMembersFact,
]

export function haproxyQuery(host: HostName) {
  return factQuery(haproxyFact, host)
}

export function readServerStates(runtime: RuntimeApi, balancer: HostName, facts: Facts) {
  return lookUpAnswer(factQuery(runtime.fact, balancer), facts)?.servers
}

/** Returns the server states that each load balancer reports. Empty for NGINX and external balancers, which have no runtime API. */
export function readBalancerServerStates(
  spec: ManagedSpec | ExternalSpec | undefined,
  facts: Facts,
): readonly (RuntimeState | null | undefined)[] {
  if (spec === undefined || spec.kind === 'external') return []
  const { runtime } = balancerPrograms[spec.kind]
  return runtime ? spec.hosts.map(host => lookUpAnswer(factQuery(runtime.fact, host), facts)) : []
}

/** Lists the servers that any running balancer has in a pool. NGINX knows only addresses, which are mapped to host names if possible. */
export function listServersInBalancers(topology: Topology, facts: Facts, pool: string): readonly string[] {
  return [...new Set(listPoolEntries(topology, facts, pool).map(({ host }) => host))].sort()
}

/**
 * Lists the servers that each load balancer has in a pool, and whether each server may be getting clients.
 * NGINX does not report which servers are up, so all of its servers are assumed to get clients.
 */
export function listPoolEntries({ loadBalancer, hosts }: Topology, facts: Facts, pool: string) {
  if (loadBalancer === undefined || loadBalancer.kind === 'external') return []
  const toHostName = (address: string): string =>
    Object.keys(hosts).find(name => hosts[name]?.address === address) ?? address
  return loadBalancer.hosts.flatMap(balancer => {
    const states = lookUpAnswer(haproxyQuery(balancer), facts)?.servers[pool] ?? {}
    const addresses = lookUpAnswer(factQuery(nginxFact, balancer), facts)?.upstreams?.[pool] ?? []
    return [
      ...Object.entries(states).map(([host, state]) => ({ host, mayGetClients: state === 'up' })),
      ...addresses.map(address => ({ host: toHostName(address), mayGetClients: true })),
    ]
  })
}

/**
 * Returns the servers that were removed from the playbook, if they are the only servers of the pool that still get clients.
 * @param downHosts servers in the playbook that are known to be down, even if a load balancer reports them as up
 */
export function listFormerServersCarryingAllTraffic(
  topology: Topology,
  facts: Facts,
  pool: Pool,
  downHosts: readonly HostName[] = [],
): readonly string[] {
  const servingHosts = listPoolEntries(topology, facts, pool.name)
    .filter(({ host, mayGetClients }) => mayGetClients && !downHosts.includes(host))
    .map(({ host }) => host)
  const areAllFormerServers = pool.servers.every(wantedServer => !servingHosts.includes(wantedServer.host))
  return areAllFormerServers ? [...new Set(servingHosts)].sort() : []
}

/** Builds the query for the configuration that a balancer program has loaded. The answer is null if the program is not running. */
export function balancerQuery(kind: ProgramName, host: HostName): TypedQuery<LoadedConfig> {
  return factQuery(balancerPrograms[kind].fact, host)
}

export function queriesForUnchosenBalancerPrograms(
  { kind }: ManagedSpec,
  host: HostName,
): readonly TypedQuery<LoadedConfig>[] {
  return programNames.filter(name => name !== kind).map(name => balancerQuery(name, host))
}

/** Returns the load balancer program (HAProxy or NGINX) that still runs on the host although the playbook has switched to the other. */
export function findRunningProgramToReplace(
  { kind }: ManagedSpec,
  facts: Facts,
  host: HostName,
): ProgramName | undefined {
  return programNames.find(name => name !== kind && lookUpAnswer(balancerQuery(name, host), facts))
}

export function serversInStateCheck(
  runtime: RuntimeApi,
  balancer: HostName,
  pools: readonly Pool[],
  state: ServerState,
  onlyHost?: HostName,
): Check {
  const isChecked = ({ host }: Server): boolean => onlyHost === undefined || host === onlyHost
  const wantedStatesIn = (pool: Pool) =>
    Object.fromEntries(pool.servers.filter(isChecked).map(({ host }) => [host, state]))
  const servers = Object.fromEntries(pools.map(pool => [pool.name, wantedStatesIn(pool)]))
  return { ...factQuery(runtime.fact, balancer), is: { servers } }
}

function labelUserCommandForExternalBalancer(
  verb: 'add' | 'remove' | 'list',
  product: string,
  member: string,
  userCommand: readonly string[],
): readonly string[] {
  const labelsForPlanAndSimulator = [`runbook-balancer-${verb}`, product, member]
  const runUserCommandUnchanged = 'shift 2; exec "$@"'
  return ['sh', '-c', runUserCommandUnchanged, ...labelsForPlanAndSimulator, ...userCommand]
}

/** Extracts the user's own add or remove command from the wrapper that runbook put around it. Undefined for any other command. */
export function unwrapExternalBalancerCommand({ argv }: Command): Command | undefined {
  const [, , , label, _product, _member, ...command] = argv
  const isAddOrRemove = label === 'runbook-balancer-add' || label === 'runbook-balancer-remove'
  return isAddOrRemove ? { argv: command } : undefined
}

function fillPlaceholders(
  argv: readonly string[],
  values: { readonly [name: string]: string | number },
): readonly string[] {
  return argv.map(arg =>
    arg.replaceAll(/\{(product|host|address|port)\}/g, (placeholder, name: string) =>
      String(values[name] ?? placeholder),
    ),
  )
}

export function buildAddOrRemoveServerOp(
  spec: ExternalSpec,
  verb: 'add' | 'remove',
  product: string,
  server: Pick<Server, 'host' | 'address' | 'port'>,
): Op {
  const command = fillPlaceholders(spec[verb], { product, ...server })
  return execOp(labelUserCommandForExternalBalancer(verb, product, server.host, command), 120)
}

export function externalMembersQuery({ host, list }: ExternalSpec, product: string) {
  return factQuery(externalMembersFact, host, { argv: fillPlaceholders(list, { product }), product })
}

export function buildMemberListedCheck(spec: ExternalSpec, product: string, member: HostName): Check {
  return { ...externalMembersQuery(spec, product), is: { [member]: true } }
}
