import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'

/** How one case has ended. A file of results has one of these on each line. */
export interface Result {
  readonly life: string
  /** Each as 'RULE: WORDS'. */
  readonly faults: readonly string[]
  /** The recovery recipes that have run. */
  readonly recipes: readonly string[]
  /** Set if its repair lacks the stage in which it was to be killed. It then counts as no case. */
  readonly isSurplus?: true
  /** Processor time. */
  readonly seconds: number
  /** A digest of the code that has played the case. */
  readonly code: string
}

/** Returns the latest result of each life. Leaves out a line that a killed run has not finished. */
export function readResults(path: string): Map<string, Result> {
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : []
  const results = lines.filter(line => line.endsWith('}')).map(line => JSON.parse(line) as Result)
  return new Map(results.map(result => [result.life, result]))
}

export function appendResult(path: string, result: Result): void {
  mkdirSync(dirname(path), { recursive: true })
  // The line break comes first, so that it ends an unfinished line.
  appendFileSync(path, `\n${JSON.stringify(result)}`)
}
