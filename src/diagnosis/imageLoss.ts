/**
 * Detects that the registry has lost the users' images, without reading a backup.
 * The evidence is either the current state of the storage, or a file on the hosts in which an earlier run has recorded the loss.
 */
import { isAccepted } from '../compile/accept.ts'
import { IMAGES_LOST } from '../findings/backups.ts'
import { getProperty, objectOrEmpty } from '../os/text.ts'
import { checkHolds } from '../plan/check.ts'
import { factQuery, lookUpAnswer, type Facts } from '../plan/fact.ts'
import type { FactRef, HostName } from '../plan/step.ts'
import type { RegistrySpec, Topology } from '../playbook/topology.ts'
import { buildImageIntactCheck } from '../products/acceptance/converge.ts'
import { asDtrTopology, type DtrTopology } from '../products/dtr/queries.ts'
import type { Comparison, ListedTag } from '../products/inventory/inventory.ts'
import {
  type ImageLoss,
  listLostImagesNoteQueries,
  type LossNote,
  lostImagesNoteFact,
} from '../products/inventory/lossNote.ts'
import { getStorageFolder } from '../products/registry/config.ts'
import { buildSeesTestImageCheck, registryMemberQuery } from '../products/registry/facts.ts'
import {
  hasPlaybookRegistryQuery,
  listHostsToRemoveRegistryFrom,
} from '../products/registry/formerMembers.ts'
import { planNfsMount } from '../products/registry/mount.ts'
import { getDesiredStorageLocation } from '../products/registry/rollout.ts'
import { usedStorageQuery } from '../products/registry/usedStorage.ts'
import { listSwarmIds } from './backupFreshness.ts'
import { findPossiblyWipedRegistry } from './loss.ts'
import { listStorageMarkerQueries } from './registry.ts'
import { mayImagesBeOnLocalDisk } from './lostShare.ts'

/** True if the user has listed the loss of the registry's images under `accept:` in the playbook. */
export function acceptsLostImages(topology: Topology): boolean {
  return isAccepted(topology, IMAGES_LOST) || isAccepted(topology, 'RB1120')
}

/**
 * When runbook detects lost images, it records the loss in a file on the registry hosts. Lists the queries that read this file.
 * If the playbook replaces all registry hosts at once, only the old hosts have the file, so they are queried too.
 */
function listNoteQueries(topology: Topology, facts: Facts) {
  const { registry, name } = topology
  const ofMembers = listLostImagesNoteQueries(topology)
  if (!registry?.hosts.every(host => lookUpAnswer(registryMemberQuery(registry, host), facts) === null))
    return ofMembers
  const ofLeavingMembers = listHostsToRemoveRegistryFrom(topology, facts)
    .filter(host => lookUpAnswer(hasPlaybookRegistryQuery(topology, host), facts))
    .map(host => factQuery(lostImagesNoteFact, host, { name }))
  return [...ofMembers, ...ofLeavingMembers]
}

export function findNewestImageLossNote(topology: Topology, facts: Facts): LossNote | undefined {
  const notes = listNoteQueries(topology, facts).flatMap(query => lookUpAnswer(query, facts) ?? [])
  return notes.sort((a, b) => b.revision - a.revision || Number(!a.loss) - Number(!b.loss))[0]
}

/**
 * Returns the unresolved loss of images that an earlier run has recorded on the hosts.
 * Losses of an earlier swarm's DTR are ignored.
 */
export function findRecordedImageLoss(topology: Topology, facts: Facts): ImageLoss | undefined {
  const { loss } = findNewestImageLossNote(topology, facts) ?? {}
  return loss?.swarm === undefined || listSwarmIds(topology, facts).includes(loss.swarm) ? loss : undefined
}

/**
 * True if the check of the image tags proves that no image is missing. Such a proof needs a reliable list of the expected tags.
 * DTR's database keeps that list even if the layers are lost.
 * The open-source registry loses its tags together with its storage, so its list must come from a backup.
 */
export function provesNoImageIsLost(
  { dtr }: Topology,
  { missing, unchecked, otherBroken }: Comparison,
  tagsOfBackup: readonly ListedTag[] | undefined,
): boolean {
  const areAllKnownTagsPullable = missing.length + unchecked.length + otherBroken.length === 0
  const areTagsKnownFromDtrDatabase = dtr !== undefined
  const areTagsKnownFromBackup = (tagsOfBackup ?? []).length > 0
  return areAllKnownTagsPullable && (areTagsKnownFromDtrDatabase || areTagsKnownFromBackup)
}

/**
 * Lists the queries that detect lost images.
 * Most are skipped while the registry still serves runbook's test image, because that proves that the storage was not wiped.
 */
