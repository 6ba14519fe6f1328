import { cpSync, existsSync, readdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { writeAtomically } from '../../adapters/terminal/writeAtomically.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { findAnyInventory } from '../observe/inventories.ts'
import type { ReadLocal } from '../../playbook/localFile.ts'
import { createLocalFileReader, readPlaybook, readText } from '../../playbook/read.ts'
import {
  BUNDLED_CHECKOUTS_FOLDER,
  CHECKOUTS_FOLDER,
  formatLockFile,
  type GitSource,
  isSameSource,
  LOCK_FILE,
  type Pin,
  readLockFileEntries,
} from '../../playbook/stepLock.ts'
import { refetchGitCheckoutIfModified } from './fetch.ts'

export function loadPinnedCommitsFromLockFile(folder: string): readonly Pin[] {
  const pins = readLockFileEntries(createLocalFileReader(folder))
  if (pins !== undefined) return pins
  throw new CommandError(
    'invalid',
    `${join(folder, LOCK_FILE)} is damaged`,
    'restore it from version control, or delete it and run: runbook update',
  )
}

export function savePinnedCommitsToLockFile(folder: string, pins: readonly Pin[]): void {
  const path = join(folder, LOCK_FILE)
  writeAtomically(path, formatLockFile(pins))
}

export function removeUnpinnedCheckouts(folder: string, pins: readonly Pin[]): void {
  const parent = join(folder, CHECKOUTS_FOLDER)
  for (const name of existsSync(parent) ? readdirSync(parent) : [])
    if (/^[0-9a-f]{40}$/.test(name) && !pins.some(({ commit }) => commit === name))
      rmSync(join(parent, name), { recursive: true })
}

export function createFileReaderWithVirtualLockFile(folder: string, pins: readonly Pin[]): ReadLocal {
  const read = createLocalFileReader(folder)
  const readWithPins = (name: string) => (name === LOCK_FILE ? Buffer.from(formatLockFile(pins)) : read(name))
  return Object.assign(readWithPins, read)
}

/** Lists the git repositories from which a playbook imports steps. Returns undefined if the playbook cannot be parsed. */
export function listGitSources(path: string, pins: readonly Pin[]): readonly GitSource[] | undefined {
  const text = readText(path)
  if (typeof text !== 'string') return undefined
  const read = createFileReaderWithVirtualLockFile(dirname(path), pins)
  return readPlaybook(text, path, read, undefined, [], false, findAnyInventory(path)).gitSources
}

/**
 * Pins each git repository that the playbooks import steps from to one commit. Imported files may import from further
 * repositories, so this repeats until no new repository appears.
 */
export function pinGitSourcesTransitively(
  playbooks: readonly string[],
  createPin: (source: GitSource) => Pin,
): readonly Pin[] {
  const pins: Pin[] = []
  for (;;) {
    const source = playbooks
      .flatMap(path => listGitSources(path, pins) ?? [])
      .find(candidate => !pins.some(pin => isSameSource(pin, candidate)))
    if (source === undefined) return pins
    pins.push(createPin(source))
  }
}

/**
 * Downloads the playbooks' shared steps again if their local files are missing or modified. Uses the commits in the lock file.
 */
export function restorePinnedCheckouts(folder: string, playbooks: readonly string[], io: Io): readonly Pin[] {
  return pinGitSourcesTransitively(playbooks, source => {
    const pin = loadPinnedCommitsFromLockFile(folder).find(candidate => isSameSource(candidate, source))
    if (pin === undefined)
      throw new CommandError(
        'invalid',
        `${source.version} of ${source.git} is not in ${LOCK_FILE}`,
        "to add it, run this in the playbook's folder: runbook update",
      )
    refetchGitCheckoutIfModified(folder, pin, io)
    return pin
  })
}

export function copyGitCheckoutsIntoBundle(folder: string, pins: readonly Pin[], bundleFolder: string): void {
  for (const { commit } of pins) {
    const target = join(bundleFolder, BUNDLED_CHECKOUTS_FOLDER, commit)
    rmSync(target, { recursive: true, force: true })
    cpSync(join(folder, CHECKOUTS_FOLDER, commit), target, { recursive: true, verbatimSymlinks: true })
  }
}
