import { isAccepted } from '../../../compile/accept.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import { formatJsonValue } from '../../../os/text.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import { isIpAddress } from '../../../plan/ip.ts'
import type { StorageSpec, Topology, ReplicaSpec } from '../../../playbook/topology.ts'
import {
  queryStorageCopyComparison,
  canCompareOldAndNewStorage,
  type CopyComparison,
} from '../../../products/dtr/copyComparison.ts'
import { mountQuery } from '../../../products/dtr/mount.ts'
import { queryMovedImages } from '../../../products/dtr/move.ts'
import {
  asDtrTopology,
  dtrPingQuery,
  dtrSettingsQuery,
  chooseContactReplica,
  type DtrTopology,
} from '../../../products/dtr/queries.ts'
import type { SettingsAnswer, StorageSettings } from '../../../products/dtr/settings.ts'
import {
  buildStorageLocationSettings,
  isSameStorageLocation,
  describeStorage,
} from '../../../products/dtr/storageLocation.ts'
import { s3AccessKeyQuery } from '../../../products/dtr/storeKey.ts'
import { type DirectStorage, parseNfsUrl } from '../../../products/storage/target.ts'
import { describeHowToBackUp, describeNewestBackup } from '../../backup/backupRequired.ts'
import { checkStorageMove } from '../storage/move.ts'
import {
  type DtrChanges,
  findMoveObstacle,
  needsStorageMigration,
  minVersionKeepingTags,
  canMigrateStorage,
  STORAGE_DIFFERS,
  isImageCopyConfirmed,
  type ObservedDtr,
} from './changes.ts'
import { hasId } from './context.ts'
import { findLostStorage, reportLostStorage } from '../../../diagnosis/lostStorage.ts'

const path = ['storage']

/** Reports differences between DTR's storage and the playbook. Switching storage needs the operator's confirmation. */
export function checkStorageSettings(observed: ObservedDtr): readonly Finding[] {
  const { topology, changes, facts } = observed
  const contactReplica = changes.membership.reportingReplica ?? chooseContactReplica(observed, facts)
  const target = topology.storage
  const settings = lookUpAnswer(dtrSettingsQuery(observed, contactReplica), facts)
  const lostStorage = findLostStorage(topology, facts)
  if (lostStorage)
    return [reportLostStorage(topology, lostStorage), ...checkSwitchKeepsTags(observed, contactReplica.host)]
  if (!settings?.storage && !isImageCopyConfirmed(topology)) {
    const other = findMountedNfsExportNotInPlaybook(observed, facts)
    return other ? [reportOtherStorage(other.storage, target, other.host)] : []
  }
  if (!settings?.storage || !needsStorageMigration(target, settings))
    return [
      ...checkConnection(target, settings, contactReplica.host),
      ...checkStorageAccessKey(observed, facts),
      ...checkMountOptions(observed, contactReplica.host),
      ...checkReadOnlyMode(settings, contactReplica.host),
    ]
  if (changes.movesImagesTo) return checkImageMove(observed, changes.movesImagesTo, facts)
  const mismatch = reportOtherStorage(
    settings.storage,
    target,
    contactReplica.host,
    adviseOnMove(observed, settings),
  )
  if (!isImageCopyConfirmed(topology)) return [mismatch]
  if (changes.migrationOrder !== undefined)
    return [mismatch, ...checkMigrationReadiness(observed, settings, facts)]
  return [mismatch, ...checkSwitchKeepsTags(observed, contactReplica.host)]
}

export function checkSwitchKeepsTags(
  { topology: { storage: target }, dtr, changes }: ObservedDtr,
  host: string,
): readonly Finding[] {
  const version = changes.membership.version ?? dtr.version
  if (canMigrateStorage(version, target)) return []
  const isLocal = target.kind === 'local'
  const message = isLocal
    ? 'DTR cannot switch back to local disk storage'
    : `DTR ${version} erases every tag when its storage is switched to ${target.kind}`
  const help = isLocal
    ? 'set the storage that the registry currently uses in the playbook'
    : `upgrade to ${minVersionKeepingTags(target)} or later first`
  return [createFinding('RB0887', path, message, help, host)]
}

const COPY_BY_HAND = `make the registry read-only, copy the image files, and accept ${STORAGE_DIFFERS} with the place and time of the copy`

/**
 * Tells the user how to move DTR's images to a new storage.
 * The advice includes the required backup, so that the user's next attempt is not refused too.
 */
function adviseOnMove(observed: ObservedDtr, settings: SettingsAnswer): string {
  const { topology, changes, facts } = observed
  const obstacle = findMoveObstacle(observed, changes.membership, settings)
  const move =
    obstacle === undefined
      ? 'to move the images, write `moveImages: true` under `dtr`'
      : `\`dtr.moveImages\` cannot move the images: ${obstacle}. To move them by hand, ${COPY_BY_HAND}`
  const hasBackup = isAccepted(topology, 'RB0869') || describeNewestBackup(topology, facts).is === 'fresh'
  if (hasBackup) return move
  return `${move}. The switch cannot be undone, so it also needs a backup: ${describeHowToBackUp(topology)}`
}

