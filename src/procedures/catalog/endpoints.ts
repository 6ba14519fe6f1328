import type { DataItem, ClientEndpoint } from '../../compile/endpoint.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { BackupSet } from '../../products/backupSets/backupSet.ts'
import { listWantedProducts } from './products.ts'

/** Lists the endpoints that the cluster offers to clients, in dependency order (for example, UCP before DTR). */
export function listEndpoints(topology: Topology): readonly ClientEndpoint[] {
  return listWantedProducts(topology).flatMap(product => product.serves?.(topology) ?? [])
}

export function listDataItems(topology: Topology): readonly DataItem[] {
  return listWantedProducts(topology).flatMap(product => product.holds?.(topology) ?? [])
}

/**
 * Returns the names of the cluster's data that the backup does not contain.
 * If the playbook gives a reason for excluding some data, the reason follows the name in parentheses.
 */
export function listDataOutsideBackups(
  topology: Topology,
  backupSet: BackupSet | undefined,
): readonly string[] {
  return listDataItems(topology)
    .filter(item => !isCoveredByBackup(item, backupSet))
    .map(({ name, excuse: whyExcluded }) => (whyExcluded ? `${name} (${whyExcluded})` : name))
}

function isCoveredByBackup(item: DataItem, backupSet: BackupSet | undefined): boolean {
  const { name, inBackup, isDataPart: needsOwnArchive, excuse: whyExcluded } = item
  if (needsOwnArchive) return (backupSet?.data ?? []).some(archive => archive.name === name)
  return inBackup !== 'no' && !whyExcluded
}

export function describeDataOutsideBackups(topology: Topology, backupSet: BackupSet | undefined): string {
  const names = listDataOutsideBackups(topology, backupSet)
  return names.length === 0 ? '' : `not in the backup: ${names.join(', ')}\n`
}
