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

const writeExamples = rememberFolder(join(findPackageRoot(), 'playbooks'))

/** Returns a new temporary folder with the example playbooks. */
export function copyExamples(): string {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-examples-'))
  writeExamples(folder)
  return folder
}

/** Lists what a backup store has, as `ls` does. */
export const listStore = (folder: string): string[] =>
  readdirSync(folder).filter(name => !name.startsWith('.'))
