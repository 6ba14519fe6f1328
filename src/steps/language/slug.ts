import { hash } from 'node:crypto'

const MAX_SLUG_CHARS = 60
const HASH_CHARS = 12

/**
 * Converts names to ASCII slugs for step ids and paths. A name without any letter or digit gives ''.
 * A hash is appended if dropping non-ASCII letters would make a slug empty or ambiguous.
 */
export function buildSlugs(allNames: readonly string[]): ReadonlyMap<string, string> {
  const names = [...new Set(allNames)]
  const namesBySlug = Map.groupBy(names, toAsciiSlug)
  const collides = (name: string): boolean => (namesBySlug.get(toAsciiSlug(name))?.length ?? 0) > 1
  return new Map(names.map(name => [name, buildAsciiSlugWithHashIfAmbiguous(name, collides(name))]))
}

function buildAsciiSlugWithHashIfAmbiguous(name: string, collidesWithOtherName: boolean): string {
  const ascii = toAsciiSlug(name)
  const isEmptyOrTaken = ascii === '' || collidesWithOtherName
  // Add a hash only where needed, so that existing step ids stay the same.
  const canHashMakeUpForLostLetters = isEmptyOrTaken && losesLettersInAsciiSlug(name)
  if (!canHashMakeUpForLostLetters) return ascii
  const suffix = hash('sha256', toUnicodeSlug(name)).slice(0, HASH_CHARS)
  return ascii === ''
    ? suffix
    : `${ascii.slice(0, MAX_SLUG_CHARS - HASH_CHARS - 1).replace(/-$/, '')}-${suffix}`
}

function losesLettersInAsciiSlug(name: string): boolean {
  const slugWithAllLetters = toUnicodeSlug(name)
  const hasLetterOrDigit = /[\p{L}\p{N}]/u.test(slugWithAllLetters)
  return hasLetterOrDigit && toAsciiSlug(name) !== slugWithAllLetters
}

function toAsciiSlug(name: string): string {
  const slug = name
    .normalize('NFKD')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^-|-$/g, '')
  return slug.slice(0, MAX_SLUG_CHARS).replace(/-$/, '')
}

/** Keeps non-Latin letters too. Names that differ only in case or punctuation give the same slug. */
function toUnicodeSlug(name: string): string {
  return name
    .normalize('NFKC')
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{M}\p{N}]+/gu, '-')
    .replaceAll(/^-|-$/g, '')
}
