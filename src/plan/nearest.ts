import { distance } from 'fastest-levenshtein'

/** Returns the candidate that `word` is most likely a typo of, ignoring case, or undefined if none is close. */
export function findClosestMatch(word: string, candidates: readonly string[]): string | undefined {
  const lower = word.toLowerCase()
  const maxDistance = Math.max(1, Math.floor(word.length / 3))
  let best: { candidate: string; apart: number } | undefined
  for (const candidate of candidates) {
    if (Math.abs(word.length - candidate.length) > maxDistance) continue
    const apart = typoDistance(lower, candidate.toLowerCase())
    if (apart <= maxDistance && (best === undefined || apart < best.apart)) best = { candidate, apart }
  }
  return best?.candidate
}

/** Returns the edit distance, except that any reordering of the same letters counts as one typo. */
function typoDistance(a: string, b: string): number {
  const sortLetters = (word: string) => Array.from(word).sort().join('')
  return a !== b && a.length === b.length && sortLetters(a) === sortLetters(b) ? 1 : distance(a, b)
}

/** Returns "did you mean …" with the closest candidate, or else a list of up to 12 candidates. */
export function suggestName(word: string, candidates: readonly string[], label: string): string {
  const closest = findClosestMatch(word, candidates)
  if (closest !== undefined) return `did you mean '${closest}'?`
  if (candidates.length === 0) return `there is no ${label}`
  const shown = candidates.slice(0, 12).join(', ')
  return `${label}: ${shown}${candidates.length > 12 ? `, and ${candidates.length - 12} more` : ''}`
}
