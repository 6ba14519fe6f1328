import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { Problem } from '../../compile/endpoint.ts'
import type { StatusRow } from '../../compile/product.ts'
import { listBackupFlaws } from '../../diagnosis/backupFreshness.ts'
import { isActiveNode } from '../../diagnosis/hosts.ts'
import { diagnoseCustomService } from '../../diagnosis/customServices.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listBackedUpServices } from '../../products/customServices/data.ts'
import { registryMemberQuery } from '../../products/registry/facts.ts'
import { describeNewestBackup } from '../backup/backupRequired.ts'

function isInstalled(topology: Topology, facts: Facts): boolean {
  const { registry } = topology
  const managers = getClusterSpec(topology)?.managers
  if (managers) return managers.some(host => isActiveNode(facts, host))
  if (registry) return registry.hosts.some(host => lookUpAnswer(registryMemberQuery(registry, host), facts))
  return listBackedUpServices(topology).some(service => diagnoseCustomService(service, facts).up > 0)
}

export function buildBackupStatusRows(topology: Topology, facts: Facts): readonly StatusRow[] {
  if (!isInstalled(topology, facts)) return []
  const { is: rating, summary } = describeNewestBackup(topology, facts)
  const flaws = listBackupFlaws(topology, facts).map(({ text }) => text)
  if (flaws.length > 0) return [{ item: 'backup', state: 'degraded', detail: flaws.join('; ') }]
  if (rating === 'fresh') return [{ item: 'backup', state: 'ok', detail: summary }]
  return [{ item: 'backup', state: rating === 'unknown' ? 'unknown' : 'degraded', detail: summary }]
}

export function listBackupProblems(topology: Topology, facts: Facts): readonly Problem[] {
  if (!isInstalled(topology, facts)) return []
  const { is: rating, summary } = describeNewestBackup(topology, facts)
  const flaws = listBackupFlaws(topology, facts).map(({ text }) => ({ text }))
  return rating === 'fresh' || rating === 'unknown'
    ? flaws
    : [...flaws, { text: `a backup is due: ${summary}` }]
}
