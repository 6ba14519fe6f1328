import { type Product, withInput } from '../../compile/product.ts'
import { findManagersOlderThanBackup } from '../../diagnosis/outdatedManagers.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import { factKey, type Facts } from '../../plan/fact.ts'
import { parseFactKey } from '../../plan/factChanges.ts'
import type { Step } from '../../plan/step.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
import type { BackupSet } from '../../products/backupSets/backupSet.ts'
import { buildWipeReplicaOp } from '../../products/dtr/commands.ts'
import { dtrMajorityQuery } from '../../products/dtr/lossFacts.ts'
import { dtrReplicaQuery } from '../../products/dtr/queries.ts'

/** Returns the facts as they will be once the given DTR replicas are deleted. */
export function factsWithoutReplicas(facts: Facts, replicas: readonly ReplicaSpec[]): Facts {
  if (replicas.length === 0) return facts
  const isAboutReplica = (key: string): boolean =>
    replicas.some(
      ({ host }) => /^dtr\.(?:replica|ping|cluster|settings|mount)@([\w.-]+)/.exec(key)?.[1] === host,
    )
  return new Map([...facts].map(([key, value]) => [key, isAboutReplica(key) ? null : value]))
}

/**
 * Extends the step that restores DTR so that it first deletes the replicas that are older than the backup.
 * `dtr restore` needs hosts that have no replica.
 */
export function deleteOutdatedReplicasFirst(restore: Step, outdated: readonly ReplicaSpec[]): Step {
  if (restore.kind !== 'restore.dtr' || outdated.length === 0) return restore
  const replicaKeys = outdated.map(replica => factKey(dtrReplicaQuery(replica)))
  const names = outdated.map(({ host }) => host).join(', ')
  const firstAfterFetch = restore.run.findIndex(op => 'fetch' in op) + 1
  return {
    ...restore,
    title: `${restore.title}, after deleting the outdated DTR replica on ${names}`,
    requires: [
      ...restore.requires.filter(check => !replicaKeys.includes(factKey(check))),
      ...outdated.map(replica => ({ ...dtrMajorityQuery(replica), is: { seen: false } })),
    ],
    run: [
      ...restore.run.slice(0, firstAfterFetch),
      ...outdated.map(replica => ({ ...buildWipeReplicaOp(replica), on: replica.host })),
      ...restore.run.slice(firstAfterFetch),
    ],
  }
}

/**
 * Keeps the restore away from managers whose swarm state is older than the backup. Clients may have written to them too.
 * `runbook recover site-rejoin` later compares the two swarms before it wipes those managers.
 */
export function leaveOutOutdatedManagers(product: Product, backupSet: BackupSet): Product {
  if (product.place || backupSet.swarm.withoutManagers === undefined) return product
  return withInput(product, (topology, facts) => {
    const outdated = findManagersOlderThanBackup(topology, facts, backupSet)
    if (outdated.length === 0) return [topology, facts]
    const otherFacts = [...facts].filter(([key]) => !outdated.includes(parseFactKey(key).host))
    return [withoutLostHosts(topology, outdated), new Map(otherFacts)]
  })
}
