// A DTR backup contains the name and the credentials of DTR's bucket, and `dtr restore` has no flag to override them.
// So a DTR that is restored onto a second cluster would use the original cluster's bucket, unless runbook switches its storage.
import type { Op, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { isObjectStore } from '../../products/copy/addresses.ts'
import { asDtrTopology, dtrSettingsQuery } from '../../products/dtr/queries.ts'
import { buildStorageLocationSettings } from '../../products/dtr/storageLocation.ts'
import { buildSetStorageOp } from '../apply/dtr/migrate.ts'
import { FILE_SYSTEM_STORAGE_JSON, storageSectionJson } from '../apply/dtr/objectStorage.ts'
import { buildCutOffOp } from './cutOff.ts'

const isDtrRestore = (op: Op): boolean => 'exec' in op && op.exec.argv.includes('runbook-dtr-restore')

/**
 * Extends the step that restores DTR onto a copy of the cluster, so that DTR is switched to the copy's own storage.
 * Until the switch, DTR's containers are blocked from all object stores.
 */
export function withStorageOfCopy(topology: Topology, step: Step): Step {
  const { storage, original } = topology
  const dtrTopology = asDtrTopology(topology)
  const replica = dtrTopology?.dtr.replicas.find(({ host }) => host === step.host)
  const hasBucket = isObjectStore(storage)
  const hadBucket = original?.addresses.some(one => one.isObjectStore)
  if (step.kind !== 'restore.dtr' || !dtrTopology || !replica || !(hasBucket || hadBucket)) return step
  const settings = dtrSettingsQuery(dtrTopology, replica)
  // If the NFS export has mount options, DTR uses local storage for now, and a later step attaches the export.
  const isAttachedLater = storage.kind === 'nfs' && storage.options !== undefined
  const expected = buildStorageLocationSettings(isAttachedLater ? { kind: 'local' } : storage)
  const hasOwnStorage = { ...settings, is: { storage: expected } }
  const restoreAndSwitch = (restore: Op): readonly Op[] => [
    ...(hasBucket ? [buildCutOffOp(topology, { barsObjectStores: true })] : []),
    restore,
    { await: [{ ...settings, is: { storage: {} } }], withinSeconds: 300 },
    buildSetStorageOp(dtrTopology.ucp, replica, storageSectionJson(storage) ?? [FILE_SYSTEM_STORAGE_JSON]),
    { await: [hasOwnStorage], withinSeconds: 120 },
    ...(hasBucket ? [buildCutOffOp(topology)] : []),
  ]
  return {
    ...step,
    notes: [...(step.notes ?? []), `DTR uses the storage of ${topology.name}, not the original's`],
    run: step.run.flatMap(op => (isDtrRestore(op) ? restoreAndSwitch(op) : op)),
    goal: isAttachedLater ? step.goal : [...step.goal, hasOwnStorage],
  }
}
