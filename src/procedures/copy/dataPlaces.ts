// Lists the network shares and buckets that a cluster writes to, so that a copy of the cluster can be kept from overwriting them.
// Blocking the copy's containers does not protect a share, because the hosts mount it directly.
import { posix } from 'node:path'
import { getProperty, stringOrEmpty } from '../../os/text.ts'
import type { Facts } from '../../plan/fact.ts'
import type { DataPlace } from '../../playbook/copy.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import type { StorageSpec, Topology } from '../../playbook/topology.ts'
import { findStorageServer, toBareAddress } from '../../products/copy/addresses.ts'
import { listBackedUpServices } from '../../products/customServices/data.ts'
import { parseNfsUrl } from '../../products/storage/target.ts'
import { listVolumes } from '../../products/volumes/declared.ts'
import { isFolder } from '../../products/volumes/folders.ts'
import { mountFact } from '../../steps/kinds/mount.ts'
import { expandSteps } from '../customSteps/expand.ts'

const isWithin = (path: string, folder: string): boolean => !/^\.\.(\/|$)/.test(posix.relative(folder, path))

export const doFoldersOverlap = (a: DataPlace, b: DataPlace): boolean =>
  isWithin(a.folder, b.folder) || isWithin(b.folder, a.folder)

/**
 * True if a restore into `own` would displace the other cluster's data. That happens if both use the same folder.
 * It also happens if `other` is a subfolder, and the restore moves the whole folder aside.
 */
export function wouldOverwrite(own: DataPlace, other: DataPlace): boolean {
  if (!own.holdsData || !other.holdsData || !isWithin(other.folder, own.folder)) return false
  return own.localFolder !== undefined || isWithin(own.folder, other.folder)
}

export function listDataPlaces(topology: Topology, facts: Facts = new Map()): readonly DataPlace[] {
  return [
    ...listStoragePlaces(topology),
    ...listRemoteVolumes(topology),
    ...listMountedShares(topology, facts),
  ]
}

function listStoragePlaces({ storage }: Topology): readonly DataPlace[] {
  const server = findStorageServer(storage)
  if (server === undefined) return []
  const { folder, secret } = locateImages(storage)
  const place = { server: toBareAddress(server), folder: posix.join('/', folder), ...(secret && { secret }) }
  return [{ ...place, subject: 'the storage', path: ['storage'], holdsData: true }]
}

/**
 * Returns where a storage keeps its images. For an object store, that is the whole bucket, regardless of `rootDirectory`. For
 * Azure, it is the whole account, because the account's key gives access to all containers.
 */
function locateImages(storage: StorageSpec): { folder: string; secret?: string | undefined } {
  if (storage.kind === 'nfs') return { folder: parseNfsUrl(storage.url)?.export ?? '' }
  if (storage.kind === 's3') return { folder: storage.bucket, secret: storage.secretKey?.secret }
  if (storage.kind === 'gcs') return { folder: storage.bucket, secret: storage.keyFile.secret }
  if (storage.kind === 'swift') return { folder: storage.container, secret: storage.password.secret }
  return { folder: '' }
}

/** Splits `SERVER:/FOLDER` and `//SERVER/FOLDER`. */
function parseShare(source: string): Pick<DataPlace, 'server' | 'folder'> | undefined {
  const [, server, folder = ''] = /^\/\/([^/]+)(\/.*)$/.exec(source) ?? /^([^/]*?):(\/.*)$/.exec(source) ?? []
  return server === undefined ? undefined : { server: toBareAddress(server), folder }
}

function listRemoteVolumes(topology: Topology): readonly DataPlace[] {
  const mounts = listVolumes(topology).flatMap(({ users }) =>
    users.flatMap(({ spec }) => spec.TaskTemplate.ContainerSpec.Mounts ?? []),
  )
  return mounts.flatMap(({ Source: name = '', VolumeOptions }) => {
    const { Name: driver = 'local', Options: options = {} } = VolumeOptions?.DriverConfig ?? {}
    const { type = 'none', device = '', o = '' } = options
    const volume = { subject: `volume ${name}`, path: ['stacks'], holdsData: true }
    if (driver !== 'local') return { ...volume, server: `driver ${driver}`, folder: `/${name}` }
    if (['none', 'tmpfs'].includes(type)) return []
    const { server, folder } = parseShare(device) ?? { server: '', folder: posix.join('/', device) }
    return { ...volume, server: toBareAddress(/\baddr=([^,]*)/.exec(o)?.[1] ?? server), folder }
  })
}

/**
 * Lists the data folders that lie on network shares mounted by the playbook's `mount` steps.
 * A share with no known data folder is listed as a whole.
 */
function listMountedShares(topology: Topology, facts: Facts): readonly DataPlace[] {
  const { storage } = topology
  const dataFolders = listVolumes(topology)
    .map(({ name }) => name)
    .filter(isFolder)
    .concat(storage.kind === 'path' ? storage.path : [])
  // The playbook does not say where the services under `services:` keep their data, so the data may be on any share.
  const mayHoldServiceData = listBackedUpServices(topology).length > 0
  return listMounts(topology, facts).flatMap(({ step, path, source, options }) => {
    const share = parseShare(source)
    if (!share || options.split(',').includes('ro')) return []
    const whole = { ...share, subject: `step '${step}'`, path: ['steps'] }
    const onShare = dataFolders.filter(folder => isWithin(folder, path) || isWithin(path, folder))
    if (onShare.length === 0) return { ...whole, holdsData: mayHoldServiceData }
    return onShare.map(localFolder => {
      const subfolder = isWithin(localFolder, path) ? posix.relative(path, localFolder) : ''
      return { ...whole, folder: posix.join(share.folder, subfolder), localFolder, holdsData: true }
    })
  })
}

const withoutConditions = ({ when: _, ...spec }: StepSpec): StepSpec => ({
  ...spec,
  ...(spec.steps && { steps: spec.steps.map(withoutConditions) }),
})

/**
 * Lists the mounts that the playbook's `mount` steps create.
 * If a step's `when` condition cannot be evaluated without the host, the step is assumed to run.
 */
function listMounts(topology: Topology, facts: Facts) {
  if (!topology.steps?.length) return []
  const { selectedEntries, undecided } = expandSteps(topology, facts)
  const ifAllRan = { ...topology, steps: topology.steps.map(withoutConditions) }
  const possible = undecided.length > 0 ? expandSteps(ifAllRan, facts).selectedEntries : []
  const mayRun = possible.filter(entry => undecided.some(({ path }) => path.join() === entry.path.join()))
  return [...selectedEntries, ...mayRun].flatMap(({ name, steps }) =>
    steps
      .flatMap(({ goal }) => goal)
      .filter(({ fact }) => fact === mountFact.name)
      .map(({ args, is }) => ({
        step: name,
        path: stringOrEmpty(getProperty(args, 'path')),
        source: stringOrEmpty(getProperty(getProperty(is, 'boot'), 'source')),
        options: stringOrEmpty(getProperty(getProperty(is, 'boot'), 'options')),
      })),
  )
}
