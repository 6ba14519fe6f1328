import { posix } from 'node:path'
import { digest } from '../plan/canonical.ts'
import { decodeText } from '../plan/encoding.ts'
import type { ReadLocal } from './localFile.ts'
import type { UnlocatedProblem } from './problem.ts'

export const LOCK_FILE = 'runbook.lock'
/** Name of the folder, next to the playbook, that holds the step files downloaded from git. */
export const CHECKOUTS_FOLDER = 'runbook.steps'
/** The folder inside an offline bundle that holds the files of each pinned git commit. */
export const BUNDLED_CHECKOUTS_FOLDER = 'steps'
export const MAX_CHECKOUT_ENTRIES = 1000

const LOCK_FORMAT = 'runbook.lock/1'

/** A git repository with shared steps, and the tag, branch or commit to use. */
export interface GitSource {
  readonly git: string
  readonly version: string
}

export interface Pin extends GitSource {
  readonly commit: string
  /** Digest of the names, contents and executable bits of the commit's files. */
  readonly sha256: string
}

export function isSameSource(first: GitSource, second: GitSource): boolean {
  return first.git === second.git && first.version === second.version
}

/** Reads the entries of the lock file. Returns an empty list if there is no lock file, and undefined if it is damaged. */
export function readLockFileEntries(read: ReadLocal): readonly Pin[] | undefined {
  const content = read(LOCK_FILE)
  if (typeof content === 'string') return content === 'missing' ? [] : undefined
  try {
    const { format, steps } = JSON.parse(decodeText(content, LOCK_FILE)) as {
      format?: unknown
      steps: readonly Pin[]
    }
    const isPin = ({ git, version, commit, sha256 }: Pin): boolean =>
      typeof git === 'string' &&
      typeof version === 'string' &&
      /^[0-9a-f]{40} [0-9a-f]{64}$/.test(`${commit} ${sha256}`)
    return format === LOCK_FORMAT && steps.every(isPin) ? steps : undefined
  } catch {
    return undefined
  }
}

export function formatLockFile(pins: readonly Pin[]): string {
  const steps = pins
    .map(({ git, version, commit, sha256 }) => ({ git, version, commit, sha256 }))
    .sort((a, b) => (`${a.git} ${a.version}` < `${b.git} ${b.version}` ? -1 : 1))
  return `${JSON.stringify({ format: LOCK_FORMAT, steps }, null, 2)}\n`
}

export function hashFolderContents(folder: string, { tree, hash: hashFile }: ReadLocal): string | undefined {
  const filesAndLinks = tree?.(folder)?.filter(({ kind }) => kind !== 'folder')
  const fingerprints = filesAndLinks?.map(({ name, runs: isExecutable = false, target: linkTarget }) => {
    const contentHash = linkTarget === undefined ? (hashFile?.(`${folder}/${name}`)?.sha256 ?? '') : null
    return [name, isExecutable, linkTarget ?? null, contentHash]
  })
  return fingerprints && digest(fingerprints)
}

/** Finds the local copy of step files included from git, and verifies it against the checksum in runbook.lock. */
export function locateCheckout(
  source: GitSource,
  read: ReadLocal,
  bundle: string,
): string | UnlocatedProblem {
  const pins = readLockFileEntries(read)
  const name = `${source.version} of ${source.git}`
  if (pins === undefined)
    return {
      code: 'RB0240',
      message: `${LOCK_FILE} is damaged`,
      help: 'restore runbook.lock from version control, or delete it and run: runbook update',
    }
  const pin = pins.find(candidate => isSameSource(candidate, source))
  if (pin === undefined)
    return {
      code: 'RB0240',
      message: `${name} is not in ${LOCK_FILE}`,
      help: "to download these steps and pin their commit, run this in the playbook's folder: runbook update",
    }
  const help = "fetch the pinned commit, in the playbook's folder: runbook update --locked"
  for (const parent of [CHECKOUTS_FOLDER, posix.join(bundle, BUNDLED_CHECKOUTS_FOLDER)]) {
    const folder = `${parent}/${pin.commit}`
    const sha256 = hashFolderContents(folder, read)
    if (sha256 === pin.sha256) return folder
    if (sha256 !== undefined)
      return {
        code: 'RB0242',
        message: `the step files in ${folder} differ from the commit of ${name} that is pinned in ${LOCK_FILE}`,
        help,
      }
  }
  return {
    code: 'RB0241',
    message: `the steps from ${name} are pinned to a commit, but have not been downloaded to ${CHECKOUTS_FOLDER}`,
    help,
  }
}
