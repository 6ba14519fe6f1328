import { basename } from 'node:path'
import { fetchAndMaskSecrets, listSecretReferences } from '../../adapters/secrets/secrets.ts'
import { openStore } from '../../adapters/stores/open.ts'
import { type BackupSummary, readBackupSummary, parseChecksumFile } from '../../adapters/stores/backupSets.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { Product } from '../../compile/product.ts'
import {
  explainDamage,
  explainFlaw,
  findUnreadableNewerBackup,
  type WantedData,
  isMarked,
} from '../../diagnosis/soundBackups.ts'
import { getOwn } from '../../plan/collections.ts'
import { formatBackupLocation } from '../../plan/show.ts'
import { formatBytes } from '../../plan/size.ts'
import type { BackupSpec } from '../../playbook/topology.ts'
import { productsForBackup } from '../../procedures/catalog/forBackup.ts'
import { products } from '../../procedures/catalog/products.ts'
import type { RestoreSource } from '../../procedures/restore/steps.ts'
import {
  archiveFileName,
  isSetName,
  listBackupFiles,
  namePartFile,
  RENAME_HELP,
  type BackupSet,
} from '../../products/backupSets/backupSet.ts'
import { isPointerFile } from '../../products/backupSets/snapshot.ts'
import { createReader } from '../../run/bytes.ts'
import {
  ignoreStoreError,
  readDamage,
  readRecord,
  type Store,
  StoreError,
  writeDamage,
} from '../../run/store.ts'
import { describeVerifiedArchive, verifyArchive } from '../../run/verifyArchive.ts'
import { openSessions, type Sessions } from '../../run/runtime.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { connectRuntime } from '../observe/connect.ts'
import { disposable } from '../observe/hostSessions.ts'
import { loadValidPlaybook, type PlaybookSource, type ValidPlaybook } from '../observe/load.ts'
import { formatAge } from '../plans/snapshot.ts'
import { listAssessedBackups } from './assessedBackups.ts'
import { recordBackupDamageOnHosts } from './hostRecords.ts'
import type { Facts } from '../../plan/fact.ts'
import { type RestoreNeed, chooseRestore } from '../../diagnosis/chooseRestore.ts'
import { findLosses } from '../../diagnosis/loss.ts'
import { listSwarmIds } from '../../diagnosis/backupFreshness.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'
import { ENCRYPT_SETTING } from '../../products/backupSets/key.ts'

export interface OpenBackups {
  readonly playbook: ValidPlaybook
  readonly spec: BackupSpec
  readonly store: Store
  readonly secret: (reference: string) => string
  readonly sessions: Sessions
}

export async function openBackups(
  source: string | PlaybookSource,
  io: Io,
): Promise<OpenBackups & AsyncDisposable> {
  const playbook = await loadValidPlaybook(source, io)
  const spec = requireBackupSpec(playbook)
  const { topology, folder } = playbook
  const { hosts, ssh } = topology
  const storeHosts = 'host' in spec.store ? [hosts] : []
  const references = listSecretReferences([storeHosts, spec.store, spec.passphrase])
  const secret = await fetchAndMaskSecrets(references, { env: io.env, folder })
  const runtime = connectRuntime({ hosts, ssh, folder, products, secret, may: 'change', io })
  const sessions = openSessions(hosts, runtime.connect)
  const { reportBadFile } = runtime
  return disposable({
    playbook,
    spec,
    store: openStore(spec.store, { folder, secret: runtime.secret, sessions, env: io.env, reportBadFile }),
    secret: runtime.secret,
    sessions,
  })
}

/**
 * Opens the backup store, calls `read`, and closes the store again. Warnings from loading the playbook or opening the store are
 * not printed.
 */
export async function readBackupsQuietly<Result>(
  source: string | PlaybookSource,
  io: Io,
  read: (backups: OpenBackups) => Promise<Result>,
): Promise<Result> {
  await using backups = await openBackups(source, { ...io, err: () => undefined })
  return await read(backups)
}