function reportOtherStorage(
  current: StorageSettings,
  target: StorageSpec,
  host: string,
  advice = `to move the images, ${COPY_BY_HAND}`,
): Finding {
  return createFinding(
    STORAGE_DIFFERS,
    path,
    `the registry keeps its images in ${describeStorage(current)}, but the playbook has ${describeStorage(buildStorageLocationSettings(target))}`,
    `${advice}. To keep the current storage, write it into the playbook again`,
    host,
  )
}

function checkImageMove(dtrTopology: DtrTopology, target: DirectStorage, facts: Facts): readonly Finding[] {
  // Just one replica copies the images, and only that replica was queried. So this loop reports each problem once.
  return dtrTopology.dtr.replicas.flatMap(replica => {
    const answer = lookUpAnswer(queryMovedImages(dtrTopology, replica, target), facts)
    return checkStorageMove('RB0859', replica.host, target, answer)
  })
}

/**
 * Finds out which storage DTR really uses, even while DTR's logins are failing.
 * Replicas that report a broken storage are asked only if the playbook sets `moveImages`.
 */
export function findSettingsOfStorageThatDtrUses(topology: Topology, facts: Facts) {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology || findLostStorage(topology, facts)) return undefined
  const { replicas, moveImages: willMoveImages } = dtrTopology.dtr
  const replicasToAsk = replicas.filter(replica => willMoveImages || reportsWorkingStorage(replica, facts))
  if (replicasToAsk.length === 0) return undefined
  const settingsFromApi = replicasToAsk
    .map(replica => lookUpAnswer(dtrSettingsQuery(dtrTopology, replica), facts))
    .find(settings => settings?.storage)
  const inferFromMountsWhileApiFails = () => findMountedNfsExportNotInPlaybook(dtrTopology, facts)
  return settingsFromApi ?? inferFromMountsWhileApiFails()
}

/** garant is DTR's token server. */
const LOGIN_SERVICE_ERROR = /authori[sz]ation|garant/i

function reportsWorkingStorage(replica: ReplicaSpec, facts: Facts): boolean {
  const { database: isDatabaseUp, healthy, error = '' } = lookUpAnswer(dtrPingQuery(replica), facts) ?? {}
  const failsOnlyAtLogins = LOGIN_SERVICE_ERROR.test(error)
  return !!isDatabaseUp && (healthy === true || failsOnlyAtLogins)
}

/**
 * Returns the NFS export that the DTR replicas have mounted, if it is not the export in the playbook.
 * The export is read from the replicas' Docker volumes, so this works even while DTR's API is down.
 */
export function findMountedNfsExportNotInPlaybook({ topology, dtr }: DtrTopology, facts: Facts) {
  const target = topology.storage
  if (target.kind !== 'nfs') return undefined
  const mounts = dtr.replicas.flatMap(replica => {
    const url = lookUpAnswer(mountQuery(replica), facts)?.url
    if (url === undefined) return []
    const storage = { kind: 'nfs', url: assumeSameServerIfNotComparable(url, target.url) }
    return [{ host: replica.host, storage }]
  })
  // One replica with the right export is enough.
  // A replica that DTR removed before the storage moved may still have the old export.
  return mounts.some(({ storage }) => isSameStorageLocation(target, storage)) ? undefined : mounts[0]
}

/**
 * Makes two NFS URLs comparable without DNS. Docker saves the server's IP address, but the playbook may have a host name.
 * In that case, we assume that both mean the same server.
 */
function assumeSameServerIfNotComparable(mountedUrl: string, playbookUrl: string): string {
  const getServer = (url: string): string => parseNfsUrl(url)?.server ?? ''
  const isComparableWithoutDns = isIpAddress(getServer(playbookUrl)) && isIpAddress(getServer(mountedUrl))
  return isComparableWithoutDns ? mountedUrl : mountedUrl.replace(/\/\/[^/]+/, `//${getServer(playbookUrl)}`)
}

