import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Reads a shell script and strips comments and indentation. The build replaces each call with the resulting text. */
function scriptOf(name: string): string {
  return readFileSync(join(import.meta.dirname, name), 'utf8').replaceAll(/^ *(#.*)?\n|^ +/gm, '')
}

/** Shell functions for read-only queries and host locks. Sent first to every new remote shell. */
export const BASE_SCRIPT = scriptOf('base.sh') + scriptOf('lease.sh')

/**
 * Shell functions for batches (first entry) and jobs (second entry, which needs the first).
 * They are sent only when needed, so that a connection's first query fits into TCP's initial window.
 */
export const ON_DEMAND_SCRIPTS: readonly string[] = [
  scriptOf('jobState.sh') + scriptOf('batch.sh'),
  scriptOf('jobs.sh'),
]
