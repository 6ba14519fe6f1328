/**
 * The actions that a step under `steps:` can have. After adding one here, the compiler asks for its key in the playbook schema,
 * its defaults and its implementation.
 */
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