/** Reports DTR replicas whose removal would delete images that exist only on their local disk. */
export function checkLocalImageLoss(changes: DtrChanges): readonly Finding[] {
  const { membership, settings } = changes
  // Ignore a replica whose host is lost. Its images are already gone, so removing the replica deletes nothing more.
  const members = [
    ...changes.unhealthyToRemove,
    ...changes.blockingMembers,
    ...changes.healthyToRemove,
  ].filter(member => member.state === 'healthy' || hasId(membership.installed, member.id))
  const toBeRemoved = [...members, ...changes.leftoversToDestroy]
  if (toBeRemoved.length === 0 || settings?.empty || settings?.storage?.kind !== 'local') return []
  const names = toBeRemoved.map(({ id, host }) => (host === undefined ? id : `${id} on ${host}`)).join(', ')
  const message = `${names} would be removed, along with images that exist only on its local disk`
  const help =
    'move the registry to shared storage first; or copy the images, and accept RB0807 with the location of the copy as the reason'
  return [createFinding('RB0807', ['dtr', 'replicas'], message, help)]
}

function checkConnection(target: StorageSpec, settings: SettingsAnswer, host: string): readonly Finding[] {
  const current = settings?.storage
  const wanted = {
    ...(target.kind === 's3' && {
      secure: target.secure,
      skipVerify: target.skipVerify,
      v4auth: target.v4auth,
    }),
    ...(target.kind === 'azure' && { realm: target.realm }),
  }
  return Object.entries(wanted).flatMap(([key, value]) => {
    const observed = formatJsonValue(current?.[key.toLowerCase()])
    if (current?.kind !== target.kind || observed === '' || observed === formatJsonValue(value)) return []
    const message = `the registry reaches its ${target.kind} storage with ${key} ${observed}, the playbook says ${formatJsonValue(value)}`
    const help = `write ${observed}, or change it in the registry's own settings`
    return [createFinding('RB0899', [...path, key], message, help, host)]
  })
}

/** Reports that DTR's S3 access key differs from the playbook's. If DTR's key is revoked, all replicas lose their storage. */
function checkStorageAccessKey(dtrTopology: DtrTopology, facts: Facts): readonly Finding[] {
  const contactReplica = chooseContactReplica(dtrTopology, facts)
  const query = s3AccessKeyQuery(dtrTopology, contactReplica)
  if (!query || lookUpAnswer(query, facts)?.key !== 'other') return []
  const message = "the access key that the registry uses for its s3 storage differs from the playbook's"
  const help =
    'enter the new key and secret in the DTR storage settings, keeping the metadata, before the old key is revoked'
  return [createFinding('RB0899', [...path, 'accessKey'], message, help, contactReplica.host)]
}

/** Reports changed NFS mount options if this DTR version cannot apply them without erasing all image tags. */
function checkMountOptions({ topology, dtr, changes }: ObservedDtr, host: string): readonly Finding[] {
  const { storage } = topology
  if (!changes.changesMountOptions || canMigrateStorage(dtr.version, storage)) return []
  const message = `the registry's NFS mount options differ from the playbook, and in DTR ${dtr.version} changing them erases every tag`
  const help = `upgrade to ${minVersionKeepingTags(storage)} or later first`
  return [createFinding('RB0899', [...path, 'options'], message, help, host)]
}

/** Reports what blocks a switch of DTR's storage: image files are missing from the new storage, or DTR still accepts pushes. */
function checkMigrationReadiness(
  dtrTopology: DtrTopology,
  settings: SettingsAnswer,
  facts: Facts,
): readonly Finding[] {
  const contactReplica = chooseContactReplica(dtrTopology, facts)
  const query = queryStorageCopyComparison(dtrTopology.topology.storage, contactReplica)
  const comparison = query && lookUpAnswer(query, facts)
  const observed = canCompareOldAndNewStorage(settings?.storage, comparison) ? comparison : undefined
  const missing = observed === null ? 'the target folder does not exist' : describeMissingFiles(observed)
  const findings: Finding[] = []
  if (missing !== undefined) {
    const message = `the copy of the images is incomplete: ${missing}`
    const help = 'copy what the registry has mounted at /storage, with the folders in it, then try again'
    findings.push(createFinding('RB0859', path, message, help, contactReplica.host))
  }
  if (settings?.readOnly === false) {
    const message =
      'the registry still accepts pushes, so images pushed after the copy would be lost in the storage switch'
    const help =
      'make it read-only (POST /api/v0/meta/settings {"readOnlyRegistry": true}), copy the images again, then retry; apply allows pushes again after the switch'
    findings.push(createFinding('RB0895', path, message, help, contactReplica.host))
  }
  return findings
}

function describeMissingFiles(observed: CopyComparison | undefined): string | undefined {
  if (!observed?.missing) return undefined
  return `${observed.missing} of ${observed.looked} checked files are missing or differ in size, for example ${observed.first}`
}

function checkReadOnlyMode(settings: SettingsAnswer, host: string): readonly Finding[] {
  if (!settings?.readOnly) return []
  const message = 'the registry is read-only: every push is refused'
  const help =
    'after the cutover of a migration, leave the registry read-only; otherwise allow pushes with POST /api/v0/meta/settings {"readOnlyRegistry": false}'
  return [createFinding('RB0896', ['dtr'], message, help, host)]
}
