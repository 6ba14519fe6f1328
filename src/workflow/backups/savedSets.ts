// Copies backup files between the store and the restic repository, through a host.
// Files encrypted by `backup.encrypt` stay encrypted.
import { createInterface } from 'node:readline'
import { PassThrough } from 'node:stream'
import { text as readText } from 'node:stream/consumers'
import { type BackupSummary, listBackupSummaries } from '../../adapters/stores/backupSets.ts'
import { openHostFolderStore } from '../../adapters/stores/hostFolder.ts'
import { openStore } from '../../adapters/stores/open.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'
import { explainDamage } from '../../diagnosis/soundBackups.ts'
import { REPOSITORY_UNHEALTHY } from '../../findings/restore.ts'
import { Unreachable } from '../../hosts/session.ts'
import type { HostName } from '../../plan/step.ts'
import type { ResticSpec } from '../../playbook/restic.ts'
import { ASSESSMENT_FILE } from '../../products/backupSets/assessment.ts'
import { type BackupSet, isSetName, listBackupFiles } from '../../products/backupSets/backupSet.ts'
import { identifyRepository } from '../../products/backupSets/snapshot.ts'
import { isSameTakeover, type Takeover } from '../../products/backupSets/takeover.ts'
import { TRIALS_FILE } from '../../products/backupSets/trials.ts'
import { buildResticCommand, formatTags, nameSnapshot, showsDamage } from '../../products/restic/commands.ts'
import type { RepositoryHealth } from '../../products/restic/health.ts'
import { formatSavedSetTags, formatTakeoverTag, type SavedSet } from '../../products/restic/savedSets.ts'
import { rechunk } from '../../run/bytes.ts'
import {
  type Bytes,
  DamagedFileError,
  ignoreStoreError,
  readDamage,
  recordFileName,
  type Store,
  StoreError,
  streamText,
  writeDamage,
} from '../../run/store.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { Connection } from '../observe/hostSessions.ts'
import { explainUnfetchedSets, listRepositorySets } from '../observe/repositorySets.ts'
import type { OpenBackups } from './backups.ts'
import { updateRepositoryHealth } from './hostRecords.ts'
import { withConnectionToHosts } from './registryHosts.ts'
import { streamRestic } from './restic.ts'
import { addTakeovers } from './takeovers.ts'

/** The store, the restic repository, and the host that copies files between them. */
interface Route {
  /** Neither encrypts nor decrypts. */
  readonly store: Store
  readonly restic: ResticSpec
  readonly host: HostName
  readonly connection: Connection
}

const CHECKSUM_FILE = 'SHA256SUMS'
/** Bytes per line of base64. A multiple of three, so that only the last line of each file needs padding. */
const LINE_BYTES = 12_288

export function openStoreWithoutCipher(
  { spec, playbook, secret, sessions }: OpenBackups,
  { env }: Io,
): Store {
  const { age: _, ...address } = spec.store
  return openStore(address, { folder: playbook.folder, secret, sessions, env })
}

const summarizeForTags = ({ keptAt = '', trials }: BackupSummary) => ({
  madeMs: Date.parse(keptAt) || 0,
  failedTrials: Object.values(trials).filter(({ failure }) => failure !== undefined).length,
})

/**
 * Copies the cluster's complete backups into the restic repository if it lacks them, including those of earlier runbook versions.
 * Returns the repository's health afterwards.
 */
export async function saveSetsInRepository(backups: OpenBackups, io: Io): Promise<RepositoryHealth> {
  const failure = await tryToSaveSets(backups, io)
  if (failure !== undefined)
    io.err(
      `warning[${REPOSITORY_UNHEALTHY}] the backup's own files are not in the restic repository: ${sanitizeOutput(failure)}\n`,
    )
  return updateRepositoryHealth(backups.playbook, () => ({ lacksSetFiles: failure !== undefined }), io)
}

/**
 * Copies this cluster's complete backups into the restic repository. Also syncs, in both directions, the entries that say which
 * cluster has replaced which after a restore. Returns an error message on failure.
 */
