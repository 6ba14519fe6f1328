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
    'An archive of a set on the host that makes it, args {folder, file}: null, or {kept: it is in the store, staged: it lies here}.',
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
  about:
    'A backup set as this host remembers it, args {set}: null, or {set, complete, verified, parts, versions}.',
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
  /** The name of the playbook. Records of earlier releases lack it. */
  readonly cluster?: string
  /** False if the backup has failed. */
  readonly complete?: boolean
  readonly verified?: boolean
  /** The problem for which a later check has refused the backup set. */
  readonly damage?: string
  /** Set by `status`, never by a host: the store does not have the set. */
  readonly isMissing?: boolean
  /** The backup set's marks, without those of data that was restored since. They replace the marks of all older records. */
  readonly marks?: readonly Mark[]
  readonly caveats?: readonly Caveat[]
  readonly trials?: Trials
  /** True if the host has this backup's record because the backup was restored there, not created there. */
  readonly restored?: boolean
  /** The images that services ran until this backup was restored, and those that they got; '' for none. */
  readonly lostReleases?: readonly Readonly<Record<'service' | 'lost' | 'restored', string>>[]
  /** The objects, such as 'secret token', that the restore of this backup into a new swarm has not brought back. */
  readonly missing?: readonly string[]
  /** The volumes that lack data, a grant or a login since their last restore, from whichever backup. */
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
  /** The id of the set's restic repository. */
  readonly restic?: string
}

/** Lists the backups recorded on a host. Their ages come from that host's own clock, so clock skew does not matter. */
export const backupSetsFact: Fact<readonly BackupRecord[]> = {
  name: 'backup.sets',
  about:
    'All backup sets that this host remembers, newest first: [{set, complete, verified, parts, versions, ageSeconds}]. Changes by itself, so it is used only for findings.',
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
    // Sets of the same second are ordered by name, the later name first.
    return records.toReversed().sort((a, b) => a.ageSeconds - b.ageSeconds)
  },
}

/**
 * Queries the names of all backups ever started, so that a new backup can get an unused name.
 * The query is `volatile`: a saved plan stays valid when the answer changes.
 */
export const backupNamesFact: Fact<readonly string[]> = {
  name: 'backup.names',
  about: 'The names of all backup sets that were ever begun from here, sorted: a new set takes another.',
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
    "Whether the open-source registry's storage has images, args {at, set}: null, 'some', or for a set that is being put back there 'begun' or 'restored'. Test images count only with {countsTests: true}. With {keepsImages: true}, images that were there before count as restored.",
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
  about: 'True if every backup set that this host remembers has the note of a later `runbook reset`.',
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
