import { SECRET_WORDS } from '../plan/secretNames.ts'

export { isSecretName } from '../plan/secretNames.ts'

const VALUE = String.raw`("[^"]*"?|'[^']*'?|[^\s,;&"']+)`

/** Patterns for secrets in URLs: `//user:PASSWORD@host` and `//TOKEN@host`. The password may contain `@` and `/`. */
export const URL_PATTERNS: readonly RegExp[] = [
  /(\/\/(?:\{\{[^{}]{0,99}\}\}|[^/\s:@[]){0,99}:)([^/\s]{1,999}|(?!\d+\/)\w[^\s"']{0,999})(?=@)/g,
  /(https?:\/\/)([\w-]{20,999})(?=@)/g,
]

/** Patterns for secrets in free text, each capturing a label and a value. Repetitions are bounded to keep matching fast. */
const secretPatterns: readonly RegExp[] = [
  /(-----BEGIN (?:[A-Z]+ )*PRIVATE KEY-----)([^]*)/g,
  /(\bauthorization["']?\s*[:=]\s*["']?(?:\w+\s+)?)([^\s,;"']+)/gi,
  new RegExp(String.raw`((?:${SECRET_WORDS})[\w-]{0,40}["']?\s{0,9}[:=]\s{0,9})${VALUE}`, 'gi'),
  new RegExp(String.raw`((?:^|\s)--?[\w-]{0,40}(?:${SECRET_WORDS})[\w-]{0,40}\s{1,9})${VALUE}`, 'gi'),
  ...URL_PATTERNS,
]

/** Replaces secret values in free text with '(hidden)'. A value is kept if `isHarmless` returns true for it. */
export function redactSecrets(
  text: string,
  isHarmless: (value: string) => boolean = () => false,
  patterns = secretPatterns,
): string {
  const redactMatch = (whole: string, before: string, value: string): string =>
    isHarmless(value) ? whole : `${before}(hidden)`
  return patterns.reduce((result, pattern) => result.replace(pattern, redactMatch), text)
}

export function containsSecret(text: string): boolean {
  return redactSecrets(text) !== text
}
