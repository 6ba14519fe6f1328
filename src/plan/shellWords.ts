import { split } from 'shlex'

/** Splits text into words as a POSIX shell does, without expansions. Returns undefined if a quote is not closed. */
export function splitWords(text: string): readonly string[] | undefined {
  try {
    // Replace each `$` temporarily, because shlex would otherwise parse `$'…'` as a Bash-style quoted string.
    return split(text.replaceAll('$', '\0')).map(word => word.replaceAll('\0', '$'))
  } catch {
    return undefined
  }
}
