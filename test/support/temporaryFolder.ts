import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, onTestFinished } from 'vitest'
import { copyExamples } from './folders.ts'

function createFolder(atEnd: (remove: () => void) => void): string {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-test-'))
  atEnd(() => rmSync(folder, { recursive: true }))
  return folder
}

/** Returns an empty folder that is removed when the test ends. */
export const createTestFolder = (): string => createFolder(onTestFinished)

/** Returns an empty folder that is removed after the last test of the file or of the `describe`. */
export const createSuiteFolder = (): string => createFolder(afterAll)

/** Like `createSuiteFolder`, with the example playbooks. */
export function copyExamplesForSuite(): string {
  const folder = copyExamples()
  afterAll(() => rmSync(folder, { recursive: true }))
  return folder
}
