import { isAccepted } from '../../../compile/accept.ts'
import { isReplicaAbsent } from '../../../diagnosis/absentMembers.ts'
import {
  type DtrMembership,
  readDtrMembership,
  type ObservedMember,
  type LeftoverReplica,
} from '../../../diagnosis/dtrMembers.ts'
import { diagnoseDtrHealth, type DtrDiagnosis } from '../../../diagnosis/dtrVerdict.ts'
import { contradictsExpectedJson } from '../../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import { isVersionAtLeast } from '../../../plan/version.ts'
import type { StorageSpec, ReplicaSpec, Topology } from '../../../playbook/topology.ts'
import { isObjectStore } from '../../../products/copy/addresses.ts'
import { buildMountOptionsCheck, mountQuery } from '../../../products/dtr/mount.ts'
import { dtrSettingsQuery, chooseContactReplica, type DtrTopology } from '../../../products/dtr/queries.ts'
import { normalizeHostName, type DtrSettings, type SettingsAnswer } from '../../../products/dtr/settings.ts'
import { isSameStorageLocation } from '../../../products/dtr/storageLocation.ts'
import { findDtrUpgradePath } from '../../../products/dtr/upgradePath.ts'
import { findReplicasWithStorageErrors } from '../../../products/dtr/withoutStorage.ts'
import type { UpgradePath } from '../../../products/hops.ts'
import { explainWhyStorageCannotBeCopied } from '../../../products/storage/copy.ts'
import { type DirectStorage, toDirectlyAccessibleStorage } from '../../../products/storage/target.ts'
import {
  willRemoveUcpManagerUsedForDtrLogins,
  type CaRotationRefusal,
  type CaRotationOrder,
  planCaRotation,
} from './caRotation.ts'

/** What must change in an installed DTR to match the playbook, apart from starting and adding replicas. */
export interface DtrChanges {
  readonly membership: DtrMembership
  readonly diagnosis: DtrDiagnosis
  /** DTR's current settings, read from the same replica that gave us the list of replicas. */
  readonly settings: SettingsAnswer
  /** True if DTR is installed but its settings cannot be read, for example after a loss of quorum. */
  readonly areSettingsUnreadable: boolean
  /** Unhealthy DTR replicas to remove before any new replica joins, in order of removal. */
  readonly unhealthyToRemove: readonly ObservedMember[]
  /** Healthy DTR replicas that must be removed early, because a new replica needs their host. */
  readonly blockingMembers: readonly ObservedMember[]
  /** Healthy DTR replicas to remove after all new replicas have joined. */
  readonly healthyToRemove: readonly ObservedMember[]
  /** Leftover replicas that DTR's database no longer lists, and that the playbook allows runbook to delete. */
  readonly leftoversToDestroy: readonly LeftoverReplica[]
  /** Existing DTR replicas that the playbook neither lists nor marks for removal. */
  readonly unlistedReplicas: readonly (ObservedMember | LeftoverReplica)[]
  /** Upgrade path to the playbook's version; undefined if no replica is installed. */
  readonly upgradePath: UpgradePath | undefined
  /** True if DTR's external host name differs from the playbook or cannot be read. */
  readonly changesHostName: boolean
  /** True if DTR's web certificate differs from the playbook or cannot be read. */
  readonly changesCertificate: boolean
  /** DTR replicas whose ports differ from the playbook, with their current ports. */
  readonly portChanges: readonly Pick<ReplicaSpec, 'id' | 'httpPort' | 'httpsPort'>[]
  /**
   * When DTR switches to the new storage: before new replicas join ('first') or afterwards ('last').
   * It is 'first' if the images are on a local disk, because new replicas could not read them there.
   */
  readonly migrationOrder: 'first' | 'last' | undefined
  /** The new storage, if the plan copies the images there before the switch. */
  readonly movesImagesTo: DirectStorage | undefined
  /**
   * Ids of the DTR replicas that cannot reach the object store. The fix is to configure DTR's storage again.
   * That could erase image tags, so the list is empty once DTR has images.
   */
  readonly idsCutOffFromStorage: readonly string[]
  readonly changesMountOptions: boolean
  readonly caRotation: CaRotationOrder | CaRotationRefusal | undefined
  readonly isLoginManagerLeaving: boolean
}

