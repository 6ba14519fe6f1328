const WORD = /(?:[^\s'"\\]|\\[^]?|'[^']*(?:'|$)|"(?:[^"\\]|\\[^])*(?:"|\\?$))+/g
const CLOSED = /^(?:[^'"\\]|\\[^]|'[^']*'|"(?:[^"\\]|\\[^])*")*$/

/** Splits text like a shell, without expansions. An unclosed quote extends to the end of the text. */
export function splitShellWords(text: string): readonly string[] {
  return (text.match(WORD) ?? []).map(unquoteWord)
}

/** Splits text like a shell, up to a `#` comment. Returns undefined if a quote is not closed. */
export function splitWordsBeforeComment(text: string): readonly string[] | undefined {
  const words = text.match(WORD) ?? []
  const end = words.findIndex(word => word.startsWith('#'))
  const kept = end < 0 ? words : words.slice(0, end)
  return kept.every(word => CLOSED.test(word)) ? kept.map(unquoteWord) : undefined
}

function unquoteWord(word: string): string {
  return word.replace(
    /'([^']*)'?|"((?:[^"\\]|\\[^])*)"?|\\([^]?)/g,
    (_, single?: string, double?: string, escaped?: string) =>
      single ?? double?.replace(/\\(["\\$`])/g, '$1') ?? escaped ?? '',
  )
}
