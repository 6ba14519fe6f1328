/** Quotes one argument for POSIX sh. All shell quoting goes through here. @throws RangeError if the argument contains NUL */
export function quote(word: string): string {
  if (word.includes('\0')) throw new RangeError('a command argument cannot contain a NUL character')
  if (/^[A-Za-z0-9_@%+=:,./-]+$/.test(word)) return word
  return `'${word.replaceAll("'", `'\\''`)}'`
}