export interface ObservedDtr extends DtrTopology {
  readonly changes: DtrChanges
  readonly facts: Facts
}

/**
 * Code of the error "DTR's storage differs from the playbook".
 * The user accepts this code in the playbook to confirm that the images have been copied to the new storage.
 */
export const STORAGE_DIFFERS = 'RB0858'

export function isImageCopyConfirmed(topology: Topology): boolean {
  return isAccepted(topology, STORAGE_DIFFERS)
}

export function computeDtrChanges(dtrTopology: DtrTopology, facts: Facts): DtrChanges {
  const { topology, dtr } = dtrTopology
  const membership = readDtrMembership(dtrTopology, facts)
  const isPlanned = (id: string): boolean => dtr.replicas.some(replica => replica.id === id)
  const isToBeRemoved = (replica: ObservedMember | LeftoverReplica): boolean =>
    isReplicaAbsent(topology, replica) || (topology.prune === true && !isPlanned(replica.id))
  const { members, leftovers } = membership
  const unhealthyToRemove = members.filter(
    member =>
      member.state !== 'healthy' &&
      (isToBeRemoved(member) || (['ghost', 'half'].includes(member.state) && isPlanned(member.id))),
  )
  const leaving = members.filter(
    member => member.state === 'healthy' && isToBeRemoved(member) && !isPlanned(member.id),
  )
  const needsHost = (candidate: ObservedMember): boolean =>
    dtr.replicas.some(replica => replica.host === candidate.host && replica.id !== candidate.id)
  const settings =
    membership.reportingReplica &&
    lookUpAnswer(dtrSettingsQuery(dtrTopology, membership.reportingReplica), facts)
  const areSettingsUnreadable =
    settings === undefined && membership.installed.some(({ containers }) => containers > 0)
  const viaReplica = membership.reportingReplica ?? chooseContactReplica(dtrTopology, facts)
  const switchesStorage = needsStorageMigration(topology.storage, settings)
  const movesImages =
    switchesStorage &&
    dtr.moveImages === true &&
    findMoveObstacle(dtrTopology, membership, settings) === undefined
  const migratesStorage =
    switchesStorage &&
    (movesImages || isImageCopyConfirmed(topology)) &&
    canMigrateStorage(membership.version ?? dtr.version, topology.storage)
  const migrationOrder = settings?.storage?.kind === 'local' ? 'first' : 'last'
  return {
    membership,
    settings,
    areSettingsUnreadable,
    diagnosis: diagnoseDtrHealth(membership),
    unhealthyToRemove,
    blockingMembers: leaving.filter(needsHost),
    healthyToRemove: leaving.filter(member => !needsHost(member)),
    leftoversToDestroy: leftovers.filter(
      leftover => isReplicaAbsent(topology, leftover) || topology.prune === true,
    ),
    unlistedReplicas: [...members, ...leftovers].filter(one => !isPlanned(one.id) && !isToBeRemoved(one)),
    upgradePath:
      membership.version === undefined
        ? undefined
        : findDtrUpgradePath(membership.version, dtr.version, membership.newest),
    changesHostName:
      areSettingsUnreadable || isKnownAndDifferent(settings?.host, externalHostName(dtr.externalUrl)),
    changesCertificate:
      dtr.certificates !== undefined &&
      (areSettingsUnreadable || isKnownAndDifferent(settings?.certificate, dtr.certificates.cert.sha256)),
    portChanges: dtr.replicas.flatMap(replica => {
      const current = members.find(observed => observed.id === replica.id)
      // A replica that is about to join, or to rejoin, gets the playbook's ports when it joins.
      if (!current || unhealthyToRemove.includes(current)) return []
      const { id, httpPort, httpsPort } = current
      if (httpPort === undefined || httpsPort === undefined) return []
      const isUnchanged = httpPort === replica.httpPort && httpsPort === replica.httpsPort
      return isUnchanged ? [] : [{ id, httpPort, httpsPort }]
    }),
    migrationOrder: migratesStorage ? migrationOrder : undefined,
    movesImagesTo: movesImages ? toDirectlyAccessibleStorage(topology.storage) : undefined,
    idsCutOffFromStorage:
      isObjectStore(topology.storage) && settings?.empty
        ? findReplicasWithStorageErrors(topology, facts).map(({ id }) => id)
        : [],
    changesMountOptions:
      !switchesStorage &&
      dtr.replicas.some(replica => {
        const mountCheck = buildMountOptionsCheck(topology.storage, replica)
        const observed = mountCheck && lookUpAnswer(mountQuery(replica), facts)
        if (!mountCheck || !observed || !contradictsExpectedJson(mountCheck.is, observed)) return false
        // If DTR's settings cannot be read, use the mounted volume to confirm that the NFS export stays the same.
        const mounted = { kind: 'nfs', url: observed.url ?? '' }
        return settings?.storage !== undefined || isSameStorageLocation(topology.storage, mounted)
      }),
    caRotation: planCaRotation(dtrTopology, viaReplica, facts),
    isLoginManagerLeaving: willRemoveUcpManagerUsedForDtrLogins(dtrTopology, viaReplica, facts),
  }
}

