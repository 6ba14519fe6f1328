import type { Code } from '../findings/registry.ts'
import type { Path, Range } from './placed.ts'

/** A problem in a playbook, located by character offsets instead of line and column. */
export interface Problem {
  readonly code: Code
  readonly message: string
  readonly help?: string
  readonly range: Range
}

export type ReportFinding = (code: Code, path: Path, message: string, help?: string) => void

/** An error or warning that does not have a position in a file yet. */
export type UnlocatedProblem = Omit<Problem, 'range'>
