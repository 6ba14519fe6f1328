import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll } from 'vitest'
import { copyExamples } from './folders.ts'

/** Returns a new temporary folder. `removeAt` is the hook that removes it, such as `onTestFinished` within a test. */
export function createTempFolder(removeAt: (remove: () => void) => void = afterAll): string {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-test-'))
  removeAt(() => rmSync(folder, { recursive: true }))
  return folder
}

/** Like `createTempFolder`, with the example playbooks. */
export function copyExamplesForSuite(): string {
  const folder = copyExamples()
  afterAll(() => rmSync(folder, { recursive: true }))
  return folder
}
