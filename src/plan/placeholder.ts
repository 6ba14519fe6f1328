import type { Value } from './step.ts'

/** The tag by which `--skip-tags` leaves out the placeholders that an import has written. */
export const PLACEHOLDER_TAG = 'unconverted'

const MESSAGE = 'this task was not translated from Ansible'

/** The command of a placeholder. It fails, so that no way of running a plan can take the task for done. */
export const PLACEHOLDER_ARGV = ['false', MESSAGE] as const

export function isPlaceholderCommand(argv: readonly Value[]): boolean {
  return argv.at(-2) === 'false' && argv.at(-1) === MESSAGE
}
