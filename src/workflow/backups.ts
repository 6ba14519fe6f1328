import { basename } from 'node:path'
import { createProducts } from '../catalog/backup/creating.ts'
import type { Found } from '../catalog/backup/plays/restore.ts'
import { fileOf, identityOf, proofOf, setProof } from '../catalog/backup/set.ts'
import { products } from '../catalog/index.ts'
import type { Product } from '../catalog/product.ts'
import { swarmIn } from '../catalog/swarm/swarmIn.ts'
import { quote } from '../plan/quote.ts'
import { showStore } from '../plan/show.ts'
import type { BackupSpec } from '../playbook/topology.ts'
import { readRecord, type Store, StoreError } from '../run/store.ts'
import { verifyArchive } from '../run/verifyArchive.ts'
import { openSessions, type Sessions } from '../run/world.ts'
import { clean } from '../views/clean.ts'
import { connectWorld } from './reach/connect.ts'
import { loadValidPlaybook, sha256Of, type ValidPlaybook } from './reach/load.ts'
import { fetchSecrets, secretsIn } from './reach/secrets.ts'
import { openStore } from './reach/store/open.ts'
import { completeSetsOf, type SeenSet, seenSet, seenSets, sumsIn } from './reach/store/sets.ts'
import { Quit } from './terminal/exit.ts'
import type { Io } from './terminal/io.ts'

/** A playbook with its store open. */
export interface OpenBackups {
  readonly playbook: ValidPlaybook
  readonly spec: BackupSpec
  readonly store: Store
  readonly secret: (reference: string) => string
  readonly sessions: Sessions
}

/** Opens the store of a playbook. @throws Quit when the playbook says nothing on backups, or secrets are missing */
export async function openBackups(file: string, io: Io): Promise<OpenBackups> {
  const playbook = await loadValidPlaybook(file, io)
  const spec = specOf(playbook)
  const { topology, folder } = playbook
  const { hosts, ssh } = topology
  const over = 'host' in spec.store ? [hosts] : []
  const secret = await fetchSecrets(secretsIn([over, spec.store, spec.passphrase]), { env: io.env, folder })
  const world = connectWorld({ hosts, ssh, folder, products, secret, may: 'change', io })
  const sessions = openSessions(hosts, world.connect)
  return {
    playbook,
    spec,
    store: openStore(spec.store, { folder, secret: world.secret, sessions, env: io.env }),
    secret: world.secret,
    sessions,
  }
}

/** @throws Quit when the playbook says nothing on backups */
export function specOf({ topology, file }: Pick<ValidPlaybook, 'topology' | 'file'>): BackupSpec {
  const { backup, registry } = topology
  if (backup !== undefined && (swarmIn(topology) ?? registry) !== undefined) {
    if (swarmIn(topology) !== undefined || registry?.mirrorOf === undefined) return backup
    throw new Quit(
      'usage',
      `a mirror has nothing of its own: its images are those of ${registry.mirrorOf.url}`,
      'back up that registry',
    )
  }
  throw new Quit(
    'usage',
    topology.backup === undefined
      ? `${basename(file)} says nothing on backups`
      : `${basename(file)} declares neither UCP nor a swarm nor a registry: there is nothing to back up`,
    "add a section 'backup': where to, and what becomes of the images",
  )
}

/** The products that make a set of this name of a cluster. */
export function productsForSet({ path }: ValidPlaybook, set: string): readonly Product[] {
  return createProducts(set, { playbook: { file: basename(path), sha256: sha256Of(path) } })
}

/**
 * Reads a whole set. Answers what is wrong with it, each by the name of the file; nothing is wrong with a set that may be restored.
 * @param said called with each file as it has been read
 */
export async function wrongWith(
  { store, spec, secret }: Pick<OpenBackups, 'store' | 'spec' | 'secret'>,
  seen: SeenSet,
  said: (line: string) => void = () => undefined,
): Promise<readonly string[]> {
  const { name, set } = seen
  if (set === undefined || seen.missing.length > 0)
    return seen.missing.map(why => `set ${name} is incomplete: ${why}`)
  const wrong: string[] = []
  const { passphrase } = spec
  if (set.ucp.encrypted && passphrase === undefined)
    return [`ucp.tar of set ${name} is encrypted by UCP, and the playbook names no backup.passphrase`]
  const key = set.ucp.encrypted ? passphrase : undefined
  const files = [
    { file: 'set.json', proof: setProof },
    ...set.parts.map(part => ({
      file: fileOf(part),
      proof: proofOf(part, set, part === 'ucp' ? key : undefined),
    })),
  ]
  const sums = sumsIn((await store.text(`${name}/SHA256SUMS`)) ?? '')
  for (const { file, proof } of files) {
    const path = `${name}/${file}`
    const known = await readRecord(store, path)
    const text = proof.passphrase === undefined ? undefined : secret(proof.passphrase.secret)
    const proven = await verifyArchive(store, {
      name: path,
      proof,
      known,
      ...(text !== undefined && { secret: text }),
    })
    const listed = sums.get(file)
    if (proven.wrong.length === 0 && listed !== proven.sha256)
      wrong.push(`${path} is not the file that SHA256SUMS names`)
    wrong.push(...proven.wrong)
    said(
      `${path}: ${proven.wrong.length === 0 ? `${String(proven.entries)} entries, sha256 ${proven.sha256}` : 'refused'}`,
    )
  }
  return wrong
}

