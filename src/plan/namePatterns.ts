/** True if `name` matches any of the patterns. A trailing `*` is a wildcard. */
export function matchesAnyName(patterns: readonly string[], name: string): boolean {
  return patterns.some(pattern =>
    pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : pattern === name,
  )
}
