import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { Problem } from '../../compile/offer.ts'
import type { StatusRow } from '../../compile/product.ts'
import { isActiveNode } from '../../diagnosis/hosts.ts'
import { diagnoseOwnService } from '../../diagnosis/ownServices.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listBackedUpServices } from '../../products/ownServices/data.ts'
import { registryMemberQuery } from '../../products/registry/facts.ts'
import { describeNewestBackup } from '../backup/backupRequired.ts'

export function buildBackupStatusRows(topology: Topology, facts: Facts): readonly StatusRow[] {
  const { registry } = topology
  const managers = getClusterSpec(topology)?.managers
  const isInstalled = managers
    ? managers.some(host => isActiveNode(facts, host))
    : (registry?.hosts.some(host => lookUpAnswer(registryMemberQuery(registry, host), facts)) ??
      listBackedUpServices(topology).some(service => diagnoseOwnService(service, facts).up > 0))
  if (!isInstalled) return []
  const { is: rating, summary } = describeNewestBackup(topology, facts)
  const state = rating === 'fresh' ? 'ok' : rating === 'unknown' ? 'unknown' : 'degraded'
  return [{ item: 'backup', state, detail: summary }]
}

export function listBackupProblems(topology: Topology, facts: Facts): readonly Problem[] {
  return buildBackupStatusRows(topology, facts).flatMap(({ state, detail }) =>
    state === 'degraded' ? { text: `a backup is due: ${detail}` } : [],
  )
}
