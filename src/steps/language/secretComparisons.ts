/** A secret is not read for a comparison, and counts as different from every text. Plans warn of that, so it is noted here. */

let noted: Set<string> | undefined

/** @param source the expression, or the file of the template */
export function noteSecretComparison(source: string): void {
  noted?.add(source)
}

/** Runs `compute`, and returns its result with the expressions and templates that have compared a secret meanwhile. */
export function watchSecretComparisons<T>(compute: () => T): { result: T; sources: readonly string[] } {
  const outer = noted
  const sources = (noted = new Set<string>())
  try {
    return { result: compute(), sources: [...sources] }
  } finally {
    noted = outer
  }
}
