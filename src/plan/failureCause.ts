/** A script on a host prints a line with this prefix to say why it failed. runbook shows that reason, not the exit code. */
export const CAUSE_PREFIX = 'runbook: cause: '
