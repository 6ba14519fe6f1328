import type { Facts } from '../../plan/fact.ts'
import type { HostName, Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { readServerStates } from './facts.ts'
import type { RuntimeApi } from './program.ts'
import { findRuntimeApi } from './programs.ts'

/**
 * Operations that keep clients away from DTR replicas while those restart.
 * Both lists are empty if HAProxy sees fewer than two healthy replicas.
 */
export interface Steering {
  readonly begin: readonly Op[]
  readonly end: readonly Op[]
}

/**
 * Builds operations that keep clients away from each DTR replica while DTR's installer restarts the replicas one by one.
 * Replicas that are already down are ignored.
 * @param first the replica that gets all clients at the start. Ideally, this is the replica that restarts last.
 * @param withinSeconds time after which all replicas get clients again, even if runbook has crashed
 */
export function steerDtrTraffic(
  topology: Topology,
  facts: Facts,
  first: HostName,
  withinSeconds: number,
): Steering {
  const spec = topology.loadBalancer
  const runtime = spec && findRuntimeApi(spec)
  if (!runtime || spec.kind === 'external') return { begin: [], end: [] }
  // Skip replicas that the playbook no longer lists. They may be gone from the load balancer by the time these operations run.
  const isInPlaybook = (server: string): boolean =>
    topology.dtr?.replicas.some(({ host }) => server.endsWith(`/${host}`)) === true
  const steerable = spec.hosts
    .map(on => ({ on, servers: listUpDtrServers(runtime, facts, on).filter(isInPlaybook) }))
    .filter(({ servers }) => {
      const hosts = new Set(servers.map(server => server.split('/')[1]))
      return hosts.has(first) && hosts.size > 1
    })
  return {
    begin: steerable.map(({ on, servers }) => ({
      ...runtime.startSteering(servers, first, withinSeconds),
      on,
    })),
    end: steerable.map(({ on, servers }) => ({ ...runtime.stopSteering(servers), on })),
  }
}

/** Returns the DTR servers that are up in HAProxy. The HTTPS pool comes first, because the traffic-steering script watches only the first pool. */
function listUpDtrServers(runtime: RuntimeApi, facts: Facts, balancerHost: HostName): readonly string[] {
  const serverStates = readServerStates(runtime, balancerHost, facts)
  return ['dtr_https', 'dtr_http'].flatMap(pool =>
    Object.entries(serverStates?.[pool] ?? {})
      .filter(([, state]) => state === 'up')
      .map(([host]) => `${pool}/${host}`)
      .sort(),
  )
}
