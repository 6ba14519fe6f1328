import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { buildExternalBalancerOp, isBalancerCutOffFromPool, takeOutOfBalancers } from './drain.ts'
import { balancerQuery, externalMembersQuery, buildMemberListedCheck, serversInStateCheck } from './facts.ts'
import { activateConfigOps } from './managed.ts'
import type { Pool } from './pool.ts'
import { type ExternalSpec, type ManagedSpec, listPools } from './pools.ts'
import type { RuntimeApi } from './program.ts'
import { balancerPrograms } from './programs.ts'
import { configLoadedChecks, renderBalancerConfig } from './renderConfig.ts'

/** A snapshot of a balancer pool during a rolling change, with the port that each server uses at that time. */
export interface PoolState {
  readonly pool: Pool
  /** Servers to which the load balancer must send no clients. */
  readonly drained: readonly HostName[]
}

/** The state of a pool before and after one of its servers is restarted. */
export interface Restart {
  readonly host: HostName
  readonly before: PoolState
  readonly after: PoolState
}

/** Load balancer operations to run before and after a server's restart. Stopped or unreachable balancers are skipped. */
export interface BalancerOps {
  readonly takeOut: readonly Op[]
  /**
   * Operations that put the restarted server back into the load balancer.
   * They also drain any other servers whose old settings are incompatible with the restarted server's new settings.
   */
  readonly putBack: readonly Op[]
  /** Checks that the load balancer sends clients to the restarted server. */
  readonly inService: readonly Check[]
  /**
   * Checks that the load balancer has loaded the temporary configuration for this server's restart.
   * They stop passing when the next server's restart loads another configuration.
   */
  readonly leaves: readonly Check[]
}

export function planDrainAroundRestart(topology: Topology, facts: Facts, restart: Restart): BalancerOps {
  const spec = topology.loadBalancer
  if (spec === undefined) return NO_OPS
  if (spec.kind === 'external') return planExternalRestartOps(spec, facts, restart)
  const isRunning = (balancerHost: HostName) => lookUpAnswer(balancerQuery(spec.kind, balancerHost), facts)
  const runningBalancers = spec.hosts.filter(isRunning)
  const { runtime } = balancerPrograms[spec.kind]
  if (runtime) return planRuntimeRestartOps(runtime, topology, spec, facts, runningBalancers, restart)
  const { host, before, after } = restart
  const drainedConfig = renderWithPool(topology, spec, { ...before, drained: [...before.drained, host] })
  const restoredConfig = renderWithPool(topology, spec, after)
  return {
    takeOut: runningBalancers.flatMap(balancerHost => activateConfigOps(drainedConfig, balancerHost)),
    putBack: runningBalancers.flatMap(balancerHost => activateConfigOps(restoredConfig, balancerHost)),
    inService: [],
    leaves: runningBalancers.flatMap(balancerHost => configLoadedChecks(balancerHost, restoredConfig)),
  }
}

export const NO_OPS: BalancerOps = { takeOut: [], putBack: [], inService: [], leaves: [] }

function planRuntimeRestartOps(
  runtime: RuntimeApi,
  topology: Topology,
  spec: ManagedSpec,
  facts: Facts,
  running: readonly HostName[],
  restart: Restart,
): BalancerOps {
  const { host, before, after } = restart
  const { pool } = after
  const config = renderWithPool(topology, spec, after)
  const doServersChange = JSON.stringify(before.pool.servers) !== JSON.stringify(pool.servers)
  // Reload HAProxy only if the restarted server is new or has changed. Other configuration changes are applied by a later step.
  const outdated = running.filter(balancerHost => {
    const state = lookUpAnswer(factQuery(runtime.fact, balancerHost), facts)
    const isServerUp = state?.servers[pool.name]?.[host] === 'up'
    return doServersChange || (!isServerUp && state?.description !== config.description)
  })
  const setState = (state: 'ready' | 'drain', hosts: readonly HostName[]): readonly Op[] => {
    if (hosts.length === 0) return []
    const servers = hosts.map(name => `${pool.name}/${name}`)
    return running.map(balancerHost => ({ ...runtime.setState(state, servers), on: balancerHost }))
  }
  const serverUpChecks = running
    .filter(balancerHost => !isBalancerCutOffFromPool(runtime, spec.hosts, facts, balancerHost, pool.name))
    .map(balancerHost => serversInStateCheck(runtime, balancerHost, [pool], 'up', host))
  return {
    takeOut: takeOutOfBalancers(topology, facts, host, [pool.product]),
    putBack: [
      ...outdated.flatMap(balancerHost => activateConfigOps(config, balancerHost)),
      ...setState('ready', [host]),
      ...(serverUpChecks.length === 0 ? [] : [{ await: serverUpChecks, withinSeconds: 120 }]),
      ...setState('drain', listNewlyDrained(restart)),
    ],
    inService: serverUpChecks,
    leaves: outdated.flatMap(balancerHost => configLoadedChecks(balancerHost, config)),
  }
}

function planExternalRestartOps(spec: ExternalSpec, facts: Facts, restart: Restart): BalancerOps {
  const { host, before, after } = restart
  const { product } = after.pool
  const members = lookUpAnswer(externalMembersQuery(spec, product), facts) ?? {}
  // Nothing to drain if the external load balancer has no servers yet. Later steps add the servers once all of them work.
  if (Object.keys(members).length === 0) return NO_OPS
  const command = (verb: 'add' | 'remove', { servers }: Pool, hosts: readonly HostName[]): readonly Op[] =>
    servers
      .filter(server => hosts.includes(server.host) && (verb === 'add' || members[server.host]))
      .map(server => buildExternalBalancerOp(spec, verb, { product, ...server }))
  const isListed = buildMemberListedCheck(spec, product, host)
  return {
    takeOut: command('remove', before.pool, [host]),
    putBack: [
      ...command('add', after.pool, [host]),
      { await: [isListed], withinSeconds: 60 },
      ...command('remove', after.pool, listNewlyDrained(restart)),
    ],
    inService: [isListed],
    leaves: [],
  }
}

function listNewlyDrained({ before, after }: Restart): readonly HostName[] {
  return after.drained.filter(host => !before.drained.includes(host))
}

function renderWithPool(topology: Topology, spec: ManagedSpec, { pool, drained }: PoolState) {
  const allPools = listPools(topology).map(planned => (planned.name === pool.name ? pool : planned))
  return renderBalancerConfig(topology, spec, drained, allPools)
}
