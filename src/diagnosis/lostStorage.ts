/**
 * Detects that the registry's storage has failed and that the user has put a new storage into the playbook.
 * `runbook repair` normally ignores playbook edits, but it does switch to the new storage in this case.
 */
import { isAccepted } from '../compile/accept.ts'
import { findPossiblyWipedRegistry } from './loss.ts'
import { findHostsWithStorageMarker } from './registry.ts'
import { type Finding, createFinding } from '../findings/finding.ts'
import { checkHolds } from '../plan/check.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import { markerPresentCheck } from '../plan/markers.ts'
import type { HostName, Check, FactRef } from '../plan/step.ts'
import type { Topology, RegistrySpec } from '../playbook/topology.ts'
import { nameStorage } from '../products/backupSets/backupSet.ts'
import { asDtrTopology, type DtrTopology, dtrPingQuery, dtrSettingsQuery } from '../products/dtr/queries.ts'
import { isSameStorageLocation, describeStorage } from '../products/dtr/storageLocation.ts'
import { findReplicasWithStorageErrors } from '../products/dtr/withoutStorage.ts'
import { registryMemberQuery } from '../products/registry/facts.ts'
import { listRegistryHostsInRestartOrder } from '../products/registry/rollout.ts'
import { readStorageChange, getNewStorage, comparisonQuery } from '../products/registry/storageChange.ts'
import { stringOrEmpty } from '../os/text.ts'
import { listLostImagesNoteQueries } from '../products/inventory/lossNote.ts'

/**
 * The name of a marker file that exists on the replicas' hosts while DTR is being switched to a new storage.
 * During the switch, DTR temporarily uses its local disks, and so appears to have no images.
 */
export const SWITCH_BEGUN = 'dtr-storage-switch'

/** Returns the location of the registry's failed storage, if the user has replaced that storage in the playbook. */
export function findLostStorage(topology: Topology, facts: Facts): string | undefined {
  const dtrTopology = asDtrTopology(topology)
  if (dtrTopology) return findLostStorageOfDtr(dtrTopology, facts)
  const registry = findPossiblyWipedRegistry(topology, facts)
  const switchesWithoutImages = isAccepted(topology, 'RB1057')
  if (!registry || switchesWithoutImages) return undefined
  const members = listRegistryHostsInRestartOrder(topology, registry, facts)
  const [source] = readStorageChange(registry, facts, members).sources
  return source && hasLostOldStorage(topology, registry, facts, source.host) ? source.oldStorage : undefined
}

/**
 * Lists the queries that show whether the open-source registry's current storage has failed.
 * Returns no queries unless the playbook switches the registry to a new storage.
 */
export function listLostStorageQueries(topology: Topology, facts: Facts): readonly FactRef[] {
  const { registry } = topology
  const target = getNewStorage(topology)
  if (!registry || !target || isAccepted(topology, 'RB1057')) return []
  const members = listRegistryHostsInRestartOrder(topology, registry, facts)
  const { sources, hasSwitched } = readStorageChange(registry, facts, members)
  const comparisons = sources.map(({ host }) => comparisonQuery(target, host))
  return hasSwitched && sources.length > 0
    ? [...comparisons, ...listLostImagesNoteQueries(topology)]
    : comparisons
}

/** True if this host can no longer read the registry's old storage, which the user has replaced in the playbook. */
export function hasLostOldStorage(
  topology: Topology,
  registry: RegistrySpec,
  facts: Facts,
  host: HostName,
): boolean {
  const target = getNewStorage(topology)
  const comparison = target && lookUpAnswer(comparisonQuery(target, host), facts)
  if (comparison && comparison.unreadable === undefined) return false
  if (lookUpAnswer(registryMemberQuery(registry, host), facts)?.code === STORAGE_CHECK_FAILS) return true
  // A hanging mount also hangs the registry's health check, so use the failed comparison of the two storages as evidence.
  // The new storage must be readable, because it could have made the comparison fail too.
  return !!comparison && findHostsWithStorageMarker(topology, facts) !== undefined
}

const STORAGE_CHECK_FAILS = 503

function findLostStorageOfDtr(dtrTopology: DtrTopology, facts: Facts): string | undefined {
  const { topology, dtr } = dtrTopology
  const { storage, empty } = findDtrSettings(dtrTopology, facts) ?? {}
  if (!storage) return undefined
  if (hasSwitchBegun(dtrTopology, facts)) return 'from before the unfinished switch'
  // An empty DTR on an object store has nothing to lose, so `runbook apply` can simply switch it to the new storage.
  const hasNothingToLose = empty && !['nfs', 'path'].includes(storage.kind)
  if (hasNothingToLose || isSameStorageLocation(topology.storage, storage)) return undefined
  const isAnyHealthy = dtr.replicas.some(replica => lookUpAnswer(dtrPingQuery(replica), facts)?.healthy)
  const fails = !isAnyHealthy && findReplicasWithStorageErrors(topology, facts).length > 0
  return fails ? stringOrEmpty(storage['url'] ?? storage['path']) || describeStorage(storage) : undefined
}

export function findDtrSettings(dtrTopology: DtrTopology, facts: Facts) {
  const answers = dtrTopology.dtr.replicas.map(replica =>
    lookUpAnswer(dtrSettingsQuery(dtrTopology, replica), facts),
  )
  return answers.find(settings => settings?.storage)
}

/**
 * Lists the checks for the marker file that shows an unfinished storage switch.
 * DTR is read-only for the whole switch, so there is nothing to check if DTR is writable.
 */
export function listSwitchBegunChecks(dtrTopology: DtrTopology, facts: Facts): readonly Check[] {
  if (!findDtrSettings(dtrTopology, facts)?.readOnly) return []
  return dtrTopology.dtr.replicas.map(({ host }) => markerPresentCheck(host, SWITCH_BEGUN))
}

function hasSwitchBegun(dtrTopology: DtrTopology, facts: Facts): boolean {
  return listSwitchBegunChecks(dtrTopology, facts).some(check => checkHolds(check, facts))
}

/** Builds the error for a failed storage. The error blocks all plans except the switch to the new storage. */
export function reportLostStorage({ dtr, storage, backup }: Topology, lostStorage: string): Finding {
  const code = dtr ? 'RB0858' : 'RB1057'
  const message = `the registry's storage ${lostStorage} is failing, and the playbook now names ${nameStorage(storage)}`
  const withoutBackup = `copy the old storage's files into the new storage, accept ${code}, and run \`runbook repair FILE\``
  const wayBack = backup
    ? `\`runbook repair FILE\` restores a backup into the new storage. Without a backup, ${withoutBackup}`
    : withoutBackup
  return createFinding(
    code,
    ['storage'],
    message,
    `bring the old storage back. If it is gone for good, ${wayBack}`,
  )
}
