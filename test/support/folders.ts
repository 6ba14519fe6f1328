import { mkdirSync, mkdtempSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { findPackageRoot } from '../../src/adapters/terminal/package.ts'

/** Reads all that is in a folder. Returns a function that writes it into an empty one, with fewer system calls than `cpSync`. */
export function rememberFolder(source: string): (target: string) => void {
  const entries = readdirSync(source, { recursive: true, encoding: 'utf8' })
    .toSorted()
    .map(path => {
      const stats = statSync(join(source, path))
      return { path, mode: stats.mode, content: stats.isFile() && readFileSync(join(source, path)) }
    })
  return target => {
    for (const { path, mode, content } of entries)
      if (content) writeFileSync(join(target, path), content, { mode })
      else mkdirSync(join(target, path), { mode })
  }
}

const FOLDERS_WITH_BACKUPS = ['.', 'shop', 'drills/clusters', 'library/examples']
const BACKUP_KEY = 'AGE-SECRET-KEY-19YYCZZ83W49Z2D5LKQP0FDFK9L8HA7MY6SHGKXEV076364L98S9S3PDFR3'

/** Writes the file that `runbook new key` would, with a key that is the same in all tests. */
export function writeBackupKey(folder: string): void {
  writeFileSync(join(folder, 'backup.agekey'), `${BACKUP_KEY}\n`, { mode: 0o600 })
}

const writeExamples = rememberFolder(join(findPackageRoot(), 'playbooks'))

/** Returns a new temporary folder with the example playbooks, and the key of their backups. */
export function copyExamples(): string {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-examples-'))
  writeExamples(folder)
  for (const inner of FOLDERS_WITH_BACKUPS) writeBackupKey(join(folder, inner))
  return folder
}

/** Lists what a backup store has, as `ls` does. */
export const listStore = (folder: string): string[] =>
  readdirSync(folder).filter(name => !name.startsWith('.'))
