// Builds the operations that fill a new volume from a backup. Restores and test restores use the same operations.
import { CHANGED_DURING_COPY } from '../../findings/volumes.ts'
import { getOwn } from '../../plan/collections.ts'
import { factQuery } from '../../plan/fact.ts'
import type { HostName, Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../../products/backupSets/limits.ts'
import type { StoredDataPart } from '../../products/backupSets/backupSet.ts'
import { buildJsonBody } from '../../products/docker/api.ts'
import { getRegistryName } from '../../products/stacks/images.ts'
import { computeServiceUpdatesAtRunTime } from '../../products/volumes/changes.ts'
import { buildEnvToCompareRestoreWithLive } from '../../products/volumes/compareWithLive.ts'
import { unpackScript } from '../../products/volumes/copyScripts.ts'
import { type DumpCommands, findDumpCommands, findServer } from '../../products/volumes/databases.ts'
import {
  findDumpingService,
  listVolumes,
  type Volume,
  type VolumeUser,
} from '../../products/volumes/declared.ts'
import {
  checkScript,
  configureScript,
  loadScript,
  seedScript,
  startLoaderScript,
} from '../../products/volumes/dumpScripts.ts'
import { loaderFact } from '../../products/volumes/facts.ts'
import { isFolder } from '../../products/volumes/folders.ts'
import { volumeScriptOp } from '../../products/volumes/ops.ts'
import { TRIAL_SCRIPTS } from '../../products/volumes/trialScripts.ts'
import { buildFetchVolumeOp } from './download.ts'
import type { RestoreSource } from './steps.ts'

/** One part of a backup, and the host and volume to restore it to. */
export interface VolumeRestore {
  readonly volume: Volume
  readonly part: StoredDataPart
  readonly host: HostName
  /** The new volume. */
  readonly staging: string
  /** The path of the part's file on the host. */
  readonly archive: string
  readonly isTrial?: true
}

const NO_COUNT_COMMAND = ''

function findCommandsThatMadeDump({ decision: backupSettings }: Volume, { database }: StoredDataPart) {
  const areSettingsAsAtBackup = database === backupSettings?.database
  if (areSettingsAsAtBackup) return findDumpCommands(backupSettings)
  // The backup settings have changed since this dump was made, so the current load command may not fit the dump.
  // Use the built-in commands for the dump's database type, if there are any.
  const hasBuiltInCommands = database !== undefined
  return hasBuiltInCommands ? findDumpCommands({ database }) : undefined
}

/** Returns the commands that load and count a dump. They match the way the dump was made, even if the settings have changed. */
export function findDumpLoadCommands(
  volume: Volume,
  backedUp: StoredDataPart,
): (DumpCommands & { readonly expectedAmount: string }) | undefined {
  const commands = backedUp.how === 'copy' ? undefined : findCommandsThatMadeDump(volume, backedUp)
  if (!commands) return undefined
  const { unit, count: recordedAmount, bytes: fileSize } = backedUp
  const wasVerifiedBySize = unit === 'bytes'
  const hasLostCountCommand = !wasVerifiedBySize && commands.count === NO_COUNT_COMMAND
  const expectedAmount = String(hasLostCountCommand ? fileSize : recordedAmount)
  return { ...commands, count: wasVerifiedBySize ? NO_COUNT_COMMAND : commands.count, expectedAmount }
}

export function canRestoreVolumeFromPart(volume: Volume, part: StoredDataPart): boolean {
  if (part.how === 'copy') return true
  return findDumpLoadCommands(volume, part) !== undefined && findDumpingService(volume) !== undefined
}

export function explainWhyDumpCannotBeLoaded({ decision: backupSettings }: Volume, dump: StoredDataPart) {
  const help =
    "write 'dump' and 'load' commands that suit this backup. The original commands are in the playbook in the backup's papers.tar"
  const isCustomDump = dump.database === undefined
  const wantsBuiltInLoad = backupSettings?.database !== undefined
  const mismatch = "the backup has the output of a 'dump' command, which 'database' cannot load"
  return { why: isCustomDump && wantsBuiltInLoad ? mismatch : 'the backup has a dump of it', help }
}

export function listDiskSpaceArgs({ volume, part, staging, archive }: VolumeRestore): readonly string[] {
  const archiveMegabytes = Math.ceil(part.bytes / 1024 ** 2)
  const unknownSize = ''
  const dataMegabytes = part.megabytes ?? (part.how === 'copy' ? archiveMegabytes : unknownSize)
  const streamsStraightIntoVolume = part.snapshot?.kind === 'folder'
  const spaceForDownload = [archive, streamsStraightIntoVolume ? 0 : archiveMegabytes]
  // '~' marks the size as an estimate.
  // A dump or an SQLite snapshot omits logs and unused space, so the real volume's size differs.
  const estimateMark = part.unit === 'files' ? '' : '~'
  const spaceForData = [volume.name, `${estimateMark}${dataMegabytes}`]
  return [staging, ...spaceForDownload, ...spaceForData].map(String)
}

const RESTORE_SCRIPTS = {
  unpack: unpackScript,
  configure: configureScript,
  load: loadScript,
  check: checkScript,
}

/**
 * Returns the user that must own the new volume, such as '1000:1000'. The service runs as that user, and cannot change the owner
 * itself. A named volume with user-defined load commands keeps the image's default owner, because it may need the files that come
 * with the image.
 */
function findUserToChownVolumeTo({ spec }: VolumeUser, { volume, part }: VolumeRestore): string | undefined {
  const { User: user = '' } = spec.TaskTemplate.ContainerSpec
  const isNamedVolume = !isFolder(volume.name)
  const mayNeedFilesOfImage = isNamedVolume && part.database === undefined
  if (mayNeedFilesOfImage) return undefined
  const isUidOrUidAndGid = /^\d+(:\d+)?$/.test(user)
  return isUidOrUidAndGid ? user : undefined
}

/**
 * Builds the operation that starts a loader (a temporary copy of the service) on the new volume, replacing any earlier loader.
 * @param when 'ifStopped' starts the loader only if the preceding script has stopped it
 */
function buildStartLoaderOp(
  topology: Topology,
  manager: HostName,
  user: VolumeUser,
  volumeRestore: VolumeRestore,
  when: 'always' | 'ifStopped',
): Op {
  const { volume, host, staging, isTrial } = volumeRestore
  const { logins, timeoutSeconds } = user.stack
  const login = getOwn(logins, getRegistryName(user.spec.TaskTemplate.ContainerSpec.Image))
  const disposable = listVolumes(topology).flatMap(({ name, decision }) => (decision?.disposable ? name : []))
  const loader = {
    ...({ change: 'loader', stack: user.stack.name, service: user.spec.Name } as const),
    ...{ host, isIsolated: isTrial === true, volume: volume.name, staging, disposable },
    ...(findServer(volumeRestore.part.database) && { isKnownServer: true as const }),
    ...(findUserToChownVolumeTo(user, volumeRestore) !== undefined && { keepsOwner: true as const }),
  }
  const args = [user.spec.Name, host, String(timeoutSeconds), isTrial ? 'isolated' : '']
  const running = { fact: factQuery(loaderFact, host, { staging }), pick: 'running' }
  return volumeScriptOp(manager, startLoaderScript, 'loader', args, {
    env: { LOGIN: login ? buildJsonBody(login) : '{}', ...(when === 'ifStopped' && { RUNNING: running }) },
    stdin: computeServiceUpdatesAtRunTime(manager, [loader]),
    timeoutSeconds: timeoutSeconds + 60,
  })
}

/**
 * Decides whether to restart the database after loading a dump. Some dumps take effect only after a restart.
 * After user-defined load commands, only a test restore restarts it. A real restore starts the real service afterwards anyway.
 */
function chooseRestartAfterLoad({ part, isTrial }: VolumeRestore): 'restart' | 'ifUnhealthy' | '' {
  if (isTrial) return 'restart'
  if (part.database === undefined) return ''
  return findServer(part.database)?.loadsLive ? 'ifUnhealthy' : 'restart'
}

export function buildFillOps(
  topology: Topology,
  manager: HostName,
  source: RestoreSource,
  volumeRestore: VolumeRestore,
): readonly Op[] {
  const { volume, part, host, staging, archive, isTrial } = volumeRestore
  const long = { timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS }
  const scripts = isTrial ? TRIAL_SCRIPTS : RESTORE_SCRIPTS
  const fetch = buildFetchVolumeOp(source, part, staging, archive)
  const hasCustomDump = part.how === 'dump' && part.database === undefined
  const comparing = {
    ...long,
    ...(isTrial && { env: buildEnvToCompareRestoreWithLive(volume.name, source.keptAt, hasCustomDump) }),
  }
  const [user, loading] = [findDumpingService(volume), findDumpLoadCommands(volume, part)]
  if (!user || !loading) {
    const changed = part.warnings?.includes(CHANGED_DURING_COPY) ? 'changed' : ''
    const args = [staging, archive, String(part.count), part.name, part.unit, changed]
    return [fetch, volumeScriptOp(host, scripts.unpack, 'unpack', args, comparing)]
  }
  const start = buildStartLoaderOp(topology, manager, user, volumeRestore, 'always')
  const startAgain = buildStartLoaderOp(topology, manager, user, volumeRestore, 'ifStopped')
  const { expectedAmount, dump, load, count, unit, ready, check, inventory } = loading
  const restart = chooseRestartAfterLoad(volumeRestore)
  const timeout = String(user.stack.timeoutSeconds)
  const args = [staging, archive, expectedAmount, part.name, dump, load, count, unit, ready, timeout, restart]
  const { settings } = findServer(part.database) ?? {}
  const { renewLogin = '', versionFile = '' } = settings ?? {}
  const owner = findUserToChownVolumeTo(user, volumeRestore)
  const seedArgs = [staging, archive, volume.name, owner ?? '', part.database ?? '', renewLogin && 'settings']
  const configure = volumeScriptOp(host, scripts.configure, 'configure', args, {
    ...long,
    env: { RENEW_LOGIN: renewLogin, VERSION_FILE: versionFile },
  })
  const hasCustomCount = part.database === volume.decision?.database && volume.decision?.count !== undefined
  const inventoryEnv = { INVENTORY: inventory, HAS_CUSTOM_COUNT: hasCustomCount ? 'true' : '' }
  return [
    fetch,
    ...(owner || part.database ? [volumeScriptOp(host, seedScript, 'seed', seedArgs)] : []),
    start,
    ...(settings ? [configure, startAgain] : []),
    volumeScriptOp(host, scripts.load, 'load', args, long),
    ...(restart ? [startAgain] : []),
    volumeScriptOp(host, scripts.check, 'check', [...args, check], {
      ...long,
      env: { ...comparing.env, ...inventoryEnv },
    }),
  ]
}
