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
] as const

export type ActionKind = (typeof ACTION_KINDS)[number]
