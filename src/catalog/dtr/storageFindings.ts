import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { Json } from '../../plan/step.ts'
import type { StorageSpec } from '../../playbook/topology.ts'
import { formatJsonValue } from '../os/text.ts'
import { queryStorageCopyComparison, canVerifyCopy, type CopyComparison } from './copyComparison.ts'
import { createDtrFinding } from './find.ts'
import {
  type DtrChanges,
  needsStorageSwitch,
  minVersionKeepingTags,
  canMigrateStorage,
  STORAGE_DIFFERS,
} from './changes.ts'
import { buildStorageLocationSettings } from './plays/objectStorage.ts'
import { askStoreKey } from './storeKey.ts'
import { askSettings, chooseDonorReplica, type DtrTopology } from './questions.ts'
import type { SettingsAnswer } from './settings.ts'

const path = ['storage']

/** Reports differences between DTR's storage and the playbook. A switch needs the operator's confirmation. */
export function checkStorageSettings(
  dtrTopology: DtrTopology,
  changes: DtrChanges,
  facts: Facts,
): readonly Finding[] {
  const donor = chooseDonorReplica(dtrTopology, facts)
  const { storage: target, accepts } = dtrTopology.topology
  const settings = lookUpAnswer(askSettings(dtrTopology, donor), facts)
  if (!settings?.storage || !needsStorageSwitch(target, settings))
    return [
      ...checkStorageConnection(target, settings, donor.host),
      ...checkStorageAccessKey(dtrTopology, facts),
      ...checkMountOptions(dtrTopology, changes, donor.host),
      ...warnIfReadOnly(settings, donor.host),
    ]
  const mismatch = createDtrFinding(
    STORAGE_DIFFERS,
    path,
    `the registry keeps its images in ${describeStorage(settings.storage)}, the playbook says ${describeStorage(buildStorageLocationSettings(target))}`,
    'set the current storage in the playbook; or make the registry read-only, copy the image files, and accept this finding with the place and time of the copy: the switch then keeps the tags',
    donor.host,
  )
  if (accepts?.some(({ code }) => code === STORAGE_DIFFERS) !== true) return [mismatch]
  if (changes.migrationOrder !== undefined)
    return [mismatch, ...checkMigrationReadiness(dtrTopology, settings, facts)]
  const version = changes.membership.version ?? dtrTopology.dtr.version
  const refused =
    target.kind === 'local'
      ? createDtrFinding(
          'RB0887',
          path,
          'DTR cannot switch back to local disk storage',
          'set the storage that the registry currently uses in the playbook',
          donor.host,
        )
      : createDtrFinding(
          'RB0887',
          path,
          `DTR ${version} erases every tag when its storage is switched to ${target.kind}`,
          `upgrade to ${minVersionKeepingTags(target)} or later first`,
          donor.host,
        )
  return [mismatch, refused]
}

/** Reports replicas with local storage whose removal would delete images. */
export function checkLocalImageLoss(
  dtrTopology: DtrTopology,
  changes: DtrChanges,
  facts: Facts,
): readonly Finding[] {
  const { reportingReplica, installed } = changes.membership
  const settings = reportingReplica && lookUpAnswer(askSettings(dtrTopology, reportingReplica), facts)
  // Ignore lost hosts, because their images are gone already.
  const members = [
    ...changes.unhealthyToRemove,
    ...changes.blockingMembers,
    ...changes.healthyToRemove,
  ].filter(member => member.state === 'healthy' || installed.some(({ id }) => id === member.id))
  const going = [...members, ...changes.strays]
  if (going.length === 0 || settings?.empty || settings?.storage?.kind !== 'local') return []
  const names = going.map(({ id, host }) => (host === undefined ? id : `${id} on ${host}`)).join(', ')
  return [
    createDtrFinding(
      'RB0807',
      ['dtr', 'replicas'],
      `${names} would be removed, along with images that exist only on its local disk`,
      'move the registry to shared storage first; or copy the images, and accept RB0807 with the location of the copy as the reason',
    ),
  ]
}

