/** Thrown for an Ansible construct that has no exact runbook equivalent. The message is shown to the user. */
export class UnsupportedError extends Error {}

export class MissingFileError extends UnsupportedError {
  constructor(name: string) {
    super(`'${name}' was not found`)
  }
}

/** Thrown if a task's `failed_when` tests more than the exit code. */
export class FailsByOutputError extends UnsupportedError {}

export function fallBackIfUnsupported<Result>(fallback: Result, translate: () => Result): Result {
  try {
    return translate()
  } catch (error) {
    if (error instanceof UnsupportedError) return fallback
    throw error
  }
}
