/** Timeout for operations on archives, which can be many gigabytes. */
export const ARCHIVE_TIMEOUT_SECONDS = 12 * 3600
