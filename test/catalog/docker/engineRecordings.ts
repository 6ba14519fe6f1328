import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import type { Exit } from '../../../src/plan/fact.ts'
import type { Json } from '../../../src/plan/step.ts'

/** What one host said in one state: the engine's API through curl, and Docker's client a moment later. */
export interface Scene {
  /** Output of `curl --include` by URL. */
  readonly responses: { readonly [url: string]: string }
  readonly client: readonly { readonly fact: string; readonly args?: Json; readonly exit: Exit }[]
}

/** Written by test/lab/recordEngine.ts. */
export interface EngineRecording {
  readonly source: string
  readonly scenes: { readonly [name: string]: Scene }
}

export const recordingsFolder = join(import.meta.dirname, '..', '..', 'fixtures', 'engines')

export function listRecordedVersions(): readonly string[] {
  return readdirSync(recordingsFolder).flatMap(name => /^(.*)\.json\.gz$/.exec(name)?.[1] ?? [])
}

export function readRecording(version: string): EngineRecording {
  return JSON.parse(
    gunzipSync(readFileSync(join(recordingsFolder, `${version}.json.gz`))).toString(),
  ) as EngineRecording
}
