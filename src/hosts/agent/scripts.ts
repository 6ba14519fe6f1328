import { embedScript } from '../../embed/script.ts'
import { quote } from '../../plan/quote.ts'

/** Joins shell scripts and removes their indentation. The scripts are sent over every SSH connection, so their size matters. */
const compact = (...scripts: readonly string[]): string => `${scripts.join('\n').replaceAll(/^ +/gm, '')}\n`

/** Shell functions for read-only queries and host locks. Sent first to every new remote shell. */
export const BASE_SCRIPT = compact(embedScript('hosts/agent/base.sh'), embedScript('hosts/agent/lease.sh'))

/**
 * Remote shell functions for a full disk, and for jobs and files. They are sent to a host only when first needed, which keeps a
 * connection's first query small and fast.
 */
export const ON_DEMAND_SCRIPTS: readonly string[] = [
  compact(embedScript('hosts/agent/fullDisk.sh')),
  compact(embedScript('hosts/agent/jobs.sh'), embedScript('hosts/agent/files.sh')) +
    `rb_runner=${quote(compact(embedScript('hosts/agent/runner.sh')))}\n`,
]