export function listImageLossQueries(topology: Topology, facts: Facts): readonly FactRef[] {
  const whetherLossWasRecorded = listNoteQueries(topology, facts)
  if (topology.dtr) return whetherLossWasRecorded
  const suspectRegistry = findPossiblyWipedRegistry(topology, facts)
  if (!suspectRegistry) return whetherLossWasRecorded
  const whetherMarkerFilesRemain = listStorageMarkerQueries(topology)
  const whetherTestImagesVanished = suspectRegistry.hosts.flatMap(host =>
    listQueriesForVanishedTestImage(topology, suspectRegistry, host),
  )
  return [...whetherLossWasRecorded, ...whetherMarkerFilesRemain, ...whetherTestImagesVanished]
}

function listQueriesForVanishedTestImage(
  topology: Topology,
  registry: RegistrySpec,
  host: HostName,
): readonly FactRef[] {
  const whetherHostUsedStorage = usedStorageQuery(topology, host)
  const whetherStorageIsMounted = planNfsMount(topology, host)?.change.goal ?? []
  const isReadableOnlyByApi = getStorageFolder(topology.storage) === undefined
  const whetherApiFindsImage = isReadableOnlyByApi ? [buildSeesOwnImageCheck(topology, registry, host)] : []
  return [whetherHostUsedStorage, ...whetherStorageIsMounted, ...whetherApiFindsImage]
}

function buildSeesOwnImageCheck(topology: Topology, registry: RegistrySpec, pusher: HostName) {
  return buildSeesTestImageCheck(topology, registry, pusher, pusher)
}

/**
 * runbook pushes test images to the registry. If they have disappeared, the storage was wiped, and this returns a message that
 * says so. The check works even if clients have pushed new images to the wiped storage in the meantime.
 */
export function describeSignOfRegistryWipe(topology: Topology, facts: Facts): string | undefined {
  const dtrTopology = asDtrTopology(topology)
  const registry = findPossiblyWipedRegistry(topology, facts)
  const isWiped = dtrTopology
    ? hasLostTestLayers(dtrTopology, facts) && !mayImagesBeOnLocalDisk(topology, facts)
    : registry !== undefined && hasLostTestImages(topology, registry, facts)
  return isWiped ? "the registry's storage was wiped or replaced: runbook's test images are gone" : undefined
}

/** True if the layers of runbook's test image are gone, although DTR's database still lists the image. */
function hasLostTestLayers(topology: DtrTopology, facts: Facts): boolean {
  const checks = topology.dtr.replicas.map(replica => buildImageIntactCheck(topology, replica))
  const areLayersMissing = checks.some(check => checkHolds({ ...check, is: { whole: false } }, facts))
  return areLayersMissing && !checks.some(check => checkHolds(check, facts))
}

function hasLostTestImages(topology: Topology, registry: RegistrySpec, facts: Facts): boolean {
  const getUsedStorage = (host: HostName) => lookUpAnswer(usedStorageQuery(topology, host), facts)
  const hasPushed = (host: HostName): boolean => !!getUsedStorage(host) && !getUsedStorage(host)?.isUnfinished
  const getExport = (host: HostName, when: 'now' | 'boot') => {
    const [check] = planNfsMount(topology, host)?.change.goal ?? []
    return check && getProperty(getProperty(lookUpAnswer(check, facts), when), 'source')
  }
  // Check the NFS export that the hosts really use. The playbook may already name a different export.
  const usedExports = registry.hosts.filter(hasPushed).map(host => getExport(host, 'boot'))
  const wantedExport = planNfsMount(topology, registry.hosts[0] ?? '')?.source
  const watchedExport = (new Set(usedExports).size === 1 ? usedExports[0] : undefined) ?? wantedExport
  const hasExport = (host: HostName, when: 'now' | 'boot'): boolean => getExport(host, when) === watchedExport
  // Only a host that has used this same storage before can tell whether it was wiped.
  // So skip new hosts, and hosts that have used a different storage.
  const witnesses = registry.hosts.filter(
    host =>
      getUsedStorage(host)?.location === getDesiredStorageLocation(topology, registry) &&
      hasExport(host, 'boot'),
  )
  const pushers = witnesses.filter(hasPushed)
  const inFolder = pushers.flatMap(host =>
    hasExport(host, 'now') ? (getUsedStorage(host)?.hasTestRepository ?? []) : [],
  )
  if (inFolder.length > 0) return !inFolder.includes(true)
  const isAbsentAt = (host: HostName): boolean =>
    checkHolds({ ...buildSeesOwnImageCheck(topology, registry, host), is: 'absent' }, facts)
  if (getStorageFolder(topology.storage) === undefined && pushers.some(isAbsentAt)) return true
  if (watchedExport !== wantedExport) return false
  // No host could look for the test images, so check the marker files that the hosts leave in the shared storage.
  // Each host writes its marker file first, so missing marker files mean that the storage was wiped.
  const markerCounts = listStorageMarkerQueries(topology).flatMap(query => {
    const view = witnesses.includes(query.host) ? lookUpAnswer(query, facts) : undefined
    return view && 'marks' in view ? Object.keys(objectOrEmpty(view.marks)).length : []
  })
  return markerCounts.length > 0 && markerCounts.every(count => count === 0)
}
