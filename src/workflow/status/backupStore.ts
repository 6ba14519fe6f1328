import { readBackupSummary } from '../../adapters/stores/backupSets.ts'
import { openStore } from '../../adapters/stores/open.ts'
import { isInRepository, listVerifiedBackups, withDamagedBackup } from '../../diagnosis/backupFreshness.ts'
import { Unreachable } from '../../hosts/session.ts'
import type { Facts } from '../../plan/fact.ts'
import { DamagedFileError, type Store, StoreError } from '../../run/store.ts'
import type { Connection } from '../observe/hostSessions.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { Observation } from '../observe/observation.ts'
import { readLastRestore } from '../backups/lastRestore.ts'
import { forEachConcurrently } from '../../adapters/imageCopy/concurrency.ts'
import { fetchAndMaskSecrets, listSecretReferences, MissingSecret } from '../../adapters/secrets/secrets.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { isAccepted } from '../../compile/accept.ts'
import { STORE_UNSEEN } from '../../findings/backups.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { formatBackupLocation } from '../../plan/show.ts'
import type { StoreAddress } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listBackupFiles } from '../../products/backupSets/backupSet.ts'
import { createReader } from '../../run/bytes.ts'
import { sanitizeOutput } from '../../views/clean.ts'

type Answers = Pick<Observation, 'facts' | 'unreachable'>

/** Opens the backup store, to look up when a backup was last restored. Skips S3, where that would cost one request per backup. */
function openStoreIfAtHand(
  { topology, folder }: ValidPlaybook,
  { unreachable }: Answers,
  { runtime, sessions, backupStore }: Connection,
) {
  const address = topology.backup?.store
  if (!address || 's3' in address || ('host' in address && unreachable.has(address.host))) return undefined
  const { secret, reportBadFile } = runtime
  return backupStore ?? openStore(address, { folder, secret, sessions, reportBadFile })
}

export async function findLastRestore(playbook: ValidPlaybook, answers: Answers, connection: Connection) {
  const store = openStoreIfAtHand(playbook, answers, connection)
  const backupNames = listVerifiedBackups(playbook.topology, answers.facts)
  return readLastRestore(playbook, store, backupNames, connection.runtime.clock.now()).catch(
    (error: unknown) => {
      if (!(error instanceof Unreachable)) throw error
    },
  )
}

export interface StoreCheck {
  /** The facts read from the hosts, updated to mark each backup that turned out to be missing or damaged in the backup store. */
  readonly facts: Facts
  /** If the newest backup could not be checked in the backup store, the reason why. */
  readonly unseen?: string
  readonly risk?: Finding
}

/**
 * Only this many of the newest backups are looked up in the store. If all of them are gone, older backups are assumed gone too.
 */
const MAX_CHECKED_SETS = 16
const FILES_AT_ONCE = 8
const BUCKET_TIMEOUT_MS = 15_000

/** Checks that the backup store still has an intact backup, among the backups that the hosts remember as verified. */
export async function checkStore(
  playbook: ValidPlaybook,
  answers: Answers,
  connection: Connection,
  io: Io,
): Promise<StoreCheck> {
  const [{ topology }, { facts, unreachable }] = [playbook, answers]
  const address = topology.backup?.store
  if (!address || listVerifiedBackups(topology, facts).length === 0) return { facts }
  if ('host' in address && unreachable.has(address.host))
    return { facts, unseen: `${address.host} does not answer` }
  const { age: _needsNoKey, ...place } = address
  const references = listSecretReferences(place)
  const asRisk = (unseen: string, message: string, help: string | undefined): StoreCheck => {
    const finding = createFinding(STORE_UNSEEN, ['backup', 'to'], message, help)
    const risk = !isAccepted(topology, STORE_UNSEEN) && { risk: { ...finding, isRisk: true } as const }
    return { facts, unseen, ...risk }
  }
  const lacksKeys = (why: string): StoreCheck =>
    asRisk(
      why,
      `the backup store was not checked, because ${why}`,
      `give \`status\` keys that can read the store, or accept ${STORE_UNSEEN}`,
    )
  if (references.some(one => one.startsWith('prompt:'))) return lacksKeys('its key must be typed at a prompt')
  try {
    const { folder } = playbook
    const secret = await fetchAndMaskSecrets(references, { env: io.env, folder })
    const { sessions, runtime, backupStore } = connection
    const store =
      backupStore ??
      openStore(place, { folder, secret, sessions, env: io.env, reportBadFile: runtime.reportBadFile })
    const check = findFirstSoundBackup(topology, facts, store, place)
    return await ('s3' in place ? withinBucketTimeout(check) : check)
  } catch (error) {
    if (error instanceof MissingSecret) return lacksKeys('its keys are not set here')
    if (error instanceof Unreachable) return { facts, unseen: `${error.host} does not answer` }
    if (!(error instanceof StoreError)) throw error
    const message = `the backup store cannot be read: ${sanitizeOutput(error.message)}`
    return asRisk('it cannot be read', message, error.help)
  }
}

function withinBucketTimeout(check: Promise<StoreCheck>): Promise<StoreCheck> {
  const { promise: timeout, reject } = Promise.withResolvers<never>()
  const error = new StoreError('the bucket does not answer', 'check the endpoint and the network')
  const timer = setTimeout(reject, BUCKET_TIMEOUT_MS, error)
  return Promise.race([check, timeout]).finally(() => clearTimeout(timer))
}

async function findFirstSoundBackup(
  topology: Topology,
  recorded: Facts,
  store: Store,
  place: StoreAddress,
): Promise<StoreCheck> {
  const mayBeElsewhere = 'directory' in place
  const ofOtherMachine = mayBeElsewhere ? `. If it is on another machine, see ${STORE_UNSEEN}` : ''
  const absence = `is not in ${formatBackupLocation(place)}${ofOtherMachine}`
  let facts = recorded
  for (const [i, name] of listVerifiedBackups(topology, recorded).entries()) {
    const isThere = i < MAX_CHECKED_SETS && (await store.text(`${name}/set.json`)) !== undefined
    if (!isThere && isInRepository(topology, facts, name))
      return { facts, unseen: 'only the restic repository may have it' }
    if (!isThere && mayBeElsewhere && isAccepted(topology, STORE_UNSEEN))
      return { facts, unseen: 'it is not on this machine' }
    const problem = isThere ? await findProblem(store, name, place) : absence
    if (problem === undefined) break
    facts = withDamagedBackup(topology, facts, name, problem, !isThere)
  }
  return { facts }
}

/**
 * Reads the backup's metadata, and only the first bytes of its archives.
 * For a store on a host the archives are skipped, since a read-only session cannot stream files.
 */
async function findProblem(store: Store, name: string, place: StoreAddress): Promise<string | undefined> {
  const { set, missing, damage } = await readBackupSummary(store, name)
  const [known] = [...Object.values(damage), ...missing]
  if (known !== undefined || !set || 'host' in place) return known
  const files = listBackupFiles(set).map(({ file }) => file)
  const gone: string[] = []
  await forEachConcurrently(files, FILES_AT_ONCE, async file => {
    const reader = createReader(store.get(`${name}/${file}`))
    await reader
      .isAtEnd()
      .catch((error: unknown) => {
        if (!(error instanceof DamagedFileError)) throw error
        gone.push(file)
      })
      .finally(() => reader.close())
  })
  return gone.length > 0 ? `it lacks ${gone.sort().join(', ')}` : undefined
}