/** Returns why a plan cannot bring DTR's images to the playbook's storage, or undefined if it can. */
export function findMoveObstacle(
  { topology: { storage }, dtr }: DtrTopology,
  { version = dtr.version, members }: DtrMembership,
  settings: SettingsAnswer,
): string | undefined {
  const oldKind = settings?.storage?.kind ?? ''
  if (storage.kind === 'local') return 'DTR cannot switch back to local disk storage'
  if (!canMigrateStorage(version, storage))
    return `DTR ${version} erases every tag when its storage is switched; upgrade to ${minVersionKeepingTags(storage)} or later first`
  if (settings?.empty) return 'the registry has no repository'
  if (oldKind === 'local' && members.length > 1) return 'each replica has images on its own disk'
  const target = toDirectlyAccessibleStorage(storage)
  if (['local', 'path', 'nfs'].includes(oldKind)) return explainWhyStorageCannotBeCopied('folder', target)
  return explainWhyStorageCannotBeCopied(oldKind === 's3' ? 'bucket' : 'other', target)
}

function isKnownAndDifferent(current: string | undefined, wanted: string): boolean {
  return current !== undefined && current !== '' && current !== wanted
}

/** True if DTR must be migrated to the `target` storage. An empty registry needs no migration to use another object store. */
export function needsStorageMigration(
  target: StorageSpec,
  settings: Partial<Pick<DtrSettings, 'storage' | 'empty'>> | null | undefined,
): boolean {
  const current = settings?.storage
  if (!current || isSameStorageLocation(target, current)) return false
  const canSetStorageDirectly =
    settings.empty && isObjectStore(target) && !['nfs', 'path'].includes(current.kind)
  return !canSetStorageDirectly
}

export function minVersionKeepingTags(target: StorageSpec): string {
  return isObjectStore(target) ? '2.6.6' : '2.6.4'
}

/** True if DTR can switch to this storage without losing image tags, which is never possible for local disks. */
export function canMigrateStorage(version: string, target: StorageSpec): boolean {
  return target.kind !== 'local' && isVersionAtLeast(version, minVersionKeepingTags(target))
}

/** Converts `https://dtr.example.com:4443` to `dtr.example.com:4443`, the form that DTR stores. */
export function externalHostName(url: string): string {
  return normalizeHostName(url.replace(/^https:\/\//, ''))
}
