import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Reads a shell script and strips comments and indentation. The build replaces each call with the resulting text. */
function scriptOf(name: string): string {
  return readFileSync(join(import.meta.dirname, name), 'utf8').replaceAll(/^ *(#.*)?\n|^ +/gm, '')
}

/** Shell functions for read-only queries and host locks. Sent first to every new remote shell. */
export const BASE_SCRIPT = scriptOf('base.sh') + scriptOf('lease.sh')

/**
 * Remote shell functions for running batches of steps (first entry) and background jobs (second entry).
 * They are sent only when needed, so that a connection's first query is small enough for one TCP round trip.
 */
export const ON_DEMAND_SCRIPTS: readonly string[] = [
  scriptOf('jobState.sh') + scriptOf('batch.sh'),
  scriptOf('jobs.sh'),
]
