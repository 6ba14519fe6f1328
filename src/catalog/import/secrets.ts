import { SECRET_WORDS } from '../../plan/secretNames.ts'

export { isSecretName } from '../../plan/secretNames.ts'

const VALUE = String.raw`("[^"]*"?|'[^']*'?|[^\s,;&"']+)`

/**
 * Each has two groups: what stands before the value, and the value. People write prose here too ("Rotate the token of a replica"), so a name
 * alone is not enough. Bounded, so that a long text takes no longer than its length.
 */
const patterns: readonly RegExp[] = [
  /(-----BEGIN (?:[A-Z]+ )*PRIVATE KEY-----)([^]*)/g,
  /(\bauthorization["']?\s*[:=]\s*["']?(?:\w+\s+)?)([^\s,;"']+)/gi,
  new RegExp(String.raw`((?:${SECRET_WORDS})[\w-]{0,40}["']?\s{0,9}[:=]\s{0,9})${VALUE}`, 'gi'),
  new RegExp(String.raw`((?:^|\s)--?[\w-]{0,40}(?:${SECRET_WORDS})[\w-]{0,40}\s{1,9})${VALUE}`, 'gi'),
  /(\/\/[^/\s:@]{0,99}:)([^/\s@]+)(?=@)/g,
]

/**
 * A text that somebody wrote, without the values that stand behind the name of a secret.
 * @param isKept of a value that only names one
 */
export function withoutSecrets(text: string, isKept: (value: string) => boolean = () => false): string {
  const hidden = (whole: string, before: string, value: string): string =>
    isKept(value) ? whole : `${before}(hidden)`
  return patterns.reduce((now, pattern) => now.replace(pattern, hidden), text)
}

export function holdsSecret(text: string): boolean {
  return withoutSecrets(text) !== text
}