/** Reports connection settings of the object store that differ from the playbook. */
function checkStorageConnection(
  target: StorageSpec,
  settings: SettingsAnswer,
  host: string,
): readonly Finding[] {
  const current = settings?.storage
  const wanted: { readonly [key: string]: readonly [name: string, value: Json] } =
    target.kind === 's3'
      ? {
          secure: ['secure', target.secure],
          skipVerify: ['skipverify', target.skipVerify],
          v4auth: ['v4auth', target.v4auth],
        }
      : target.kind === 'azure'
        ? { realm: ['realm', target.realm] }
        : {}
  return Object.entries(wanted).flatMap(([key, [name, value]]) => {
    const observed = formatJsonValue(current?.[name])
    if (current?.kind !== target.kind || observed === '' || observed === formatJsonValue(value)) return []
    const message = `the registry reaches its ${target.kind} storage with ${key} ${observed}, the playbook says ${formatJsonValue(value)}`
    return [
      createDtrFinding(
        'RB0899',
        [...path, key],
        message,
        `write ${observed}, or change it in the registry's own settings`,
        host,
      ),
    ]
  })
}

/** Reports that DTR uses another S3 access key than the playbook. Revoking that key would break all replicas. */
function checkStorageAccessKey(dtrTopology: DtrTopology, facts: Facts): readonly Finding[] {
  const donor = chooseDonorReplica(dtrTopology, facts)
  const query = askStoreKey(dtrTopology, donor)
  if (!query || lookUpAnswer(query, facts)?.key !== 'other') return []
  return [
    createDtrFinding(
      'RB0899',
      [...path, 'accessKey'],
      'the registry reaches its s3 storage with another access key than the playbook names',
      'enter the new key and secret in the DTR storage settings, keeping the metadata, before the old key is revoked',
      donor.host,
    ),
  ]
}

/** Reports changed NFS mount options if this DTR version cannot apply them without erasing all tags. */
function checkMountOptions(
  { topology, dtr }: DtrTopology,
  { changesMountOptions }: DtrChanges,
  host: string,
): readonly Finding[] {
  const { storage } = topology
  if (!changesMountOptions || canMigrateStorage(dtr.version, storage)) return []
  return [
    createDtrFinding(
      'RB0899',
      [...path, 'options'],
      `the registry mounts its export with other options than the playbook says, and with DTR ${dtr.version} a change erases every tag`,
      `upgrade to ${minVersionKeepingTags(storage)} or later first`,
      host,
    ),
  ]
}

/** Reports what blocks a storage switch: missing files, or a registry that still accepts pushes. */
function checkMigrationReadiness(
  dtrTopology: DtrTopology,
  settings: SettingsAnswer,
  facts: Facts,
): readonly Finding[] {
  const donor = chooseDonorReplica(dtrTopology, facts)
  const query = queryStorageCopyComparison(dtrTopology.topology.storage, donor)
  const comparison = query && lookUpAnswer(query, facts)
  const observed = canVerifyCopy(settings?.storage, comparison) ? comparison : undefined
  const missing = observed === null ? 'the target folder does not exist' : describeMissingFiles(observed)
  return [
    ...(missing === undefined
      ? []
      : [
          createDtrFinding(
            'RB0859',
            path,
            `the copy of the images is incomplete: ${missing}`,
            'copy what the registry has mounted at /storage, with the folders in it, then try again',
            donor.host,
          ),
        ]),
    ...(settings?.readOnly === false
      ? [
          createDtrFinding(
            'RB0895',
            path,
            'the registry still accepts pushes, so images pushed after the copy would be lost in the storage switch',
            `${READ_ONLY_ADVICE}, copy the images again, then retry; apply allows pushes again after the switch`,
            donor.host,
          ),
        ]
      : []),
  ]
}

function describeMissingFiles(observed: CopyComparison | undefined): string | undefined {
  if (!observed?.missing) return undefined
  return `${observed.missing} of ${observed.looked} checked files are missing or differ in size, for example ${observed.first}`
}

const READ_ONLY_ADVICE = `make it read-only (POST /api/v0/meta/settings {"readOnlyRegistry": true})`

/** Warns that the registry is in read-only mode. */
function warnIfReadOnly(settings: SettingsAnswer, host: string): readonly Finding[] {
  if (!settings?.readOnly) return []
  return [
    createDtrFinding(
      'RB0896',
      ['dtr'],
      'the registry is read-only: every push is refused',
      'after the cutover of a migration, leave the registry read-only; otherwise allow pushes with POST /api/v0/meta/settings {"readOnlyRegistry": false}',
      host,
    ),
  ]
}

function describeStorage({ kind, ...rest }: { readonly [name: string]: Json }): string {
  const details = Object.values(rest).filter(value => typeof value === 'string' && value !== '')
  return details.length === 0
    ? formatJsonValue(kind)
    : `${formatJsonValue(kind)} (${details.map(formatJsonValue).join(', ')})`
}
