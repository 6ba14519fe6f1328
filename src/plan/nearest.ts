import { distance } from 'fastest-levenshtein'

export function findClosestMatch(word: string, candidates: readonly string[]): string | undefined {
  const lower = word.toLowerCase()
  const maxDistance = Math.max(1, Math.floor(word.length / 3))
  let best: { candidate: string; edits: number } | undefined
  for (const candidate of candidates) {
    if (Math.abs(word.length - candidate.length) > maxDistance) continue
    const edits = typoDistance(lower, candidate.toLowerCase())
    if (edits <= maxDistance && (best === undefined || edits < best.edits)) best = { candidate, edits }
  }
  return best?.candidate
}

/** Returns the edit distance, except that any reordering of the same letters counts as one typo. */
function typoDistance(a: string, b: string): number {
  const sortLetters = (word: string) => Array.from(word).sort().join('')
  return a !== b && a.length === b.length && sortLetters(a) === sortLetters(b) ? 1 : distance(a, b)
}

const MAX_LISTED_NAMES = 12

export function suggestName(word: string, candidates: readonly string[], candidatesLabel: string): string {
  const closest = findClosestMatch(word, candidates)
  if (closest !== undefined) return `did you mean '${closest}'?`
  if (candidates.length === 0) return `there is no ${candidatesLabel}`
  const listed = candidates.slice(0, MAX_LISTED_NAMES).join(', ')
  const omittedCount = candidates.length - MAX_LISTED_NAMES
  return `${candidatesLabel}: ${listed}${omittedCount > 0 ? `, and ${omittedCount} more` : ''}`
}
