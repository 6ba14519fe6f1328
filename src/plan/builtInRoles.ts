/** Roles that runbook assigns automatically. Custom roles cannot use these names. */
export const BUILT_IN_ROLES = ['manager', 'worker', 'dtr', 'loadBalancer'] as const
