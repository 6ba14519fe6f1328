import type { StoredFinding } from '../plan/finding.ts'

/** Groups items by key, in the order in which the keys first occur. */
export function groupBy<T>(items: readonly T[], getKey: (item: T) => string): [T, ...T[]][] {
  return [...Map.groupBy(items, getKey).values()] as [T, ...T[]][]
}

/** Returns the item with the greatest value, or the first such item on a tie. Ignores undefined items. */
export function maxBy<T>(items: readonly (T | undefined)[], getValue: (item: T) => number): T | undefined {
  let best: T | undefined
  for (const item of items)
    if (item !== undefined && (best === undefined || getValue(item) > getValue(best))) best = item
  return best
}

const SEVERITY_RANK = { error: 0, warning: 1, note: 2 }

export function compareSeverity(
  a: Pick<StoredFinding, 'severity'>,
  b: Pick<StoredFinding, 'severity'>,
): number {
  return SEVERITY_RANK[a.severity] - SEVERITY_RANK[b.severity]
}

const MAX_LINES = 20

export function limitLines(lines: readonly string[]): readonly string[] {
  const omittedCount = lines.length - MAX_LINES
  return omittedCount > 0 ? [...lines.slice(0, MAX_LINES), `  ... and ${omittedCount} more`] : lines
}
