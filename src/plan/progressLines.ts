// The lines by which a captured command reports on standard error while it runs.

/** Says that the command still works, although it prints nothing. */
export const WORKING_LINE = 'runbook-still-works'

/** Begins a line with an error of the store, which is shown at once. */
export const STORE_ERROR_PREFIX = 'store error: '
