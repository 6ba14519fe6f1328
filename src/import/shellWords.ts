const WORD = /(?:[^\s'"\\]|\\[^]?|'[^']*(?:'|$)|"(?:[^"\\]|\\[^])*(?:"|\\?$))+/g
const QUOTES_CLOSED = /^(?:[^'"\\]|\\[^]|'[^']*'|"(?:[^"\\]|\\[^])*")*$/

/** Splits text like a shell, without expansions. An unclosed quote extends to the end of the text. */
export function splitShellWords(text: string): readonly string[] {
  return (text.match(WORD) ?? []).map(unquoteWord)
}

/** Splits text like a shell, up to a `#` comment. Returns undefined if a quote is not closed. */
export function splitWordsBeforeComment(text: string): readonly string[] | undefined {
  const words = text.match(WORD) ?? []
  const commentIndex = words.findIndex(word => word.startsWith('#'))
  const wordsBeforeComment = commentIndex < 0 ? words : words.slice(0, commentIndex)
  return wordsBeforeComment.every(word => QUOTES_CLOSED.test(word))
    ? wordsBeforeComment.map(unquoteWord)
    : undefined
}

function unquoteWord(word: string): string {
  return word.replace(
    /'([^']*)'?|"((?:[^"\\]|\\[^])*)"?|\\([^]?)/g,
    (_, singleQuoted?: string, doubleQuoted?: string, escaped?: string) =>
      singleQuoted ?? doubleQuoted?.replace(/\\(["\\$`])/g, '$1') ?? escaped ?? '',
  )
}
