import { createScriptProbe, scriptCommand } from '../../os/scriptCall.ts'
import { parseKeyValueLines, getProperty, requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact, type TypedQuery } from '../../plan/fact.ts'
import type { Check, HostName, Json } from '../../plan/step.ts'
import { parseOrReport, parseStored } from '../../plan/stored.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getStorageFolder } from '../registry/config.ts'
import type { Caveat, Mark } from './assessment.ts'
import { PRINT_STORAGE_STATE } from './openScripts.ts'
import {
  PRINT_BACKUP_NAMES,
  PRINT_ARCHIVE_STATE,
  PRINT_BACKUP_RECORD,
  PRINT_BACKUP_RECORDS,
} from './scripts.ts'
import type { Trials } from './trials.ts'

/** Folder in which every manager records the backup sets, so that any manager can report the newest. */
export const BACKUP_RECORDS_DIR = '/var/lib/runbook/backups'

export const backupPartFact: Fact<{ readonly kept: boolean; readonly staged: boolean }> = {
  name: 'backup.part',
  about:
    'The state of a backup archive on the host that creates it, args {folder, file}: null, or {kept, staged}. kept: the archive is in the backup store. staged: the archive is on this host.',
  scope: 'host',
  probe: createScriptProbe(PRINT_ARCHIVE_STATE, 'runbook-backup-part', ['folder', 'file']),
  parse(exit) {
    const fields = parseKeyValueLines(exit.stdout)
    if (exit.code !== 0 || fields.get('end') !== '1') return undefined
    const [kept, staged] = [fields.has('kept'), fields.has('staged')]
    return kept || staged ? { kept, staged } : null
  },
}

export const backupSetFact: Fact = {
  name: 'backup.set',
  about: "This host's record of one backup, args {set}: null, or {set, complete, verified, parts, versions}.",
  scope: 'host',
  probe: args =>
    scriptCommand(PRINT_BACKUP_RECORD, 'runbook-backup-set', [
      BACKUP_RECORDS_DIR,
      requireStringArg(args, 'set'),
    ]),
  parse(exit) {
    const lines = exit.stdout.split('\n').filter(line => line !== '')
    if (exit.code !== 0 || lines.pop() !== 'end=1') return undefined
    const [text] = lines
    if (text === undefined) return null
    return parseStored<Json>('backupRecord', text).content
  },
}

export type BackupRecord = {
  readonly set: string
  readonly ageSeconds: number
  /** The name of the playbook. Absent if an older runbook version made the backup. */
  readonly cluster?: string
  /** False if the backup has failed. */
  readonly complete?: boolean
  readonly verified?: boolean
  /** The damage that a later verification found in the backup, if any. */
  readonly damage?: string
  /** True if the backup is no longer in the backup store. `runbook status` adds this field; the hosts never save it. */
  readonly isMissing?: boolean
  /**
   * The signs of data loss in this backup. An entry is dropped once its data has been restored.
   * Only the newest backup that has such a list counts.
   */
  readonly marks?: readonly Mark[]
  readonly caveats?: readonly Caveat[]
  readonly trials?: Trials
  /** True if the host has this backup's record because the backup was restored there, not created there. */
  readonly restored?: boolean
  /** The services whose image changed when this backup was restored, with the image before and after ('' for no image). */
  readonly lostReleases?: readonly Readonly<Record<'service' | 'lost' | 'restored', string>>[]
  /** Swarm objects, such as 'secret token', that were not recreated when this backup was restored into a new swarm. */
  readonly missing?: readonly string[]
  /**
   * Volumes whose latest restore was incomplete, because data, a database grant or a login was missing.
   * That restore may have used a different backup.
   */
  readonly incomplete?: readonly string[]
  /** True if `runbook reset` has removed the cluster since the backup. */
  readonly reset?: boolean
  readonly parts?: readonly string[]
  /** The names of its `DataPart`s. */
  readonly data?: readonly string[]
  readonly versions?: { readonly [product: string]: string }
  /** The id of the swarm that was backed up. */
  readonly swarm?: string
  /** The swarm manager and the DTR replica that were backed up. The playbook must still list both to restore the backup. */
  readonly manager?: string
  readonly replica?: string
  /** The id of the restic repository that holds the backup's data. */
  readonly restic?: string
}

