import { basename } from 'node:path'
import { fetchSecrets, listSecretReferences } from '../../adapters/secrets/secrets.ts'
import { openStore } from '../../adapters/stores/open.ts'
import { type SetSummary, readBackupSummary, parseChecksumFile } from '../../adapters/stores/sets.ts'
import { Quit } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { Product } from '../../compile/product.ts'
import {
  chooseSetWithData,
  explainDamage,
  explainFailedTrial,
  explainFlaw,
  isFileNeeded,
  listCompleteSetsBestFirst,
  type WantedData,
} from '../../diagnosis/soundSets.ts'
import { formatBackupLocation } from '../../plan/show.ts'
import { formatBytes } from '../../plan/size.ts'
import type { BackupSpec, Topology } from '../../playbook/topology.ts'
import { productsForBackup } from '../../procedures/catalog/forBackup.ts'
import { products } from '../../procedures/catalog/products.ts'
import type { RestoreSource } from '../../procedures/restore/steps.ts'
import { DAMAGE_FILE, formatDamage } from '../../products/backupSets/assessment.ts'
import { isSetName, listSetFiles, RENAME_HELP, type BackupSet } from '../../products/backupSets/set.ts'
import { ignoreStoreError, readRecord, type Store, StoreError, streamText } from '../../run/store.ts'
import { describeVerifiedArchive, verifyArchive } from '../../run/verifyArchive.ts'
import { openSessions, type Sessions } from '../../run/world.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { connectWorld } from '../survey/connect.ts'
import { loadValidPlaybook, hashPlaybookFile, type ValidPlaybook } from '../survey/load.ts'
import { listAssessedSets } from './assessedSets.ts'
import { noteDamage } from './hostRecords.ts'

export interface OpenBackups {
  readonly playbook: ValidPlaybook
  readonly spec: BackupSpec
  readonly store: Store
  readonly secret: (reference: string) => string
  readonly sessions: Sessions
}

export async function openBackups(file: string, io: Io): Promise<OpenBackups> {
  const playbook = await loadValidPlaybook(file, io)
  const spec = requireBackupSpec(playbook)
  const { topology, folder } = playbook
  const { hosts, ssh } = topology
  const storeHosts = 'host' in spec.store ? [hosts] : []
  const secret = await fetchSecrets(listSecretReferences([storeHosts, spec.store, spec.passphrase]), {
    env: io.env,
    folder,
  })
  const world = connectWorld({ hosts, ssh, folder, products, secret, may: 'change', io })
  const sessions = openSessions(hosts, world.connect)
  const { reportBadFile } = world
  return {
    playbook,
    spec,
    store: openStore(spec.store, { folder, secret: world.secret, sessions, env: io.env, reportBadFile }),
    secret: world.secret,
    sessions,
  }
}

export function requireBackupSpec({ topology, file }: Pick<ValidPlaybook, 'topology' | 'file'>): BackupSpec {
  const { backup, registry, dtr, storage } = topology
  const hasSwarm = getClusterSpec(topology) !== undefined
  const hasServiceData = topology.services?.some(({ data }) => data?.copy ?? data?.dump) === true
  if (!hasSwarm && registry === undefined && !hasServiceData)
    throw new Quit(
      'usage',
      `${basename(file)} declares neither UCP nor a swarm nor a registry nor a service with 'data': there is nothing to back up`,
      'a backup has only the data of these; `runbook explain services` shows how to declare a service of your own',
    )
  if (!hasSwarm && registry?.mirrorOf !== undefined && !hasServiceData)
    throw new Quit(
      'usage',
      `a registry mirror cannot be backed up: it only caches the images of ${registry.mirrorOf.url}`,
      'back up that registry',
    )
  if (backup !== undefined) return backup
  const imagesSetting = ['local', 'nfs', 'path'].includes(storage.kind) ? 'copy: true' : 'elsewhere: WHERE'
  const images = (dtr ?? registry) === undefined ? '' : `, images: { ${imagesSetting} }`
  throw new Quit(
    'usage',
    `${basename(file)} has no 'backup' section`,
    `add a line such as:\n  backup: { to: { directory: backups }${images} }\n\`runbook explain backup\` shows other stores, and encryption`,
  )
}