/** A set that may be restored, read whole. @throws Quit that names what is wrong with it @param name the newest complete one without */
export async function verifiedSet(
  opened: Pick<OpenBackups, 'store' | 'spec' | 'secret' | 'playbook'>,
  name: string | undefined,
  said?: (line: string) => void,
): Promise<Found> {
  const { spec } = opened
  const { file } = opened.playbook
  const seen = await orQuit(chosenSet(opened, name))
  const wrong = await orQuit(wrongWith(opened, seen, said))
  const { set } = seen
  if (set === undefined || wrong.length > 0)
    throw new Quit(
      'refused',
      `set ${seen.name} is refused, and nothing was touched\n${wrong.map(one => `  ${one}`).join('\n')}`,
      `runbook backup list ${file} names others; --set NAME takes one`,
    )
  return {
    set,
    store: spec.store,
    sha256: Object.fromEntries(
      seen.parts.flatMap(({ part, record }) => (record ? [[part, record.sha256]] : [])),
    ),
    imagesMb: Math.ceil((seen.parts.find(one => one.part === 'images')?.record?.bytes ?? 0) / 1024 ** 2),
    ...(set.ucp.encrypted && spec.passphrase && { passphrase: spec.passphrase }),
    spool: spec.spool,
  }
}

/** The set that is meant: by name, or the newest complete one of this cluster. @throws Quit when there is none @throws DepotError */
export async function chosenSet(
  { store, playbook: { file, topology } }: Pick<OpenBackups, 'store' | 'playbook'>,
  name: string | undefined,
): Promise<SeenSet> {
  if (name !== undefined && !/^[A-Za-z0-9][A-Za-z0-9._-]*$/.test(name))
    throw new Quit('usage', `'${name}' is no name of a set`, `runbook backup list ${file}`)
  if (name !== undefined) {
    const names = await store.folders()
    if (names.includes(name)) return seenSet(store, name)
    throw new Quit('usage', `there is no set ${name}`, `runbook backup list ${file} names those there are`)
  }
  const all = await seenSets(store)
  const found = completeSetsOf(topology, all)[0] ?? all[0]
  if (found) return found
  throw new Quit('refused', 'the store holds no set', `runbook backup create ${file} makes one`)
}

/**
 * Managers remember which sets were made; whether one is still there only its store says. Where this machine has no key to the store, does not reach it, or
 * the store is a folder of another machine, nothing can be told here: that is said, and the person who is asked next decides.
 * @throws Quit when the set that a plan leans on is not in its store any more, or not whole
 */
export async function requireSetKept(set: string, playbook: ValidPlaybook, io: Io): Promise<void> {
  const { store } = specOf(playbook)
  const missing = await missingOf(set, playbook, io).catch((error: unknown) => {
    if (!(error instanceof StoreError || (error instanceof Quit && error.exit === 'unanswered'))) throw error
    return { untold: error.message }
  })
  if ('untold' in missing) {
    io.err(clean(`whether backup ${set} is still there cannot be told here: ${missing.untold}`) + '\n')
    return
  }
  if (missing.length === 0) return
  throw new Quit(
    'refused',
    `the plan does what cannot be undone, and backup ${set}, which the managers remember, is not whole in ${showStore(store)}: ${missing.join('; ')}`,
    `runbook backup create ${quote(playbook.file)}, then again; or accept the finding that names this backup, with the reason why none is needed; nothing was changed`,
  )
}

/** What a set lacks in its store. @throws DepotError, Quit when the store cannot be asked */
async function missingOf(
  set: string,
  { path }: ValidPlaybook,
  io: Io,
): Promise<readonly string[] | { readonly untold: string }> {
  const { store, spec, sessions } = await openBackups(path, io)
  try {
    const names = await store.folders()
    if (names.length === 0 && 'directory' in spec.store)
      return { untold: `${showStore(spec.store)} holds no set` }
    return names.includes(set) ? (await seenSet(store, set)).missing : ['it is not there']
  } finally {
    await sessions.closeAll()
  }
}

/** What a store could not do, as an end of the command. */
export async function orQuit<T>(doing: Promise<T>): Promise<T> {
  try {
    return await doing
  } catch (error) {
    if (!(error instanceof StoreError)) throw error
    throw new Quit('refused', error.message, error.help)
  }
}

/**
 * Removes what `backup.keep` lets go: complete sets beyond so many, and what never became one before them. Never the newest complete one, and
 * nothing that is not of this cluster: others may use the same store, also under the same name, and the sets of one that is no more are all
 * that is left of it.
 * @param made the set that was made just now
 */
export async function pruneBackups(file: string, made: string, io: Io): Promise<void> {
  const opened = await openBackups(file, io)
  try {
    const { keep } = opened.spec
    if (keep === undefined) return
    const sets = await orQuit(seenSets(opened.store))
    const ours = sets.find(({ name }) => name === made)?.set
    if (!ours || identityOf(ours) === '') return
    const all = sets.filter(
      ({ set }) => set?.cluster === ours.cluster && identityOf(set) === identityOf(ours),
    )
    const complete = all.filter(one => one.missing.length === 0)
    const oldest = complete.slice(0, keep).at(-1)
    if (oldest === undefined || complete.length < keep) return
    for (const one of all.slice(all.indexOf(oldest) + 1)) {
      await orQuit(opened.store.remove(one.name))
      io.err(`removed set ${one.name}: ${String(keep)} newer complete ones are kept\n`)
    }
  } finally {
    await opened.sessions.closeAll()
  }
}
