// Records when one of the cluster's backups was last restored in full.
import { join } from 'node:path'
import { withReadErrorsAsWarnings } from '../../adapters/stores/backupSets.ts'
import { openDirectoryStore } from '../../adapters/stores/directory.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { readStoredFile, type Store, StoreError, streamText, type TextReader } from '../../run/store.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { LastRestore } from '../../views/status.ts'
import type { ValidPlaybook } from '../observe/load.ts'

type Note = Omit<LastRestore, 'ageSeconds'>

const NOTE_FILE = 'restored.json'
/** Maximum number of backups in which to look for a `restored.json` file, since each lookup costs a request to the store. */
const MAX_READ_SETS = 16

/**
 * Keep a local copy of the time of the last restore.
 * The copy in the backup is not enough: it may be unwritable or get pruned, and `runbook status` does not read it from S3.
 */
const openLocalNotes = ({ folder }: ValidPlaybook) => openDirectoryStore(join(folder, '.runbook'))
const nameLocalNote = ({ topology }: ValidPlaybook): string => `${topology.name}.${NOTE_FILE}`

export async function rememberRestore(
  playbook: ValidPlaybook,
  store: Store,
  note: Note,
  io: Io,
): Promise<void> {
  const text = `${JSON.stringify({ format: 'runbook.restored/1', ...note }, null, 2)}\n`
  const warnOf = (place: string) => (error: unknown) => {
    if (!(error instanceof StoreError)) throw error
    io.err(`note: ${place} could not record this restore: ${sanitizeOutput(error.message)}\n`)
  }
  await openLocalNotes(playbook).put(nameLocalNote(playbook), streamText(text)).catch(warnOf('this machine'))
  const isStillKept = await store.text(`${note.set}/set.json`).then(Boolean, warnOf('the backup store'))
  if (isStillKept)
    await store.put(`${note.set}/${NOTE_FILE}`, streamText(text)).catch(warnOf('the backup store'))
}

/**
 * Finds the most recent full restore of any of the cluster's backups.
 * @param backupNames the names of the cluster's backups, newest first
 */
export async function readLastRestore(
  playbook: ValidPlaybook,
  store: Store | undefined,
  backupNames: readonly string[],
  nowMs: number,
): Promise<LastRestore | undefined> {
  const read = (place: TextReader, file: string) =>
    readStoredFile<Note>(withReadErrorsAsWarnings(place), 'lastRestore', file)
  const notes = [await read(openLocalNotes(playbook), nameLocalNote(playbook))]
  for (const name of backupNames.slice(0, MAX_READ_SETS))
    notes.push(store && (await read(store, `${name}/${NOTE_FILE}`)))
  const dated = notes.filter(note => note !== undefined).filter(({ at }) => !Number.isNaN(Date.parse(at)))
  const last = dated.sort((a, b) => Date.parse(a.at) - Date.parse(b.at)).at(-1)
  if (!last) return undefined
  const { set, at, seconds, into } = last
  return { set, at, seconds, into, ageSeconds: Math.max(0, Math.round((nowMs - Date.parse(at)) / 1000)) }
}
