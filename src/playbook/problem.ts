import type { Range } from './placed.ts'

/** A problem in a playbook, located by character offsets instead of line and column. */
export interface Problem {
  readonly code: string
  readonly message: string
  readonly help?: string
  readonly range: Range
}
