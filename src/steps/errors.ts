import type { Finding } from '../plan/finding.ts'
import type { FactRef } from '../plan/step.ts'

/** An error in a playbook step. The error becomes a finding, and the step is left out of the plan. */
export class StepError extends Error {
  override readonly name = 'StepError'
  readonly code: string
  /** Key path relative to the step, such as ['file', 'mode']. Empty for the step as a whole. */
  readonly path: Finding['path']
  readonly help: string | undefined
  /** Key path from the playbook's root, if the error is in a variable that the step uses. */
  readonly where: Finding['path'] | undefined
  constructor(code: string, path: Finding['path'], message: string, help?: string, where?: Finding['path']) {
    super(message)
    this.code = code
    this.path = path
    this.help = help
    this.where = where
  }
}

/** Thrown when an expression needs a fact that a host has not reported yet. */
export class UndecidedError extends Error {
  override readonly name = 'UndecidedError'
  /** The query that would provide the fact. Undefined means the `os.machine` query. */
  readonly ask: FactRef | undefined
  constructor(message: string, ask?: FactRef) {
    super(message)
    this.ask = ask
  }
}

/** Returns the error for a value that has the wrong form (RB0907). */
export function invalidValue(path: Finding['path'], message: string, help?: string): StepError {
  return new StepError('RB0907', path, message, help)
}

/** Returns the error for keys that are missing or exclude each other (RB0903). */
export function invalidKeys(path: Finding['path'], message: string, help?: string): StepError {
  return new StepError('RB0903', path, message, help)
}
