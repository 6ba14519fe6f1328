import type { Finding } from '../findings/finding.ts'
import type { Code } from '../findings/registry.ts'
import type { FactRef } from '../plan/step.ts'

/** A position in the playbook as YAML keys and list indexes, such as ['steps', 3, 'file']. */
export type KeyPath = Finding['path']

/** An error in a playbook step. It is reported to the user, and the step is left out of the plan. */
export class StepError extends Error {
  override readonly name = 'StepError'
  readonly code: Code
  /** Key path relative to the step, such as ['file', 'mode']. Empty for the step as a whole. */
  readonly path: KeyPath
  readonly help: string | undefined
  /** The position of the faulty variable in the playbook, if the error comes from a variable that the step uses. */
  readonly variablePath: KeyPath | undefined
  constructor(code: Code, path: KeyPath, message: string, help?: string, variablePath?: KeyPath) {
    super(message)
    this.code = code
    this.path = path
    this.help = help
    this.variablePath = variablePath
  }

  /** Returns an error of the same class with another position or message. */
  with(changes: Partial<Pick<StepError, 'path' | 'message' | 'variablePath'>>): StepError {
    const { path = this.path, message = this.message, variablePath = this.variablePath } = changes
    return new (this.constructor as typeof StepError)(this.code, path, message, this.help, variablePath)
  }
}

/** An expression reads a key or an index that does not exist on the host. */
export class MissingValueError extends StepError {}

/** The command of an entry under `facts:` ended with an error. */
export class FailedFactError extends StepError {}

/** Thrown when an expression needs a fact that a host has not reported yet. */
export class UndecidedError extends Error {
  override readonly name = 'UndecidedError'
  /** The host query that would provide the missing value. Defaults to the query for the machine's details. */
  readonly missingQuery: FactRef | undefined
  /** Tells the user how to make the host's query succeed, for example by repairing a broken package source. */
  readonly help: string | undefined
  constructor(message: string, ask?: FactRef, help?: string) {
    super(message)
    this.help = help
    this.missingQuery = ask
  }
}

export function getFirstLineOfError(error: unknown): string {
  return error instanceof Error ? (error.message.split('\n')[0] ?? '') : String(error)
}

export function invalidValue(path: KeyPath, message: string, help?: string): StepError {
  return new StepError('RB0907', path, message, help)
}

export function invalidKeys(path: KeyPath, message: string, help?: string): StepError {
  return new StepError('RB0903', path, message, help)
}

/** An expression computes with a value that is known only during the run. */
export class LateValueError extends StepError {}