export function requireBackupSpec({ topology, file }: Pick<ValidPlaybook, 'topology' | 'file'>): BackupSpec {
  const { backup, registry, dtr, storage } = topology
  const hasSwarm = getClusterSpec(topology) !== undefined
  const hasServiceData = topology.services?.some(({ data }) => data?.copy ?? data?.dump) === true
  if (!hasSwarm && registry === undefined && !hasServiceData)
    throw new CommandError(
      'usage',
      `${basename(file)} declares no UCP, swarm, registry or service with 'data', so there is nothing to back up`,
      'runbook backs up nothing else; `runbook explain services` shows how to declare a service of your own',
    )
  if (!hasSwarm && registry?.mirrorOf !== undefined && !hasServiceData)
    throw new CommandError(
      'usage',
      `a registry mirror cannot be backed up: it only caches the images of ${registry.mirrorOf.url}`,
      'back up the upstream registry instead',
    )
  if (backup !== undefined) return backup
  const imagesSetting = ['local', 'nfs', 'path'].includes(storage.kind) ? 'copy: true' : 'elsewhere: WHERE'
  const images = (dtr ?? registry) === undefined ? '' : `, images: { ${imagesSetting} }`
  throw new CommandError(
    'usage',
    `${basename(file)} has no 'backup' section`,
    `run \`runbook new key\`, and add a line such as:\n  backup: { to: { directory: backups }, ${ENCRYPT_SETTING}${images} }\n\`runbook explain backup\` shows other stores`,
  )
}

export function listProductsForBackup(
  { topology }: ValidPlaybook,
  backupName: string,
  hasRegistryLogin = true,
  killedBackupName?: string,
): readonly Product[] {
  const { playbook } = topology
  const hasBackupSection = playbook !== undefined
  if (!hasBackupSection) throw new Error("a backup was planned, but the playbook has no 'backup' section")
  return productsForBackup(backupName, { playbook, killedBackupName }, hasRegistryLogin)
}

export interface FileProblem {
  readonly file: string
  readonly text: string
  /** True if the file could not be checked, so it may be intact after all. */
  readonly mayBeWhole?: boolean | undefined
}

/** Before reading a file of at least this size, tell the user, since it will take a while. */
const LONG_READ_BYTES = 100 * 1024 ** 2

/**
 * Reads the files of a backup set and returns the problems found. A set without problems can be restored.
 * @param skipped the files of which only the beginning is read
 */
export async function findBackupProblems(
  { store, spec, secret }: Pick<OpenBackups, 'store' | 'spec' | 'secret'>,
  summary: BackupSummary,
  log: (line: string) => void = () => undefined,
  logsChecksums = true,
  skipped: readonly string[] = [],
): Promise<readonly FileProblem[]> {
  const { name, set: backupSet } = summary
  if (backupSet === undefined || summary.missing.length > 0)
    return summary.missing.map(why => ({ file: 'set.json', text: `backup ${name} is incomplete: ${why}` }))
  const problems: FileProblem[] = []
  const { passphrase } = spec
  if (backupSet.ucp.encrypted && passphrase === undefined) {
    const text = `ucp.tar of backup ${name} is encrypted by UCP, and the playbook names no backup.passphrase`
    return [{ file: 'set.json', text, mayBeWhole: true }]
  }
  const key = backupSet.ucp.encrypted ? passphrase : undefined
  const files = listBackupFiles(backupSet, key)
  const sums = parseChecksumFile((await store.text(`${name}/SHA256SUMS`)) ?? '')
  for (const { file, proof } of files) {
    const path = `${name}/${file}`
    if (skipped.includes(file) && (await isFileReadableAndNotEmpty(store, path))) continue
    const record = await readRecord(store, path)
    if (record && record.bytes >= LONG_READ_BYTES)
      log(`reading ${path} (${formatBytes(record.bytes)}) to verify it`)
    const passphraseText = proof.passphrase === undefined ? undefined : secret(proof.passphrase.secret)
    const secretOption = passphraseText !== undefined && { secret: passphraseText }
    const result = await verifyArchive(store, { name: path, proof, known: record, ...secretOption })
    const listed = sums.get(file)
    if (result.wrong.length === 0 && listed !== result.sha256)
      problems.push({ file, text: `${path} does not match its checksum in SHA256SUMS` })
    problems.push(...result.wrong.map(text => ({ file, text, mayBeWhole: result.mayBeWhole })))
    // restic snapshots are not read here, so keep any damage that `runbook backup verify` has found in them earlier.
    const snapshotDamage = isPointerFile(file) ? getOwn(summary.damage, file) : undefined
    if (snapshotDamage !== undefined) problems.push({ file, text: snapshotDamage })
    for (const warning of result.warnings) log(warning)
    if (result.wrong.length > 0) log(`${path}: refused`)
    else if (logsChecksums) log(describeVerifiedArchive(path, result))
  }
  return problems
}

