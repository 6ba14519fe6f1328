import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { HostName, Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { RuntimeApi } from './program.ts'
import { findRuntimeApi } from './programs.ts'

/** Operations that start and stop diverting clients from restarting DTR replicas. Empty unless HAProxy has two replicas up. */
export interface Steering {
  readonly begin: readonly Op[]
  readonly end: readonly Op[]
}

/**
 * Steers clients away from DTR replicas while DTR's installer restarts them one by one. Servers that are not up are left alone.
 * @param first the replica that serves until another one has restarted; ideally the last to restart
 * @param withinSeconds timeout after which steering ends even if runbook has died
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
  const steerable = spec.hosts
    .map(balancerHost => ({ on: balancerHost, servers: listUpDtrServers(runtime, facts, balancerHost) }))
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

/** Returns `pool/host` for DTR's servers that are up. The HTTPS pool is first, since the steering script watches the first pool. */
function listUpDtrServers(runtime: RuntimeApi, facts: Facts, balancerHost: HostName): readonly string[] {
  const serverStates = lookUpAnswer(factQuery(runtime.fact, balancerHost), facts)?.servers
  return ['dtr_https', 'dtr_http'].flatMap(pool =>
    Object.entries(serverStates?.[pool] ?? {})
      .filter(([, state]) => state === 'up')
      .map(([host]) => `${pool}/${host}`)
      .sort(),
  )
}
