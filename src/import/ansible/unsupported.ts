/** Thrown for an Ansible construct that has no exact runbook equivalent. The message is shown to the user. */
export class UnsupportedError extends Error {
  readonly isMissingFile: boolean = false
}

export class MissingFileError extends UnsupportedError {
  override readonly isMissingFile = true

  constructor(name: string) {
    super(`there is no '${name}'`)
  }
}