async function isFileReadableAndNotEmpty(store: Store, path: string): Promise<boolean> {
  const reader = createReader(store.get(path))
  const hasFirstByte = await reader.isAtEnd().then(isAtEnd => !isAtEnd, ignoreStoreError)
  await reader.close()
  return hasFirstByte ?? false
}

/**
 * Files up to this size are verified before a restore even in a remote store. Downloading such a file twice costs less than a
 * restore that fails halfway.
 */
const SMALL_FILE_BYTES = 1024 ** 3

/**
 * Lists the large files that are not verified before a restore, to avoid downloading them twice.
 * This is safe for images and application data: the restore verifies them as it downloads, and can fall back to another backup.
 * The swarm, UCP and DTR archives must all be verified before any of them is restored.
 */
export function listLargeFilesToSkipInPrecheck(
  store: BackupSpec['store'],
  { parts, data, damage }: BackupSummary,
  restoresOnlyAppData = false,
): readonly string[] {
  const isLocalAndCheapToReadTwice = 'directory' in store
  if (isLocalAndCheapToReadTwice) return []
  const imageArchives = parts.filter(({ part }) => part === 'images')
  const archivesThatCanWait = (restoresOnlyAppData ? parts : imageArchives).map(({ part, record }) => ({
    file: archiveFileName(part),
    bytes: record?.bytes ?? 0,
  }))
  const appDataArchives = data.filter(({ snapshot: resticSnapshot }) => !resticSnapshot)
  return [...archivesThatCanWait, ...appDataArchives]
    .filter(({ file, bytes }) => bytes > SMALL_FILE_BYTES && damage[file] === undefined)
    .map(({ file }) => file)
}

/** Writes a backup's verification result to the backup store, so that a damaged backup is not suggested or relied on again. */
export async function rememberCheck(
  { store, spec, playbook }: OpenBackups,
  summary: BackupSummary,
  problems: readonly FileProblem[],
  io: Io,
): Promise<void> {
  const { name } = summary
  const found = problems
    .filter(({ mayBeWhole }) => !mayBeWhole)
    .map(({ file, text }) => [file, text] as const)
  if (found.length === 0 && explainDamage(summary) === undefined) return
  const wasAllRead = found.length === problems.length
  const damage = { ...(!wasAllRead && summary.damage), ...Object.fromEntries(found.toReversed()) }
  try {
    const mayStillBeCompleted = (await store.text(`${name}/SHA256SUMS`)) === undefined
    if (!mayStillBeCompleted) {
      // Do not overwrite entries about damaged files that this verification has not seen.
      // The list of damaged files may have been unreadable when `summary` was loaded, so read it again.
      const noted = Object.entries(await readDamage(store, name))
      const unseen = noted.filter(([file]) => !Object.hasOwn(summary.damage, file))
      await writeDamage(store, name, { ...Object.fromEntries(unseen), ...damage })
    }
  } catch (error) {
    if (!(error instanceof StoreError)) throw error
    io.err(
      `warning: the backup store could not record this verification of backup ${name}: ${sanitizeOutput(error.message)}\n`,
    )
  }
  // Record the damage on the hosts too, since `status` may run without the S3 credentials.
  if ('s3' in spec.store) await recordBackupDamageOnHosts(playbook, name, Object.values(damage)[0], io)
}

