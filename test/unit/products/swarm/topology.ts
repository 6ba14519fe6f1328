import type { SwarmSpec, Topology } from '../../../../src/playbook/topology.ts'
import { platform } from '../ucp/topology.ts'

/** The platform's hosts with these nodes and no UCP. Managers and workers that it does not have get hosts of their own. */
export function plainSwarm(
  spec: Partial<SwarmSpec> = {},
  { hosts: _hosts, ...more }: Partial<Topology> = {},
): Topology {
  const { ucp: _ucp, dtr: _dtr, ...rest } = platform()
  const swarm: SwarmSpec = { managers: ['m1', 'm2', 'm3'], workers: ['w1', 'w2'], ...spec }
  const names = [...swarm.managers, ...swarm.workers]
  const hosts = Object.fromEntries(
    [...new Set([...Object.keys(rest.hosts), ...names])].map((name, i) => [
      name,
      rest.hosts[name] ?? {
        name,
        address: `10.0.1.${11 + i}`,
        port: 22,
        user: 'root',
        roles: [],
        sudo: 'no' as const,
      },
    ]),
  )
  return {
    ...rest,
    hosts,
    roles: { manager: swarm.managers, worker: swarm.workers },
    docker: { ...rest.docker, hosts: names },
    swarm,
    ...more,
  }
}
