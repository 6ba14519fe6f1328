import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Simulation, PendingCommand } from '../../simulator/simulation.ts'
import { commandNotFound } from '../docker/errors.ts'
import { simulateLeaveStaleSwarm, findSwarmIfManagerWithQuorum } from '../docker/forceNewCluster.ts'
import { listContainersOnHost, isEngineUp, hasQuorum, findSwarmOfHost } from '../state/docker.ts'
import { getSimulatedUcp } from '../state/ucp.ts'

const ETCD_TAKES_MS = 30_000
const AUTH_TAKES_MS = 20_000

export function simulateUcpRepairScript(
  name: string,
  host: string,
  simulation: Simulation,
  removeUcpLeftovers: (simulation: Simulation, host: string) => Exit,
): Exit | PendingCommand | undefined {
  if (!['runbook-ucp-etcd-alone', 'runbook-ucp-auth-alone', 'runbook-ucp-clear'].includes(name))
    return undefined
  if (!isEngineUp(simulation, host)) return commandNotFound('docker')
  if (name === 'runbook-ucp-clear') {
    const leaveResult = simulateLeaveStaleSwarm(host, simulation)
    return leaveResult.stdout === '' ? removeUcpLeftovers(simulation, host) : leaveResult
  }
  if (!findSwarmIfManagerWithQuorum(simulation, host))
    return exit(1, '', 'Error response from daemon: The swarm does not have a leader.\n')
  const repairDatabase = (database: 'etcd' | 'auth', tookMs: number): PendingCommand => ({
    tookMs,
    finish: laterSimulation => {
      const ucp = getSimulatedUcp(laterSimulation)
      if (ucp?.stale) ucp.stale[database] = false
      if (ucp?.stale?.etcd === false && !ucp.stale.auth) delete ucp.stale
      return exit(0)
    },
  })
  return name === 'runbook-ucp-etcd-alone'
    ? repairDatabase('etcd', ETCD_TAKES_MS)
    : repairDatabase('auth', AUTH_TAKES_MS)
}

/** Simulates the health check of UCP's etcd. Errors go to stdout, as in the real script. */
export function simulateEtcdHealth(host: string, simulation: Simulation): Exit {
  const membership = findSwarmOfHost(simulation, host)
  const container = listContainersOnHost(simulation, host)['ucp-kv']
  if (!isEngineUp(simulation, host) || !container) return exit(1, 'Error: No such container: ucp-kv\n')
  if (container.exitCode !== null || container.startsMs > simulation.clockMs)
    return exit(1, 'Error response from daemon: Container ucp-kv is not running\n')
  const ucp = getSimulatedUcp(simulation)
  const healthy =
    membership !== undefined && hasQuorum(simulation, membership.swarm) && ucp?.stale?.etcd !== true
  const healthyOutput =
    'member 8e9e05c52164694d is healthy: got healthy result from https://198.51.100.11:12379\ncluster is healthy\n'
  const unhealthyOutput =
    'cluster may be unhealthy: failed to list members\nError:  client: etcd cluster is unavailable or misconfigured\n'
  return healthy ? exit(0, healthyOutput) : exit(1, unhealthyOutput)
}