export function describeBackupAge(keptAt: string | undefined, { clock }: Io): string {
  return keptAt === undefined ? 'made at an unknown time' : `made ${formatAge(keptAt, clock.now())} ago`
}

export interface ChoiceOptions {
  readonly wanted?: WantedData | undefined
  readonly retriesDamaged?: true
  /** Queries the hosts to find out which data is lost. Called only if the answer could affect which backup is chosen. */
  readonly readFacts?: () => Promise<Facts>
}

/**
 * Collects what a restore plan needs to know about a backup.
 * @throws CommandError if the backup's name is unsafe to use in a file path on a host, or in the command that restores a storage
 *   snapshot
 */
export function describeRestoreSource(
  spec: BackupSpec,
  summary: BackupSummary,
  backupSet: BackupSet,
): RestoreSource {
  if (!isSetName(backupSet.set))
    throw new CommandError(
      'refused',
      `backup '${sanitizeOutput(backupSet.set)}' has an unsafe name`,
      RENAME_HELP,
    )
  const imagesSnapshot = summary.snapshots[namePartFile(backupSet, 'images')]
  const imagesBytes = summary.parts.find(({ part }) => part === 'images')?.record?.bytes ?? 0
  return {
    set: backupSet,
    ...(summary.keptAt !== undefined && { keptAt: summary.keptAt }),
    store: spec.store,
    sha256: Object.fromEntries(
      summary.parts.flatMap(({ part, record }) => (record ? [[part, record.sha256]] : [])),
    ),
    data: summary.data,
    imagesMb: Math.ceil(imagesBytes / 1024 ** 2),
    ...(backupSet.ucp.encrypted && spec.passphrase && { passphrase: spec.passphrase }),
    spool: spec.spool,
    ...(imagesSnapshot && { imagesSnapshot }),
    ...(spec.restic && { restic: spec.restic }),
  }
}

/**
 * Returns the backup with the given name. The default is this cluster's best complete backup, or else its newest backup.
 * The default skips backups that have failed a verification or a test restore.
 * Set `retriesDamaged` to include them, so that a repeated test checks the same backup again.
 */
