/**
 * Finds cluster members whose machines were deleted from the playbook.
 * We cannot query those machines, so we do not know whether they are dead or just switched off.
 */
import { listClusterManagers } from '../compile/clusterSpec.ts'
import { getProperty } from '../os/text.ts'
import { isIpAddress } from '../plan/ip.ts'
import { withoutPort } from './addresses.ts'
import { type ClusterRecord, findRecord } from './record.ts'
import type { RecoveryContext } from './recoveryContext.ts'
import { diagnoseSwarm } from './swarm.ts'
import { isMissingFromNodeList } from './swarmNodes.ts'

export interface Members {
  readonly managers: readonly string[]
  /** The hosts of DTR's replicas. */
  readonly replicas: readonly string[]
}

export const isHostName = (name: unknown): name is string =>
  typeof name === 'string' && /^\w[\w.-]*$/.test(name)

export function readAppliedMembers(record: ClusterRecord | undefined): Members {
  const { ucp, swarm, dtr } = record?.applied?.sections ?? {}
  const managers: readonly unknown[] = [(ucp ?? swarm)?.['managers']].flat()
  const replicas = [dtr?.['replicas']].flat().map(replica => getProperty(replica, 'host'))
  return { managers: managers.filter(isHostName), replicas: replicas.filter(isHostName) }
}

/**
 * Returns the managers and DTR replicas that were deleted from the playbook but are still cluster members.
 * Rebuilding the quorum would remove them. A manager whose name is not known is listed by its address.
 */
export function findReplacedMembers(context: RecoveryContext): Members {
  const { topology, facts } = context
  const record = findRecord(context)
  const { quorum, voters, nodes } = diagnoseSwarm(topology, facts)
  const isReplaced = (host: string): boolean => !topology.hosts[host] && !record?.givenUp?.includes(host)
  const applied = readAppliedMembers(record)
  const replicas = applied.replicas.filter(host => isReplaced(host) && !isMissingFromNodeList(nodes, host))
  if (quorum !== 'lost') return { managers: [], replicas }
  const names = applied.managers.filter(isReplaced)
  const addresses = voters.filter(isReplaced).map(withoutPort).sort()
  const usesPlaybookAddresses =
    addresses.length < voters.length &&
    listClusterManagers(topology).every(host => isIpAddress(topology.hosts[host]?.address ?? ''))
  return {
    managers: usesPlaybookAddresses && names.length !== addresses.length ? addresses : names,
    replicas,
  }
}