export function createBackupProducts(
  { path }: ValidPlaybook,
  setName: string,
  hasLogin = true,
  deadSet?: string,
): readonly Product[] {
  return productsForBackup(
    setName,
    { playbook: { file: basename(path), sha256: hashPlaybookFile(path) }, deadSet },
    hasLogin,
  )
}

interface FileProblem {
  readonly file: string
  readonly text: string
  /** True if the file could not be checked. */
  readonly mayBeWhole?: boolean | undefined
}

/** Reads every file of a backup set and returns the problems found. A set without problems can be restored. */
export async function findBackupProblems(
  { store, spec, secret }: Pick<OpenBackups, 'store' | 'spec' | 'secret'>,
  summary: SetSummary,
  log: (line: string) => void = () => undefined,
  logsChecksums = true,
): Promise<readonly FileProblem[]> {
  const { name, set } = summary
  if (set === undefined || summary.missing.length > 0)
    return summary.missing.map(why => ({ file: 'set.json', text: `set ${name} is incomplete: ${why}` }))
  const problems: FileProblem[] = []
  const { passphrase } = spec
  if (set.ucp.encrypted && passphrase === undefined) {
    const text = `ucp.tar of set ${name} is encrypted by UCP, and the playbook names no backup.passphrase`
    return [{ file: 'set.json', text, mayBeWhole: true }]
  }
  const key = set.ucp.encrypted ? passphrase : undefined
  const files = listSetFiles(set, key)
  const sums = parseChecksumFile((await store.text(`${name}/SHA256SUMS`)) ?? '')
  for (const { file, proof } of files) {
    const path = `${name}/${file}`
    const record = await readRecord(store, path)
    const passphraseText = proof.passphrase === undefined ? undefined : secret(proof.passphrase.secret)
    const secretOption = passphraseText !== undefined && { secret: passphraseText }
    const result = await verifyArchive(store, { name: path, proof, known: record, ...secretOption })
    const listed = sums.get(file)
    if (result.wrong.length === 0 && listed !== result.sha256)
      problems.push({ file, text: `${path} is not the file that SHA256SUMS names` })
    problems.push(...result.wrong.map(text => ({ file, text, mayBeWhole: result.mayBeWhole })))
    for (const warning of result.warnings) log(warning)
    if (result.wrong.length > 0) log(`${path}: refused`)
    else if (logsChecksums) log(describeVerifiedArchive(path, result))
  }
  return problems
}

/** Remembers the result of a check in the store, so that a damaged set is not advised or relied on again. */
export async function rememberCheck(
  { store, spec, playbook }: OpenBackups,
  summary: SetSummary,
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
    if (!mayStillBeCompleted) await store.put(`${name}/${DAMAGE_FILE}`, streamText(formatDamage(damage)))
  } catch (error) {
    if (!(error instanceof StoreError)) throw error
    io.err(
      `warning: the store does not remember this check of set ${name}: ${sanitizeOutput(error.message)}\n`,
    )
  }
  // `status` reads a folder, but costs no request to a bucket.
  if ('s3' in spec.store) await noteDamage(playbook, name, Object.values(damage)[0], io)
}

/** Size from which reading a set takes long enough to be announced. */
const LARGE_SET_BYTES = 100 * 1024 ** 2

interface WantedParts extends WantedData {
  /** Asks the hosts, so it is called only if the sets are of several swarms. */
  readonly readSwarmIds: () => Promise<readonly string[]>
}

export interface CheckOptions {
  readonly log?: (line: string) => void
  readonly trustsArchives?: boolean | undefined
  readonly verbose?: boolean | undefined
  /** Gets the result of each check. Absent in a dry run, which writes nothing. */
  readonly remember?: (summary: SetSummary, problems: readonly FileProblem[]) => Promise<void>
}

