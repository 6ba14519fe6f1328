const SECONDS_PER_UNIT: { readonly [unit: string]: number } = { s: 1, m: 60, h: 3600, d: 86_400 }

/**
 * Converts a duration such as '1h30m' to seconds. Anything else in the text is ignored, even '500ms', so the caller must validate
 * the format.
 */
export function parseDurationSeconds(text: string): number {
  const terms = [...text.matchAll(/([\d.]+)([smhd])(?!s)/g)]
  return terms.reduce((sum, [, amount, unit = '']) => sum + Number(amount) * (SECONDS_PER_UNIT[unit] ?? 0), 0)
}
