export type Path = readonly (string | number)[]

/** An error for which Docker would reject a Compose file. `at` is the path of the offending key, or a line number. */
export class Refusal extends Error {
  readonly at: Path | number
  constructor(message: string, at: Path | number = []) {
    super(message)
    this.at = at
  }
}

export function refuse(message: string, at?: Path | number): never {
  throw new Refusal(message, at)
}

/** Runs `read`. If it throws a `Refusal`, prepends `path` to the key path of that error. */
export function within<Result>(path: Path, read: () => Result): Result {
  try {
    return read()
  } catch (error) {
    if (error instanceof Refusal && typeof error.at !== 'number')
      refuse(error.message, [...path, ...error.at])
    throw error
  }
}
