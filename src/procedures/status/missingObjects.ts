// Reports the swarm objects (such as secrets) that a restore into a new swarm could not recreate.
// The cluster counts as at risk until they exist again, or until the playbook accepts their loss with `accept:`.
import { asRiskUnlessAccepted } from '../../compile/accept.ts'
import { listBackupRecordQueries } from '../../diagnosis/backupFreshness.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { NOT_BACK } from '../../findings/restore.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listAbsentObjects, swarmObjectsQuery } from '../../products/swarmObjects/listing.ts'
import { pickStackManager } from '../apply/stacks/observation.ts'
import { withoutDeclaredObjects } from '../backup/undeclared.ts'

/** Lists the past restores that could not recreate some swarm objects, each with the names of those objects. */
function listRestoresWithGaps(topology: Topology, facts: Facts) {
  const records = listBackupRecordQueries(topology).flatMap(query => lookUpAnswer(query, facts) ?? [])
  const withGaps = records.filter(({ missing, reset }) => missing?.length && !reset)
  return [...Map.groupBy(withGaps, ({ set }) => set)].map(([backupName, copies]) => ({
    backupName,
    noted: withoutDeclaredObjects(topology, [...new Set(copies.flatMap(({ missing = [] }) => missing))]),
  }))
}

export function listMissingObjectQueries(topology: Topology, facts: Facts): readonly FactRef[] {
  const manager = listRestoresWithGaps(topology, facts).length > 0 ? pickStackManager(topology, facts) : ''
  return manager === '' ? [] : [swarmObjectsQuery(manager)]
}

export function reportMissingObjects(topology: Topology, backupName: string, message: string): Finding {
  const help = `create the missing secrets and volumes, and run \`runbook restore FILE --backup ${backupName}\` again. That keeps existing objects, and starts the services that were waiting. To do without the missing objects, accept ${NOT_BACK}`
  return asRiskUnlessAccepted(topology, createFinding(NOT_BACK, ['backup'], message, help))
}

export function checkObjectsAreBack(topology: Topology, facts: Facts): readonly Finding[] {
  return listRestoresWithGaps(topology, facts).flatMap(({ backupName, noted }) => {
    const present = lookUpAnswer(swarmObjectsQuery(pickStackManager(topology, facts)), facts)
    const missing = present === null ? [] : listAbsentObjects(noted, present ?? {})
    const message = `the restored swarm ${present ? 'is missing' : 'may still be missing'} ${missing.join(', ')}`
    return missing.length === 0 ? [] : reportMissingObjects(topology, backupName, message)
  })
}