/** Lists the backups recorded on a host. Their ages come from that host's own clock, so clock skew does not matter. */
export const backupSetsFact: Fact<readonly BackupRecord[]> = {
  name: 'backup.sets',
  about:
    "This host's records of all backups, newest first: [{set, complete, verified, parts, versions, ageSeconds}]. The ages change over time, so the result is used only for warnings and errors.",
  scope: 'host',
  volatile: true,
  probe: () => scriptCommand(PRINT_BACKUP_RECORDS, 'runbook-backup-sets', [BACKUP_RECORDS_DIR]),
  parse(exit, _args, _masked, report) {
    const lines = exit.stdout.split('\n').filter(line => line !== '')
    const now = Number(/^now=(\d+)$/.exec(lines[0] ?? '')?.[1] ?? Number.NaN)
    if (exit.code !== 0 || lines.at(-1) !== 'end=1' || Number.isNaN(now)) return undefined
    const records = lines.flatMap((line, i) => {
      const [, startedAt, json = ''] = /^set=(\d+) (.*)$/s.exec(line) ?? []
      if (startedAt === undefined) return []
      const file = lines[i - 1]?.replace(/^file=/, '') ?? ''
      const record = parseOrReport<BackupRecord>('backupRecord', json, file, report)
      return record ? [{ ...record, ageSeconds: now - Number(startedAt) }] : []
    })
    // The script prints the backups in order of name. Reverse that order, so that among backups that started in the same second,
    // the later name comes first.
    return records.toReversed().sort((a, b) => a.ageSeconds - b.ageSeconds)
  },
}

/**
 * Queries the names of all backups ever started, so that a new backup can get an unused name.
 * The query is `volatile`: a saved plan stays valid when the answer changes.
 */
export const backupNamesFact: Fact<readonly string[]> = {
  name: 'backup.names',
  about:
    'The sorted names of all backups that were ever started from this host. A new backup gets a different name.',
  scope: 'host',
  volatile: true,
  probe: () => scriptCommand(PRINT_BACKUP_NAMES, 'runbook-backup-names', [BACKUP_RECORDS_DIR]),
  parse(exit) {
    const lines = exit.stdout.split('\n').filter(line => line !== '')
    return exit.code === 0 && lines.pop() === 'end=1' ? lines.sort() : undefined
  },
}

type ImagePresenceOrRestoreProgress = 'some' | 'begun' | 'restored'

const ANY_BACKUP = ''

export const storedImagesFact: Fact<ImagePresenceOrRestoreProgress> = {
  name: 'backup.stored',
  subject: (_, host) => `the images in the storage, seen from ${host}`,
  about:
    "Whether the open-source registry's storage has images, args {at, set}: null or 'some', and during the restore of the given backup 'begun' or 'restored'. Test images count only with {countsTests: true}. With {keepsImages: true}, images that were there before count as restored.",
  scope: 'cluster',
  probe(args) {
    const [folder, backupName] = [requireStringArg(args, 'at'), requireStringArg(args, 'set')]
    const tests = getProperty(args, 'countsTests') === true ? ['tests'] : []
    return scriptCommand(PRINT_STORAGE_STATE, 'runbook-backup-stored', [folder, backupName, ...tests])
  },
  parse({ code, stdout }, args) {
    const state = /^(none|some|begun|restored)\n$/.exec(stdout)?.[1]
    if (code !== 0 || state === undefined) return undefined
    if (state === 'some' && getProperty(args, 'keepsImages') === true) return 'restored'
    return state === 'none' ? null : (state as 'some')
  },
}

export const resetNoteFact: Fact<boolean> = {
  name: 'backup.reset',
  about: 'True if every backup that this host has a record of was followed by a `runbook reset`.',
  scope: 'host',
  probe: args => backupSetsFact.probe(args),
  parse: (exit, args) => backupSetsFact.parse(exit, args)?.every(({ reset }) => reset === true),
}

export const backupFacts: readonly Fact[] = [
  resetNoteFact,
  backupPartFact,
  backupSetFact,
  backupSetsFact,
  backupNamesFact,
  storedImagesFact,
]

export function buildArchiveUploadedCheck(host: HostName, folder: string, file: string): Check {
  return { ...factQuery(backupPartFact, host, { folder, file }), is: { kept: true, staged: false } }
}

export function storedImagesQuery(
  topology: Topology,
  backupBeingRestored = ANY_BACKUP,
  host?: HostName,
): TypedQuery<ImagePresenceOrRestoreProgress> | undefined {
  const storageFolder = getStorageFolder(topology.storage)
  const [firstHost] = topology.registry?.hosts ?? []
  if (firstHost === undefined || storageFolder === undefined) return undefined
  return factQuery(storedImagesFact, host ?? firstHost, { at: storageFolder, set: backupBeingRestored })
}

/** Builds the query for whether the storage has any images, counting runbook's test images. */
export function anyStoredImagesQuery(topology: Topology, host: HostName) {
  const at = getStorageFolder(topology.storage)
  return at === undefined ? undefined : factQuery(storedImagesFact, host, { at, set: '', countsTests: true })
}