export async function findNamedOrBestBackup(
  { store, playbook: { file, topology } }: Pick<OpenBackups, 'store' | 'playbook'>,
  name: string | undefined,
  log: (line: string) => void = () => undefined,
  { wanted, retriesDamaged, readFacts }: ChoiceOptions = {},
): Promise<BackupSummary> {
  const listCommand = formatCommand({ verb: 'backup list', file })
  if (name !== undefined) {
    if (!isSetName(name))
      throw new CommandError('usage', `'${name}' is not a valid name for a backup`, RENAME_HELP)
    if ((await store.folders()).includes(name)) return readBackupSummary(store, name)
    const help = `${listCommand} shows the existing backups`
    throw new CommandError('usage', `there is no backup ${name}`, help)
  }
  const listed = await listAssessedBackups(store, topology)
  const allBackups = retriesDamaged
    ? listed.map(backupSet => ({ ...backupSet, damage: {}, trials: {} }))
    : listed
  const choose = (need: RestoreNeed) => chooseRestore(topology, allBackups, need)?.source
  const own = allBackups.filter(({ set }) => isBackupOf(topology, set, 'name'))
  const isLikeNewest = ({ set }: BackupSummary): boolean =>
    isBackupOf(own[0]?.set, set, 'swarm') && set?.parts.join() === own[0]?.set?.parts.join()
  const isObvious = own.every(isLikeNewest) && !own.some(isMarked)
  const facts = isObvious || !readFacts ? new Map() : await readFacts()
  const need = wanted
    ? { wanted: { ...wanted, swarmIds: listSwarmIds(topology, facts) } }
    : { loss: findLosses({ topology, facts, lost: [] }).find(loss => choose({ loss })) }
  const chosen = choose(need)
  requireNoUnreadableNewerBackup(allBackups, chosen)
  const best = chosen ?? allBackups[0]
  for (const newer of allBackups.slice(0, best ? allBackups.indexOf(best) : 0)) {
    const reason = explainFlaw(newer, wanted)
    if (reason !== undefined)
      log(`the newer backup ${newer.name} is used only with --backup, because ${sanitizeOutput(reason)}`)
  }
  const found = listed.find(backupSet => backupSet.name === best?.name)
  if (found) return found
  const help = topology.backup?.restic
    ? `${formatCommand({ verb: 'backup fetch', file })} fetches the backups from the restic repository`
    : `${formatCommand({ verb: 'backup create', file })} makes a backup`
  throw new CommandError('refused', 'the backup store contains no backup', help)
}

function requireNoUnreadableNewerBackup(
  backups: readonly BackupSummary[],
  chosen: BackupSummary | undefined,
): void {
  const { name = '', unreadable } = findUnreadableNewerBackup(backups, chosen) ?? {}
  if (!unreadable) return
  const otherWay = chosen ? `. Or name the newest readable backup with --backup ${chosen.name}` : ''
  throw new CommandError(
    'refused',
    sanitizeOutput(`backup ${name} may be the newest, but ${unreadable.reason}`),
    `${unreadable.help}${otherWay}`,
  )
}

/**
 * Checks that a backup is still complete in the backup store, and throws if not. If this machine cannot read the store, only
 * prints a warning.
 */
export async function requireBackupInStore(
  backupName: string,
  playbook: ValidPlaybook,
  io: Io,
): Promise<void> {
  const { store } = requireBackupSpec(playbook)
  const missing = await findMissingBackupParts(backupName, playbook, io).catch((error: unknown) => {
    if (!(error instanceof StoreError || (error instanceof CommandError && error.exit === 'unanswered')))
      throw error
    return { unreadable: error.message }
  })
  if ('unreadable' in missing) {
    const warning = `cannot check from this machine whether backup ${backupName} still exists: ${missing.unreadable}`
    io.err(`${sanitizeOutput(warning)}\n`)
    return
  }
  if (missing.length === 0) return
  throw new CommandError(
    'refused',
    `the plan has irreversible steps, and backup ${backupName}, which the managers have on record, is incomplete in ${formatBackupLocation(store)}: ${missing.join('; ')}`,
    `${formatCommand({ verb: 'backup create', file: playbook.file })}, then run this command again; or accept the code shown for this backup, and give the reason why none is needed; nothing was changed`,
  )
}

async function findMissingBackupParts(
  backupName: string,
  playbook: ValidPlaybook,
  io: Io,
): Promise<readonly string[] | { readonly unreadable: string }> {
  await using backups = await openBackups(playbook, io)
  const { store, spec } = backups
  const names = await store.folders()
  if (names.length === 0 && 'directory' in spec.store)
    return { unreadable: `${formatBackupLocation(spec.store)} contains no backup` }
  if (!names.includes(backupName)) return ['it is not in the backup store']
  const { missing, damage } = await readBackupSummary(store, backupName)
  return [...missing, ...Object.values(damage)]
}

export async function failOnStoreError<T>(operation: Promise<T>): Promise<T> {
  try {
    return await operation
  } catch (error) {
    if (!(error instanceof StoreError)) throw error
    throw new CommandError('refused', error.message, error.help)
  }
}