/** Verifies the named backup set, or else the best one. Throws with the set's problems if the restore needs a file that has any. */
export async function verifyBackupForRestore(
  opened: Pick<OpenBackups, 'store' | 'spec' | 'secret' | 'playbook'>,
  name: string | undefined,
  { log, trustsArchives = false, verbose = false, remember }: CheckOptions = {},
  wanted?: WantedParts,
): Promise<RestoreSource> {
  const { spec, store, playbook } = opened
  const summary = await quitOnStoreError(findNamedOrBestSet(opened, name, log, { wanted }))
  const { set, assessment } = summary
  if (!trustsArchives && summary.bytes >= LARGE_SET_BYTES)
    log?.(`reading set ${summary.name} (${formatBytes(summary.bytes)}) to verify it`)
  const isChecked = !trustsArchives || summary.missing.length > 0
  const allProblems = isChecked
    ? await quitOnStoreError(findBackupProblems(opened, summary, log, verbose))
    : []
  if (isChecked) await remember?.(summary, allProblems)
  if (assessment?.marked !== undefined)
    log?.(`set ${summary.name} is marked, because ${sanitizeOutput(assessment.marked)}`)
  const failedTrial = explainFailedTrial(summary, wanted?.parts)
  if (failedTrial !== undefined) log?.(`warning: in set ${summary.name}, ${sanitizeOutput(failedTrial)}`)
  const problems = allProblems.filter(({ file }) => isFileNeeded(summary, file, wanted))
  if (set !== undefined && problems.length === 0) return describeRestoreSource(spec, summary, set)

  const sets = (await listAssessedSets(store, playbook.topology).catch(ignoreStoreError)) ?? []
  const usableSets = sets.filter(
    other => other.name !== summary.name && explainDamage(other, wanted) === undefined,
  )
  const nextBest = chooseSet(playbook.topology, usableSets, wanted)
  const choice = nextBest ? `the next best with --backup ${nextBest.name}` : 'one with --backup NAME'
  throw new Quit(
    'refused',
    `set ${summary.name} is refused, and nothing was touched\n${problems.map(({ text }) => `  ${text}`).join('\n')}`,
    `${formatCommand({ verb: 'backup list', file: playbook.file })} lists the other sets; choose ${choice}`,
  )
}

function chooseSet(
  topology: Topology,
  sets: readonly SetSummary[],
  wanted?: WantedData,
): SetSummary | undefined {
  return (wanted && chooseSetWithData(topology, sets, wanted)) ?? listCompleteSetsBestFirst(topology, sets)[0]
}

/** @throws Quit if the set's name is not safe in paths on hosts, and in a snapshot's command */
export function describeRestoreSource(spec: BackupSpec, summary: SetSummary, set: BackupSet): RestoreSource {
  if (!isSetName(set.set))
    throw new Quit('refused', `set '${sanitizeOutput(set.set)}' has an unsafe name`, RENAME_HELP)
  const imagesBytes = summary.parts.find(({ part }) => part === 'images')?.record?.bytes ?? 0
  return {
    set,
    ...(summary.keptAt !== undefined && { keptAt: summary.keptAt }),
    store: spec.store,
    sha256: Object.fromEntries(
      summary.parts.flatMap(({ part, record }) => (record ? [[part, record.sha256]] : [])),
    ),
    data: summary.data,
    imagesMb: Math.ceil(imagesBytes / 1024 ** 2),
    ...(set.ucp.encrypted && spec.passphrase && { passphrase: spec.passphrase }),
    spool: spec.spool,
  }
}

/**
 * Returns the backup with the given name. The default is this cluster's best complete backup, or else the newest backup.
 * With `retriesDamaged` a set that has failed a check or a trial is not passed over, so that a repeated one goes on failing.
 */
