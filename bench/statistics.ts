/** The median, minimum and maximum of a set of values. */
export interface Spread {
  readonly median: number
  readonly min: number
  readonly max: number
  readonly count: number
}

export function computeSpread(values: readonly number[]): Spread | undefined {
  const sorted = [...values].sort((a, b) => a - b)
  const min = sorted[0]
  const max = sorted.at(-1)
  if (min === undefined || max === undefined) return undefined
  const middle = Math.floor(sorted.length / 2)
  const high = sorted[middle] ?? min
  const low = sorted.length % 2 === 1 ? high : (sorted[middle - 1] ?? high)
  return { median: (low + high) / 2, min, max, count: sorted.length }
}

/** Formats as '1.23 (1.10-1.50)', or as '1.23 (1)' for a single value. */
export function formatSpread(of: Spread | undefined): string {
  if (of === undefined) return ''
  const text = (value: number): string => value.toFixed(2)
  return of.count === 1 ? `${text(of.median)} (1)` : `${text(of.median)} (${text(of.min)}-${text(of.max)})`
}

export function markdownRow(cells: readonly string[]): string {
  return `| ${cells.join(' | ')} |`
}
