// Status lines that a backup command can print on standard error while runbook streams its standard output to the backup store.

/** A heartbeat: the command is still working, although it is producing no data. */
export const WORKING_LINE = 'runbook-still-works'

/** The prefix of a line that reports an error of the backup store. runbook shows such a line immediately. */
export const STORE_ERROR_PREFIX = 'store error: '
