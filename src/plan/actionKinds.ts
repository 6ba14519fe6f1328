import type { Step } from './step.ts'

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
  'copy',
  'fetch',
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
  'http',
  'waitFor',
  'pause',
  'manual',
  'assert',
  'show',
] as const

export type ActionKind = (typeof ACTION_KINDS)[number]

/** The playbook actions that never modify a host. */
export const PASSIVE_ACTIONS: readonly ActionKind[] = [
  'waitFor',
  'pause',
  'manual',
  'assert',
  'show',
  'fetch',
]
export const PASSIVE_STEP_KINDS: readonly string[] = PASSIVE_ACTIONS.map(kind => `step.${kind}`)

export const isAssertOrShow = ({ kind }: Step): boolean => kind === 'step.assert' || kind === 'step.show'

/**
 * True if a `when` condition can skip the step at run time. Used to report an idle step as "skipped", not as "already done". This
 * does not work for `assert` and `waitFor`, which are also idle when they pass.
 */
export const hasLateCondition = (step?: Step): boolean =>
  step?.given !== undefined &&
  step.onlyFor !== undefined &&
  step.kind !== 'step.assert' &&
  step.kind !== 'step.waitFor'
