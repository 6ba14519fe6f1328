import { STALL_SECONDS } from '../../plan/limits.ts'

/**
 * Timeout for commands whose duration depends on the amount of data, such as creating an archive.
 * runbook recognizes this exact value, and restarts the timeout as long as the command is still moving data.
 */
export const ARCHIVE_TIMEOUT_SECONDS = STALL_SECONDS

/** How long a copy or dump may make no progress while the application is stopped for the backup. */
export const STOPPED_STALL_SECONDS = 90
