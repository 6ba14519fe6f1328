import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Reads a shell script and strips comments and indentation. The build replaces each call with the resulting text. */
function scriptOf(name: string): string {
  return readFileSync(join(import.meta.dirname, name), 'utf8').replaceAll(/^ *(#.*)?\n|^ +/gm, '')
}

/** Shell functions for read-only queries and host locks. Sent first to every new remote shell. */
export const BASE_SCRIPT = scriptOf('base.sh') + scriptOf('lease.sh')

/**
 * Remote shell functions for batches of steps and for background jobs. They are sent to a host only when first needed,
 * which keeps a connection's first query small and fast.
 */
export const ON_DEMAND_SCRIPTS: readonly string[] = [
  scriptOf('jobState.sh') + scriptOf('batch.sh'),
  scriptOf('jobs.sh'),
]
