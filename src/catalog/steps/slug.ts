import { createHash } from 'node:crypto'

const LONGEST = 60
const MARK = 12

/**
 * Returns the slug of each name, for step ids and paths on hosts. A slug keeps the ASCII letters and digits, and gets a hash if
 * those are missing or ambiguous. A name without any letter or digit gets ''.
 */
export function slugsOf(allNames: readonly string[]): ReadonlyMap<string, string> {
  const names = [...new Set(allNames)]
  const counts = new Map<string, number>()
  for (const name of names) counts.set(latin(name), (counts.get(latin(name)) ?? 0) + 1)
  return new Map(names.map(name => [name, slugOf(name, (counts.get(latin(name)) ?? 0) > 1)]))
}

function slugOf(name: string, isShared: boolean): string {
  const [ascii, unicode] = [latin(name), folded(name)]
  // Add a hash only where needed, so that existing step ids stay the same.
  if (ascii === unicode || (ascii !== '' && !isShared) || !/[\p{L}\p{N}]/u.test(unicode)) return ascii
  const hash = createHash('sha256').update(unicode).digest('hex').slice(0, MARK)
  return ascii === '' ? hash : `${ascii.slice(0, LONGEST - MARK - 1).replace(/-$/, '')}-${hash}`
}

function latin(name: string): string {
  const slug = name
    .normalize('NFKD')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^-|-$/g, '')
  return slug.slice(0, LONGEST).replace(/-$/, '')
}

/** Keeps the letters of all scripts. Names that differ only in case or punctuation give the same result. */
function folded(name: string): string {
  return name
    .normalize('NFKC')
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{M}\p{N}]+/gu, '-')
    .replaceAll(/^-|-$/g, '')
}
