/**
 * Reads step files that come from git repositories.
 * `runbook.lock` records each commit, and the files are stored beside the playbook.
 * This module never fetches.
 */
import { posix } from 'node:path'
import { digest } from '../plan/canonical.ts'
import { decodeText } from '../plan/encoding.ts'
import type { ReadLocal } from './localFile.ts'

export const LOCK_FILE = 'runbook.lock'
/** The folder beside the playbook that holds the files of each pinned commit. */
export const CHECKOUTS_FOLDER = 'runbook.steps'
/** The folder inside an offline bundle that holds the files of each pinned git commit. */
export const BUNDLED_CHECKOUTS_FOLDER = 'steps'
export const MAX_CHECKOUT_ENTRIES = 1000

const LOCK_FORMAT = 'runbook.lock/1'

/** A repository, and a tag, branch or commit of it. */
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
export function readPins(read: ReadLocal): readonly Pin[] | undefined {
  const content = read(LOCK_FILE)
  if (typeof content === 'string') return content === 'missing' ? [] : undefined
  try {
    const { format, steps } = JSON.parse(decodeText(content)) as { format?: unknown; steps: readonly Pin[] }
    const isPin = ({ git, version, commit, sha256 }: Pin): boolean =>
      typeof git === 'string' &&
      typeof version === 'string' &&
      /^[0-9a-f]{40} [0-9a-f]{64}$/.test(`${commit} ${sha256}`)
    return format === LOCK_FORMAT && steps.every(isPin) ? steps : undefined
  } catch {
    return undefined
  }
}

export function formatLock(pins: readonly Pin[]): string {
  const steps = pins
    .map(({ git, version, commit, sha256 }) => ({ git, version, commit, sha256 }))
    .sort((a, b) => (`${a.git} ${a.version}` < `${b.git} ${b.version}` ? -1 : 1))
  return `${JSON.stringify({ format: LOCK_FORMAT, steps }, null, 2)}\n`
}

/** Returns undefined if the folder is missing. */
export function digestCheckout(folder: string, { tree, sum }: ReadLocal): string | undefined {
  const entries = tree?.(folder)?.filter(({ kind }) => kind !== 'folder')
  return (
    entries &&
    digest(
      entries.map(({ name, runs = false, target }) => [
        name,
        runs,
        target ?? null,
        target === undefined ? (sum?.(`${folder}/${name}`)?.sha256 ?? '') : null,
      ]),
    )
  )
}

export interface PinProblem {
  readonly code: string
  readonly message: string
  readonly help: string
}

/** Returns the folder with the verified files of a source, relative to the playbook. @param bundle the offline bundle's folder */
export function locateCheckout(source: GitSource, read: ReadLocal, bundle: string): string | PinProblem {
  const pins = readPins(read)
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
  for (const folder of [CHECKOUTS_FOLDER, posix.join(bundle, BUNDLED_CHECKOUTS_FOLDER)].map(
    parent => `${parent}/${pin.commit}`,
  )) {
    const sha256 = digestCheckout(folder, read)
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
