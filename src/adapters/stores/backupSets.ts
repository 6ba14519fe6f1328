import type { ListedBackup } from '../../diagnosis/soundBackups.ts'
import { withLineage } from '../../diagnosis/lineage.ts'
import { getOwn } from '../../plan/collections.ts'
import { parseStored } from '../../plan/stored.ts'
import { type Assessment, ASSESSMENT_FILE } from '../../products/backupSets/assessment.ts'
import { type BackupSet, namePartFile, type PartName } from '../../products/backupSets/backupSet.ts'
import { type Trials, TRIALS_FILE } from '../../products/backupSets/trials.ts'
import { type Takeover, TAKEOVERS_FILE } from '../../products/backupSets/takeover.ts'
import { isPointerFile, type Snapshot } from '../../products/backupSets/snapshot.ts'
import {
  ignoreStoreError,
  readDamage,
  readRecord,
  readStoredFile,
  type Store,
  type StoredRecord,
  StoreError,
  streamText,
  type TextReader,
  UnreadableFileError,
} from '../../run/store.ts'
import { forEachConcurrently } from '../imageCopy/concurrency.ts'

interface BackupPart {
  readonly part: PartName
  readonly record?: StoredRecord
}

/** Summary of a backup set, built from its metadata without reading the archives. */
export interface BackupSummary extends ListedBackup {
  readonly parts: readonly BackupPart[]
  readonly bytes: number
  /** The restic snapshots that belong to this backup. Each key is the name of the backup's file that refers to the snapshot. */
  readonly snapshots: { readonly [file: string]: Snapshot }
}

const BACKUPS_READ_AT_ONCE = 16
/** The folders of a restic repository, which may share its location with the backup store. */
const RESTIC_FOLDERS = ['data', 'index', 'keys', 'locks', 'snapshots']

/**
 * Lists the backups in a store, newest first. If a restore has replaced one cluster with another, the affected backups are
 * annotated with that history. Sorts by creation time, because backups can have arbitrary names.
 */
export async function listBackupSummaries(store: Store): Promise<readonly BackupSummary[]> {
  const names = (await store.folders()).toReversed()
  // Synchronous reads are safe here. We have just listed the folder, so we know that it is not on a hung mount.
  const mayBlock = true
  const reader: TextReader = { text: name => store.text(name, mayBlock), reportBadFile: store.reportBadFile }
  const summaries: BackupSummary[] = []
  await forEachConcurrently(names.entries(), BACKUPS_READ_AT_ONCE, async ([i, name]) => {
    summaries[i] = await readListedBackup(store, reader, name)
  })
  const getSavedAtMs = (summary: BackupSummary): number => Date.parse(summary.keptAt ?? '') || 0
  const newestFirst = summaries
    .filter(({ name, set }) => set !== undefined || !RESTIC_FOLDERS.includes(name))
    .sort((a, b) => getSavedAtMs(b) - getSavedAtMs(a))
  return withLineage(newestFirst, await readTakeovers(withReadErrorsAsWarnings(reader)))
}

/** Reads one backup's summary. An unreadable backup is marked as such instead of throwing, so that other backups stay usable. */
async function readListedBackup(store: Store, reader: TextReader, name: string): Promise<BackupSummary> {
  try {
    const summary = await readBackupSummary(reader, name)
    const archived = summary.set && (await store.findArchivedFile?.(name))
    return archived ? { ...summary, unreadable: describeUnreadable(archived) } : summary
  } catch (error) {
    if (!(error instanceof UnreadableFileError)) throw error
    const record = await readRecord(reader, `${name}/set.json`).catch(ignoreStoreError)
    const keptAt = record?.keptAt ?? error.writtenAt
    const nothing = { damage: {}, trials: {}, parts: [], data: [], bytes: 0, snapshots: {} }
    return {
      ...nothing,
      name,
      missing: [error.message],
      unreadable: describeUnreadable(error),
      ...(keptAt && { keptAt }),
    }
  }
}

const describeUnreadable = ({ message, help, isArchived }: UnreadableFileError) => ({
  reason: message,
  help,
  isArchived,
})

/**
 * Reads the file in the backup store that records which cluster has replaced which after a restore.
 * @throws StoreError if the file cannot be read. The caller must not overwrite the file in that case.
 */
export async function readTakeovers(store: TextReader): Promise<readonly Takeover[]> {
  const note = await readStoredFile<{ takeovers: Takeover[] }>(store, 'takeovers', TAKEOVERS_FILE)
  return note?.takeovers ?? []
}

