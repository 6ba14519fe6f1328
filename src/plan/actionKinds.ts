/** The actions that a playbook step can have. The compiler requires a schema and an implementation for each. */
export const ACTION_KINDS = [
  'command',
  'file',
  'template',
  'line',
  'block',
  'replace',
  'permissions',
  'firewall',
  'download',
  'system',
  'cron',
  'git',
  'packageSource',
  'package',
  'service',
  'user',
  'group',
  'mount',
  'sysctl',
  'reboot',
  'waitFor',
  'pause',
  'assert',
  'show',
] as const

export type ActionKind = (typeof ACTION_KINDS)[number]

/** The actions that change nothing on a host. */
export const PASSIVE_ACTIONS: readonly ActionKind[] = ['waitFor', 'pause', 'assert', 'show']
export const PASSIVE_STEP_KINDS: readonly string[] = PASSIVE_ACTIONS.map(kind => `step.${kind}`)
