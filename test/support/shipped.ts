import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { isStale } from '../../scripts/stale.mjs'
import { findPackageRoot } from '../../src/adapters/terminal/package.ts'

const root = findPackageRoot()

/** `runbook` as it is shipped. Tests that start it as a process start this: what users run, in a seventh of the time that the sources take. */
export const shipped = join(root, 'dist/main.cjs')

/** Builds `shipped` if one of its sources is newer. */
export default function build(): void {
  if (isStale()) execFileSync(process.execPath, [join(root, 'scripts/build.mjs')], { stdio: 'inherit' })
}
