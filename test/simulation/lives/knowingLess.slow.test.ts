import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'

test('a missing answer lifts no refusal, adds no deletion, and makes no verdict ok', async () => {
  const script = ['scripts/runBundled.mjs', 'test/simulation/lives/knowingLess.ts']
  const { stdout } = await promisify(execFile)('node', [...script, '--every', '53'], {
    cwd: findPackageRoot(),
  })
  expect(stdout).toMatch(/^\d\d situations, \d{2,} answers taken away, 0 wrong/)
}, 480_000)
