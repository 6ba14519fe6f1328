import type { Step } from './step.ts'

/** Returns the key in a saved plan's `present` of the host's note on a step, such as the packages that come along. */
export function getNoteKey({ id }: Pick<Step, 'id'>): string {
  return `note ${id}`
}
