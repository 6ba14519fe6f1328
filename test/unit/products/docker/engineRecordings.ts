import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import type { Exit } from '../../../../src/plan/exit.ts'
import type { Json } from '../../../../src/plan/step.ts'

/** What one host said in one state: the engine's API through curl, and Docker's client a moment later. */
export interface Scene {
  /** Output of `curl --include` by URL. If only the host knows a query's URLs, the key is the query. */
  readonly responses: { readonly [url: string]: string }
  readonly client: readonly { readonly fact: string; readonly args?: Json; readonly exit: Exit }[]
}

/** The answers of an engine to an API version that it does not serve. */
export interface Refusals extends Pick<Scene, 'client'> {
  readonly response: string
}

/** Written by test/lab/recordEngine.ts. */
export interface EngineRecording {
  readonly source: string
  readonly scenes: { readonly [name: string]: Scene }
  readonly refusals: { readonly [name: string]: Refusals }
}

export const recordingsFolder = join(import.meta.dirname, '../../../support/fixtures/engines')

export function listRecordedVersions(): readonly string[] {
  return readdirSync(recordingsFolder).flatMap(name => /^(.*)\.json\.gz$/.exec(name)?.[1] ?? [])
}

export function readRecording(version: string): EngineRecording {
  return JSON.parse(
    gunzipSync(readFileSync(join(recordingsFolder, `${version}.json.gz`))).toString(),
  ) as EngineRecording
}
