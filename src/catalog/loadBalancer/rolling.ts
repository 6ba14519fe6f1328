import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { byWords, isCutOff, takeOut } from './bracket.ts'
import { askBalancer, askMembers, listed, serversAre } from './facts.ts'
import { activate } from './plays/managed.ts'
import { type ExternalSpec, type ManagedSpec, type Pool, pools } from './pools.ts'
import { activeChecks, rendered } from './rendered.ts'
import type { RuntimeApi } from './program.ts'
import { programs } from './programs.ts'

/** A pool at one moment of a rolling change: each server at the port that it has then. */
export interface PoolState {
  readonly pool: Pool
  /** Servers that must get no clients. */
  readonly drained: readonly HostName[]
}

/** The state of a pool before and after one of its servers is restarted. */
export interface Restart {
  readonly host: HostName
  readonly before: PoolState
  readonly after: PoolState
}

/** Balancer operations around the restart of a server. Balancers that are stopped or did not answer get none. */
export interface BalancerOps {
  readonly takeOut: readonly Op[]
  /** Waits until the server gets clients, then drains the servers that are incompatible with it. */
  readonly putBack: readonly Op[]
  /** Checks that the server gets clients. */
  readonly inService: readonly Check[]
  /** Checks for the configurations that `putBack` activates; the next restart may replace them. */
  readonly leaves: readonly Check[]
}

export function balancerOps(topology: Topology, facts: Facts, restart: Restart): BalancerOps {
  const spec = topology.loadBalancer
  if (spec === undefined) return NO_OPS
  if (spec.kind === 'external') return externalOps(spec, facts, restart)
  const running = spec.hosts.filter(on => answerTo(askBalancer(spec.kind, on), facts))
  const { runtime } = programs[spec.kind]
  if (runtime) return haproxyOps(runtime, topology, spec, facts, running, restart)
  const { host, before, after } = restart
  const drainedConfig = render(topology, spec, { ...before, drained: [...before.drained, host] })
  const restoredConfig = render(topology, spec, after)
  return {
    takeOut: running.flatMap(on => activate(drainedConfig, on)),
    putBack: running.flatMap(on => activate(restoredConfig, on)),
    inService: [],
    leaves: running.flatMap(on => activeChecks(on, spec, restoredConfig)),
  }
}

export const NO_OPS: BalancerOps = { takeOut: [], putBack: [], inService: [], leaves: [] }

function haproxyOps(
  runtime: RuntimeApi,
  topology: Topology,
  spec: ManagedSpec,
  facts: Facts,
  running: readonly HostName[],
  restart: Restart,
): BalancerOps {
  const { host, before, after } = restart
  const { pool } = after
  const config = render(topology, spec, after)
  const isMoving = JSON.stringify(before.pool.servers) !== JSON.stringify(pool.servers)
  // Reload only if the restart needs it. Other configuration changes are left to the balancer's own step.
  const outdated = running.filter(on => {
    const state = answerTo(ask(runtime.fact, on), facts)
    return (
      isMoving || (state?.servers[pool.name]?.[host] !== 'up' && state?.description !== config.description)
    )
  })
  const setState = (state: 'ready' | 'drain', hosts: readonly HostName[]): readonly Op[] => {
    const servers = hosts.map(name => `${pool.name}/${name}`)
    return hosts.length === 0 ? [] : running.map(on => ({ ...runtime.setState(state, servers), on }))
  }
  const isUp = running
    .filter(on => !isCutOff(runtime, spec.hosts, facts, on, pool.name))
    .map(on => serversAre(runtime, on, [pool], 'up', host))
  return {
    takeOut: takeOut(topology, facts, host, [pool.product]),
    putBack: [
      ...outdated.flatMap(on => activate(config, on)),
      ...setState('ready', [host]),
      ...(isUp.length === 0 ? [] : [{ await: isUp, withinSeconds: 120 }]),
      ...setState('drain', newlyDrained(restart)),
    ],
    inService: isUp,
    leaves: outdated.flatMap(on => activeChecks(on, spec, config)),
  }
}

function externalOps(spec: ExternalSpec, facts: Facts, restart: Restart): BalancerOps {
  const { host, before, after } = restart
  const { product } = after.pool
  const members = answerTo(askMembers(spec, product), facts) ?? {}
  // An empty balancer is filled later by its own steps, once all members work.
  if (Object.keys(members).length === 0) return NO_OPS
  const command = (verb: 'add' | 'remove', { servers }: Pool, hosts: readonly HostName[]): readonly Op[] =>
    servers
      .filter(server => hosts.includes(server.host) && (verb === 'add' || members[server.host]))
      .map(server =>
        byWords(spec, verb, { product, address: server.address, port: server.port }, server.host),
      )
  const isListed = listed(spec, product, host)
  return {
    takeOut: command('remove', before.pool, [host]),
    putBack: [
      ...command('add', after.pool, [host]),
      { await: [isListed], withinSeconds: 60 },
      ...command('remove', after.pool, newlyDrained(restart)),
    ],
    inService: [isListed],
    leaves: [],
  }
}

function newlyDrained({ before, after }: Restart): readonly HostName[] {
  return after.drained.filter(host => !before.drained.includes(host))
}

function render(topology: Topology, spec: ManagedSpec, { pool, drained }: PoolState) {
  const allPools = pools(topology).map(planned => (planned.name === pool.name ? pool : planned))
  return rendered(topology, spec, drained, allPools)
}
