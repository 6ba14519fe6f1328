/** True if one of the patterns is the name. A final asterisk in a pattern stands for any ending. */
export function matchesAnyName(patterns: readonly string[], name: string): boolean {
  return patterns.some(pattern =>
    pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : pattern === name,
  )
}