export async function writeTakeovers(store: Store, takeovers: readonly Takeover[]): Promise<void> {
  const text = JSON.stringify({ format: 'runbook.takeovers/1', takeovers }, null, 2)
  await store.put(TAKEOVERS_FILE, streamText(`${text}\n`))
}

export async function readBackupSummary(store: TextReader, name: string): Promise<BackupSummary> {
  const text = await store.text(`${name}/set.json`)
  const { content, problem } = parseStored<BackupSet>('backupSet', text ?? '')
  // The backup's folder may have been renamed, so use the folder's name instead of the name in the metadata file (set.json).
  const backupSet = content && { ...content, set: name }
  const setRecord = await readRecord(store, `${name}/set.json`)
  const missing: string[] = []
  if (text === undefined) missing.push('its set.json is missing')
  else if (problem !== undefined) missing.push(`its set.json ${problem}`)
  const records = new Map<string, StoredRecord>()
  const snapshots: { [file: string]: Snapshot } = {}
  for (const file of [
    ...(backupSet?.parts.map(part => namePartFile(backupSet, part)) ?? []),
    ...(backupSet?.data ?? []).map(part => part.file),
  ]) {
    const record = await readRecord(store, `${name}/${file}`)
    if (record) records.set(file, record)
    else missing.push(`${file} was not stored completely`)
    if (!record || !isPointerFile(file)) continue
    const snapshot = await readStoredFile<Snapshot>(store, 'snapshot', `${name}/${file}`)
    if (snapshot) snapshots[file] = snapshot
    else missing.push(`${file} names no snapshot`)
  }
  const parts = (backupSet?.parts ?? []).map((part): BackupPart => {
    const record = backupSet && records.get(namePartFile(backupSet, part))
    return { part, ...(record && { record }) }
  })
  const data = (backupSet?.data ?? []).flatMap(part => {
    const record = records.get(part.file)
    if (!record) return []
    const snapshot = getOwn(snapshots, part.file)
    const { bytes } = snapshot ?? record
    const { sha256, count = bytes, megabytes, warnings } = record
    return {
      ...part,
      sha256,
      bytes,
      count,
      ...(megabytes && { megabytes }),
      ...(warnings && { warnings }),
      ...(snapshot && { snapshot }),
    }
  })
  const sums = await store.text(`${name}/SHA256SUMS`)
  const listed = parseChecksumFile(sums ?? '')
  if (sums === undefined) missing.push('it was never fully verified: SHA256SUMS is missing')
  else if ([...records].some(([file, { sha256 }]) => listed.get(file) !== sha256))
    missing.push('it was never fully verified: SHA256SUMS lists different files')
  const assessment =
    backupSet && (await readStoredFile<Assessment>(store, 'assessment', `${name}/${ASSESSMENT_FILE}`))
  return {
    name,
    damage: await readDamage(withReadErrorsAsWarnings(store), name),
    trials: data.length > 0 ? await readTrials(withReadErrorsAsWarnings(store), name) : {},
    ...(assessment && { assessment }),
    ...(backupSet && { set: backupSet }),
    parts,
    data,
    ...(setRecord && { keptAt: setRecord.keptAt }),
    bytes: [...records.values(), ...Object.values(snapshots)].reduce((sum, { bytes }) => sum + bytes, 0),
    snapshots,
    missing,
  }
}

/**
 * Wraps a backup store so that a read error becomes a warning. Used for the files with a backup's earlier check results, which
 * may belong to another user. A restore does not need those results, because it verifies the backup itself.
 */
export function withReadErrorsAsWarnings(store: TextReader): TextReader {
  const text = (name: string) =>
    store.text(name).catch((error: unknown) => {
      if (!(error instanceof StoreError)) throw error
      store.reportBadFile?.(name, `cannot be read (${error.message})`)
      return undefined
    })
  return { text, reportBadFile: store.reportBadFile }
}

/**
 * Reads the results of a backup's test restores.
 * @throws StoreError if the results file cannot be read. The caller must not overwrite the file in that case.
 */
export async function readTrials(store: TextReader, name: string): Promise<Trials> {
  const note = await readStoredFile<{ parts: Trials }>(store, 'trials', `${name}/${TRIALS_FILE}`)
  return note?.parts ?? {}
}

export function parseChecksumFile(text: string): ReadonlyMap<string, string> {
  return new Map(
    text.split('\n').flatMap(line => {
      const [, sum = '', file = ''] = /^([0-9a-f]{64}) {2}(.+)$/.exec(line) ?? []
      return sum === '' ? [] : [[file, sum] as const]
    }),
  )
}