export async function findNamedOrBestSet(
  { store, playbook: { file, topology } }: Pick<OpenBackups, 'store' | 'playbook'>,
  name: string | undefined,
  log: (line: string) => void = () => undefined,
  {
    wanted,
    retriesDamaged,
  }: { readonly wanted?: WantedParts | undefined; readonly retriesDamaged?: true } = {},
): Promise<SetSummary> {
  const listCommand = formatCommand({ verb: 'backup list', file })
  if (name !== undefined) {
    if (!isSetName(name))
      throw new Quit('usage', `'${name}' is not a valid name for a backup set`, RENAME_HELP)
    if ((await store.folders()).includes(name)) return readBackupSummary(store, name)
    throw new Quit('usage', `there is no backup set ${name}`, `${listCommand} shows the existing sets`)
  }
  const listed = await listAssessedSets(store, topology)
  const allSets = retriesDamaged ? listed.map(set => ({ ...set, damage: {}, trials: {} })) : listed
  const completeSets = listCompleteSetsBestFirst(topology, allSets)
  const areOfSeveralSwarms = new Set(completeSets.map(({ set }) => set?.swarm.clusterId)).size > 1
  const swarmIds = areOfSeveralSwarms ? await wanted?.readSwarmIds() : []
  const best = chooseSet(topology, allSets, wanted && { ...wanted, swarmIds: swarmIds ?? [] }) ?? allSets[0]
  for (const newer of allSets.slice(0, best ? allSets.indexOf(best) : 0)) {
    const reason = explainFlaw(newer, wanted)
    if (reason !== undefined)
      log(`the newer set ${newer.name} is taken only with --backup, because ${sanitizeOutput(reason)}`)
  }
  const found = listed.find(set => set.name === best?.name)
  if (found) return found
  const help = `${formatCommand({ verb: 'backup create', file })} makes one`
  throw new Quit('refused', 'the backup store contains no backup set', help)
}

/**
 * Checks that a backup is still complete in the backup store, and throws if not. If this machine cannot read the store, only
 * prints a warning.
 */
export async function requireBackupInStore(set: string, playbook: ValidPlaybook, io: Io): Promise<void> {
  const { store } = requireBackupSpec(playbook)
  const missing = await findMissingBackupParts(set, playbook, io).catch((error: unknown) => {
    if (!(error instanceof StoreError || (error instanceof Quit && error.exit === 'unanswered'))) throw error
    return { unreadable: error.message }
  })
  if ('unreadable' in missing) {
    const warning = `whether backup ${set} is still there cannot be told here: ${missing.unreadable}`
    io.err(`${sanitizeOutput(warning)}\n`)
    return
  }
  if (missing.length === 0) return
  throw new Quit(
    'refused',
    `the plan has irreversible steps, and backup ${set}, which the managers have on record, is incomplete in ${formatBackupLocation(store)}: ${missing.join('; ')}`,
    `${formatCommand({ verb: 'backup create', file: playbook.file })}, then run this command again; or accept the finding that names this backup, with the reason why no backup is needed; nothing was changed`,
  )
}

async function findMissingBackupParts(
  setName: string,
  { path }: ValidPlaybook,
  io: Io,
): Promise<readonly string[] | { readonly unreadable: string }> {
  const { store, spec, sessions } = await openBackups(path, io)
  try {
    const names = await store.folders()
    if (names.length === 0 && 'directory' in spec.store)
      return { unreadable: `${formatBackupLocation(spec.store)} contains no backup set` }
    if (!names.includes(setName)) return ['it is not in the backup store']
    const { missing, damage } = await readBackupSummary(store, setName)
    return [...missing, ...Object.values(damage)]
  } finally {
    await sessions.closeAll()
  }
}

export async function quitOnStoreError<T>(operation: Promise<T>): Promise<T> {
  try {
    return await operation
  } catch (error) {
    if (!(error instanceof StoreError)) throw error
    throw new Quit('refused', error.message, error.help)
  }
}
