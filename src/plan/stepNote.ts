import type { Step } from './step.ts'

/**
 * Returns the key under which a saved plan stores a remark about a step, such as the extra packages that an
 * install pulls in.
 */
export function getNoteKey({ id }: Pick<Step, 'id'>): string {
  return `note ${id}`
}
