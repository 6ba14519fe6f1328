/** Source of a case-insensitive regular expression for words, such as "password", that mark a setting as secret. */
export const SECRET_WORDS = [
  'pass(?:word|wd|phrase)|pwd(?! +[^:= ])|secret|token|credential',
  '(?:api|access|private|secret|account|encryption|signing|license|master|shared|tempurl)[_-]?key',
].join('|')

const SECRET_NAME = new RegExp(`${SECRET_WORDS}|pass$|(?:^|[._-])key$|^auth$`, 'i')

export function isSecretName(name: string): boolean {
  return SECRET_NAME.test(name)
}

/**
 * True if plans and reports should hide the value of an input or `--set` variable with this name. This matches fewer names than
 * `isSecretName`, because reviewers need to see all values that are not secret.
 */
export function isSecretInputName(name: string): boolean {
  return /(password|passwd|passphrase|secret|token|api_?key)$/i.test(name)
}