export async function tryToSaveSets(backups: OpenBackups, io: Io): Promise<string | undefined> {
  const {
    playbook,
    spec: { restic },
  } = backups
  if (!restic) return undefined
  const store = openStoreWithoutCipher(backups, io)
  const belongsThere = (summary: BackupSummary): boolean => {
    const { name, set, missing } = summary
    const isWhole = missing.length === 0 && explainDamage(summary) === undefined
    return (
      isWhole &&
      isSetName(name) &&
      isBackupOf(playbook.topology, set, 'name') &&
      set?.restic === identifyRepository(restic)
    )
  }
  try {
    // Ignore a failed listing, since the S3 credentials may allow uploads only.
    // Skipping the copy into the restic repository is safe, because backups in S3 survive the loss of this machine.
    const wanted = ((await listBackupSummaries(store).catch(ignoreStoreError)) ?? []).filter(belongsThere)
    if (wanted.length === 0) return undefined
    return await withConnectionToHosts(playbook, restic, io, async connection => {
      const listing = await listRepositorySets(playbook, restic, connection, io)
      if (listing.is !== 'read') return explainUnfetchedSets(playbook.topology, listing, [])
      const known = await addTakeovers(store, [], listing.takeovers)
      const takeovers = known.filter(({ cluster }) => cluster === playbook.topology.name)
      const lacksTakeover = takeovers.some(
        one => !listing.takeovers.some(saved => isSameTakeover(saved, one)),
      )
      for (const summary of wanted.toReversed()) {
        const saved = listing.sets.find(({ name }) => name === summary.name)
        const isSaved = saved && formatSavedSetTags(saved) === formatSavedSetTags(summarizeForTags(summary))
        const mustTellOfTakeover = lacksTakeover && summary === wanted[0]
        if (!summary.set || (isSaved && !mustTellOfTakeover)) continue
        await saveSet(summary, summary.set, takeovers, {
          store,
          restic,
          host: listing.host,
          connection,
        }).catch((error: unknown) => {
          const hasOlderSetLostFile = error instanceof DamagedFileError && summary !== wanted[0]
          if (!hasOlderSetLostFile) throw error
        })
      }
      return undefined
    })
  } catch (error) {
    if (error instanceof StoreError || error instanceof Unreachable || error instanceof CommandError)
      return error.message
    throw error
  }
}

async function saveSet(
  summary: BackupSummary,
  set: BackupSet,
  takeovers: readonly Takeover[],
  { store, restic, host, connection }: Route,
): Promise<void> {
  const { name, assessment, trials } = summary
  const files = [...listBackupFiles(set).flatMap(({ file }) => [file, recordFileName(file)]), CHECKSUM_FILE]
  if (assessment) files.push(ASSESSMENT_FILE)
  if (Object.keys(trials).length > 0) files.push(TRIALS_FILE)
  const spool = openHostFolderStore(host, restic.folder, () => connection.sessions.to(host))
  await spool.put(`${name}.upload`, encodeFiles(store, name, files))
  const command = buildResticCommand(restic, 'save-set', [`${restic.folder}/${name}.upload`, name], {
    ...nameSnapshot(set, 'set.json'),
    RB_RESTIC_TAGS: [
      formatTags(set),
      formatSavedSetTags(summarizeForTags(summary)),
      ...takeovers.map(formatTakeoverTag),
    ].join(),
  })
  const { hasFailed, messages } = await streamRestic(command, host, connection, new PassThrough().resume())
  if (hasFailed) throw new StoreError(messages, 'make another backup')
}

async function* encodeFiles(store: Store, name: string, files: readonly string[]): Bytes {
  for (const file of files) {
    yield Buffer.from(`file ${file}\n`)
    for await (const piece of rechunk(store.get(`${name}/${file}`), LINE_BYTES))
      yield Buffer.from(`${Buffer.from(piece).toString('base64')}\n`)
  }
}

/**
 * Copies a backup from the restic repository into the backup store. The checksums come last, and mark the copy as complete.
 * @throws DamagedFileError if the restic snapshot is damaged. The damage is also saved in the store.
 * @throws StoreError for other failures
 */
export async function fetchSet(
  { snapshot, name }: SavedSet,
  { store, restic, host, connection }: Route,
): Promise<void> {
  const output = new PassThrough()
  const [checksums, { hasFailed, messages }] = await Promise.all([
    decodeFiles(output, store, name).finally(() => output.destroy()),
    streamRestic(buildResticCommand(restic, 'print-set', [snapshot, name]), host, connection, output),
  ])
  if (hasFailed && !showsDamage(messages))
    throw new StoreError(
      `backup ${name} could not be fetched: ${messages}`,
      'fix the cause, and repeat this command',
    )
  if (hasFailed || checksums === undefined) {
    const problem = `the files of backup ${name} cannot be read completely from the restic repository`
    await writeDamage(store, name, { 'set.json': problem })
    throw new DamagedFileError(problem, 'use another copy of the restic repository')
  }
  if ('set.json' in (await readDamage(store, name))) await writeDamage(store, name, {})
  await store.put(`${name}/${CHECKSUM_FILE}`, streamText(checksums))
}

/**
 * Decodes a stream of base64-encoded files and writes them to the backup store. The checksum file is not written; its text is
 * returned instead. The file names are untrusted, because hosts can write to the restic repository, so each name must be a single
 * word.
 */
async function decodeFiles(input: PassThrough, store: Store, name: string): Promise<string | undefined> {
  const lines = createInterface({ input })[Symbol.asyncIterator]()
  let nextFile: string | undefined
  async function* readUpToNextFile(): Bytes {
    nextFile = undefined
    for (let line = await lines.next(); !line.done; line = await lines.next()) {
      nextFile = /^file (.*)$/.exec(line.value)?.[1]
      if (nextFile !== undefined) return
      yield Buffer.from(line.value, 'base64')
    }
  }
  let checksums: string | undefined
  await readText(readUpToNextFile())
  for (let file = nextFile; file !== undefined; file = nextFile) {
    if (!isSetName(file)) return undefined
    if (file === CHECKSUM_FILE) checksums = await readText(readUpToNextFile())
    else await store.put(`${name}/${file}`, readUpToNextFile())
  }
  return checksums
}
