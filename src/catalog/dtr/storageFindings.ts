import { answerTo, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { Json } from '../../plan/step.ts'
import type { StorageSpec } from '../../playbook/topology.ts'
import { shown } from '../os/text.ts'
import { askCopied, canLook, type Copied } from './copied.ts'
import { find } from './find.ts'
import { type Changes, differs, keepsFrom, mayMigrate, STORAGE_DIFFERS } from './changes.ts'
import { exactStorage } from './plays/objectStorage.ts'
import { askStoreKey } from './storeKey.ts'
import { askSettings, donorOf, type Wanted } from './questions.ts'
import type { SeenSettings } from './settings.ts'

const path = ['storage']

/** Reports differences between DTR's storage and the playbook. A switch needs the operator's confirmation. */
export function storageDiffers(wanted: Wanted, changes: Changes, facts: Facts): readonly Finding[] {
  const donor = donorOf(wanted, facts)
  const { storage: target, accepts } = wanted.topology
  const settings = answerTo(askSettings(wanted, donor), facts)
  if (!settings?.storage || !differs(target, settings))
    return [
      ...otherWay(target, settings, donor.host),
      ...otherKey(wanted, facts),
      ...otherMount(wanted, changes, donor.host),
      ...takesNoPushes(settings, donor.host),
    ]
  const mismatch = find(
    STORAGE_DIFFERS,
    path,
    `the registry keeps its images in ${show(settings.storage)}, the playbook says ${show(exactStorage(target))}`,
    'write what is there; or copy the blobs with the registry read-only, and accept this finding with where and when: the switch then keeps the tags',
    donor.host,
  )
  if (accepts?.some(({ code }) => code === STORAGE_DIFFERS) !== true) return [mismatch]
  if (changes.migrationOrder !== undefined) return [mismatch, ...notReady(wanted, settings, facts)]
  const version = changes.census.version ?? wanted.dtr.version
  const refused =
    target.kind === 'local'
      ? find(
          'RB0887',
          path,
          'DTR cannot switch back to local disk storage',
          'set the storage that the registry currently uses in the playbook',
          donor.host,
        )
      : find(
          'RB0887',
          path,
          `DTR ${version} erases every tag when its storage is switched to ${target.kind}`,
          `upgrade to ${keepsFrom(target)} or later first`,
          donor.host,
        )
  return [mismatch, refused]
}

/** Reports replicas with local storage whose removal would delete images. */
export function imagesThatGo(wanted: Wanted, changes: Changes, facts: Facts): readonly Finding[] {
  const { witness, carried } = changes.census
  const settings = witness && answerTo(askSettings(wanted, witness), facts)
  // Ignore lost hosts, because their images are gone already.
  const members = [...changes.broken, ...changes.blockingMembers, ...changes.leavers].filter(
    member => member.state === 'healthy' || carried.some(({ id }) => id === member.id),
  )
  const going = [...members, ...changes.strays]
  if (going.length === 0 || settings?.empty || settings?.storage?.kind !== 'local') return []
  const names = going.map(({ id, host }) => (host === undefined ? id : `${id} on ${host}`)).join(', ')
  return [
    find(
      'RB0807',
      ['dtr', 'replicas'],
      `${names} would be removed, along with images that exist only on its local disk`,
      'move the registry to shared storage first; or copy the images, and accept RB0807 with where they are',
    ),
  ]
}

/** Reports connection settings of the object store that differ from the playbook. */
function otherWay(target: StorageSpec, settings: SeenSettings, host: string): readonly Finding[] {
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
    const observed = shown(current?.[name])
    if (current?.kind !== target.kind || observed === '' || observed === shown(value)) return []
    const message = `the registry reaches its ${target.kind} storage with ${key} ${observed}, the playbook says ${shown(value)}`
    return [
      find(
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
function otherKey(wanted: Wanted, facts: Facts): readonly Finding[] {
  const donor = donorOf(wanted, facts)
  const query = askStoreKey(wanted, donor)
  if (!query || answerTo(query, facts)?.key !== 'other') return []
  return [
    find(
      'RB0899',
      [...path, 'accessKey'],
      'the registry reaches its s3 storage with another access key than the playbook names',
      'enter the new key and secret in the DTR storage settings, keeping the metadata, before the old key is revoked',
      donor.host,
    ),
  ]
}

/** Reports changed NFS mount options if this DTR version cannot apply them without erasing all tags. */
function otherMount(
  { topology, dtr }: Wanted,
  { changesMountOptions }: Changes,
  host: string,
): readonly Finding[] {
  const { storage } = topology
  if (!changesMountOptions || mayMigrate(dtr.version, storage)) return []
  return [
    find(
      'RB0899',
      [...path, 'options'],
      `the registry mounts its export with other options than the playbook says, and with DTR ${dtr.version} a change erases every tag`,
      `upgrade to ${keepsFrom(storage)} or later first`,
      host,
    ),
  ]
}

/** Reports what blocks a storage switch: missing files, or a registry that still accepts pushes. */
function notReady(wanted: Wanted, settings: SeenSettings, facts: Facts): readonly Finding[] {
  const donor = donorOf(wanted, facts)
  const query = askCopied(wanted.topology.storage, donor)
  const comparison = query && answerTo(query, facts)
  const observed = canLook(settings?.storage, comparison) ? comparison : undefined
  const missing = observed === null ? 'the target folder does not exist' : lacking(observed)
  return [
    ...(missing === undefined
      ? []
      : [
          find(
            'RB0859',
            path,
            `the copy of the images is incomplete: ${missing}`,
            'copy what the registry has mounted at /storage, with the folders in it, then try again',
            donor.host,
          ),
        ]),
    ...(settings?.readOnly === false
      ? [
          find(
            'RB0895',
            path,
            'the registry still accepts pushes, so images pushed after the copy would be lost in the storage switch',
            `${READ_ONLY}, copy the images again, then retry; apply allows pushes again after the switch`,
            donor.host,
          ),
        ]
      : []),
  ]
}

function lacking(observed: Copied | undefined): string | undefined {
  if (!observed?.missing) return undefined
  return `${observed.missing} of ${observed.looked} checked files are missing or differ in size, for example ${observed.first}`
}

const READ_ONLY = `make it read-only (POST /api/v0/meta/settings {"readOnlyRegistry": true})`

/** Warns that the registry is in read-only mode. */
function takesNoPushes(settings: SeenSettings, host: string): readonly Finding[] {
  if (!settings?.readOnly) return []
  return [
    find(
      'RB0896',
      ['dtr'],
      'the registry is read-only: every push is refused',
      'to allow pushes again, send POST /api/v0/meta/settings {"readOnlyRegistry": false}',
      host,
    ),
  ]
}

function show({ kind, ...rest }: { readonly [name: string]: Json }): string {
  const details = Object.values(rest).filter(value => typeof value === 'string' && value !== '')
  return details.length === 0 ? shown(kind) : `${shown(kind)} (${details.map(shown).join(', ')})`
}
