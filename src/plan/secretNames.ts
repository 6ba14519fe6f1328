/** Words that mark the value of a key, variable or flag as secret. Source of a regular expression, to be used without regard to case. */
export const SECRET_WORDS = [
  'pass(?:word|wd|phrase)|pwd(?! +[^:= ])|secret|token|credential',
  '(?:api|access|private|secret|account|encryption|signing|license|master|shared|tempurl)[_-]?key',
].join('|')

const SECRET_NAME = new RegExp(`${SECRET_WORDS}|pass$|(?:^|[._-])key$|^auth$`, 'i')

/** True if a key, flag or setting of this name holds a secret. */
export function isSecretName(name: string): boolean {
  return SECRET_NAME.test(name)
}
