import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterAll } from 'vitest'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'

const archives = join(findPackageRoot(), 'test/support/fixtures/released')

/** Unpacks what each released version wrote, until the calling test file has ended. Returns each version's commit and folder. */
export function unpackReleases(): readonly (readonly [string, string])[] {
  const root = mkdtempSync(join(tmpdir(), 'runbook-releases-'))
  afterAll(() => {
    rmSync(root, { recursive: true, force: true })
  })
  return readdirSync(archives)
    .filter(name => name.endsWith('.tar.gz'))
    .map(name => {
      const version = basename(name, '.tar.gz')
      const cwd = join(root, version)
      mkdirSync(cwd)
      execFileSync('tar', ['-xzf', join(archives, name)], { cwd })
      return [version, cwd]
    })
}
