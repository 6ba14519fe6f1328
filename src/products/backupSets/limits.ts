import { STALL_SECONDS } from '../../plan/limits.ts'

/** Time limit for work that grows with the data. The engine renews a limit of this length while the work moves data. */
export const ARCHIVE_TIMEOUT_SECONDS = STALL_SECONDS

/** Time for which a copy or dump may stand still while its application is stopped. */
export const STOPPED_STALL_SECONDS = 90
