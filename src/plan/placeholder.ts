import type { Value } from './step.ts'

/** `runbook import` writes a placeholder step with this tag for each task that it cannot convert. `--skip-tags` can skip them. */
export const PLACEHOLDER_TAG = 'unconverted'

const MESSAGE = 'this task was not translated from Ansible'

/** The command of a placeholder for an unconverted Ansible task. It always fails, so the task can never be mistaken for done. */
export const PLACEHOLDER_ARGV = ['false', MESSAGE] as const

export function isPlaceholderCommand(argv: readonly Value[]): boolean {
  return argv.at(-2) === 'false' && argv.at(-1) === MESSAGE
}
