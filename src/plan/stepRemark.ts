import type { Step } from './step.ts'

/** The key under which a saved plan stores a remark about a step, such as the extra packages that it installs. */
export function getRemarkKey({ id }: Pick<Step, 'id'>): string {
  return `note ${id}`
}
