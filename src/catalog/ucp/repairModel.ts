import type { Exit } from '../../plan/fact.ts'
import type { Estate, PendingCommand } from '../../twin/estate.ts'
import {
  listContainersOnHost,
  isEngineUp,
  hasQuorum,
  findNodeOfHost,
  findSwarmOfHost,
} from '../docker/estate.ts'
import { commandNotFound } from '../docker/model.ts'
import { simulateLeaveStaleSwarm } from '../docker/forceNewClusterModel.ts'
import { exit } from '../os/model.ts'
import { getSimulatedUcp } from './estate.ts'

const ETCD_TAKES_MS = 30_000
const AUTH_TAKES_MS = 20_000

/** Simulates the scripts that repair UCP's databases. Returns undefined for any other script. */
export function simulateRepairScript(
  name: string,
  host: string,
  estate: Estate,
  removeUcpLeftovers: (estate: Estate, host: string) => Exit,
): Exit | PendingCommand | undefined {
  if (!['runbook-ucp-etcd-alone', 'runbook-ucp-auth-alone', 'runbook-ucp-clear'].includes(name))
    return undefined
  if (!isEngineUp(estate, host)) return commandNotFound('docker')
  if (name === 'runbook-ucp-clear') {
    const leaveResult = simulateLeaveStaleSwarm(host, estate)
    return leaveResult.stdout === '' ? removeUcpLeftovers(estate, host) : leaveResult
  }
  const membership = findSwarmOfHost(estate, host)
  if (
    !membership ||
    findNodeOfHost(estate, host)?.node.role !== 'manager' ||
    !hasQuorum(estate, membership.swarm)
  )
    return exit(1, '', 'Error response from daemon: The swarm does not have a leader.\n')
  const repairDatabase = (database: 'etcd' | 'auth', tookMs: number): PendingCommand => ({
    tookMs,
    finish: laterEstate => {
      const ucp = getSimulatedUcp(laterEstate)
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
export function simulateEtcdHealth(host: string, estate: Estate): Exit {
  const membership = findSwarmOfHost(estate, host)
  const container = listContainersOnHost(estate, host)['ucp-kv']
  if (!isEngineUp(estate, host) || !container) return exit(1, 'Error: No such container: ucp-kv\n')
  if (container.exitCode !== null || container.startsMs > estate.clockMs)
    return exit(1, 'Error response from daemon: Container ucp-kv is not running\n')
  const ucp = getSimulatedUcp(estate)
  const healthy = membership !== undefined && hasQuorum(estate, membership.swarm) && ucp?.stale?.etcd !== true
  const healthyOutput =
    'member 8e9e05c52164694d is healthy: got healthy result from https://198.51.100.11:12379\ncluster is healthy\n'
  const unhealthyOutput =
    'cluster may be unhealthy: failed to list members\nError:  client: etcd cluster is unavailable or misconfigured\n'
  return healthy ? exit(0, healthyOutput) : exit(1, unhealthyOutput)
}
