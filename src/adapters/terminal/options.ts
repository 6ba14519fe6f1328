export const outputs = ['auto', 'tty', 'plain', 'json'] as const

export type OutputKind = (typeof outputs)[number]

/** Reaction to a failed step. The default, 'stop', leaves everything as it is. */
export type OnFailure = 'stop' | 'rollback'

export const RUNS_DIR = '.runbook/runs'

/** The playbook that commands read and write unless another one is named. */
export const DEFAULT_PLAYBOOK = 'runbook.yml'
