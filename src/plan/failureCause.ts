/** Begins the line in which a script on a host says why it fails. A failure's message shows that in place of the exit code. */
export const CAUSE_PREFIX = 'runbook: cause: '
