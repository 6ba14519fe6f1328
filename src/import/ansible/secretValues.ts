import type { Json } from '../../plan/step.ts'
import { isSecretName, redactSecrets, URL_PATTERNS } from '../secrets.ts'
import type { CelValue } from './celValue.ts'
import { UnsupportedError } from './unsupported.ts'
import { ENCRYPTED_VALUE } from './yamlValues.ts'

export const SECRET_NOT_COPIED =
  'secrets are not imported: refer to the secret where it is used, as in ${{ secret("env:NAME") }}'

export const SECRET_ASSUMED_NOT_EMPTY =
  'conditions cannot read secrets, so the secret is assumed to be set and non-empty; tasks for the other case are left out'

/** Matches names of settings that concern a secret but are not secret themselves, such as `password_max_days`. */
const SETTING_NAME =
  /[_-](days|age|min|max|len|length|size|bits|count|retries|ttl|timeout|lifetime|expires?|file|path|dir|url|uri|name|user|type|method|algorithm|encryption|policy|authentication|enabled|state|mode|owner|group|command|id)$/i

/** Matches the names of variables that hold public keys, which are not secrets. */
const PUBLIC_KEY_NAME =
  /(^|[_-])(gpg|apt|rpm|repo|repository|pub|public|authorized)[_-]?(sign(ing)?[_-])?key$/i

/** Matches values that are never secrets, whatever the variable is called. */
const SETTING_VALUE =
  /^["']?(|yes|no|true|false|on|off|none|null|all|always|on_create|required|optional|[!*]+|(\/[\w.-]+){2,}\/?|https?:\/\/[^@\s?]+)["']?$/i

const PUBLIC_KEY = /^(ssh|ecdsa|sk)-[\w@.-]+ AAAA/

const IDENTIFIER_LIKE = /^[A-Za-z][A-Za-z_.:/-]*\d{0,2}[A-Za-z_.:/-]*$/

/** True if the value is a secret. Always false for lists and maps, whose elements are checked individually. */
export function isSecretVariable(name: string, value: Json): boolean {
  if (typeof value === 'number') return /(password|passwd|pass|secret|token)$/i.test(name) && value > 999
  if (typeof value !== 'string') return false
  if (value === ENCRYPTED_VALUE || value.includes('PRIVATE KEY-----')) return true
  const isLiteralUrl = value.includes('://') && !/\{[{%]/.test(value)
  if (isLiteralUrl && redactLiteralSecrets(value) !== value) return true
  if (!isSecretName(name) || SETTING_NAME.test(name) || PUBLIC_KEY_NAME.test(name)) return false
  const isJinjaExpression = /^\s*\{[{%][^]*[%}]\}\s*$/.test(value)
  if (SETTING_VALUE.test(value) || PUBLIC_KEY.test(value) || isJinjaExpression) return false
  const holdsNameOfSetting = name === 'key' && IDENTIFIER_LIKE.test(value)
  return !holdsNameOfSetting
}

/** True if the value is encrypted with `!vault`, or is a list or map whose members are all encrypted. */
export function holdsOnlyVaultValues(value: Json): boolean {
  if (typeof value !== 'object' || value === null) return value === ENCRYPTED_VALUE
  return Object.values(value).every(member => holdsOnlyVaultValues(member))
}

/** Returns a reference to the environment variable that is to hold a secret, such as DB_PASSWORD for `db_password`. */
export function createSecret(...path: readonly string[]): CelValue {
  const name = path.join('_').replaceAll(/\W/g, '_').toUpperCase()
  return { cel: `secret("env:${name}")`, isSecret: true, kind: 'text' }
}

/**
 * Matches a Jinja `{{ … }}` expression that contains no string literal, and so cannot contain a hard-coded secret.
 * Quoted keys, as in `hostvars['m1']`, are allowed.
 */
const REFERENCE = /["']?\{\{(?:(?<=[\w\]])\[(?:'[\w.-]+'|"[\w.-]+")\]|(?!\}\})[^'"])*\}\}["']?/g

export function isVariableReference(text: string): boolean {
  return text.replace(REFERENCE, '').trim() === ''
}

const KEY_OR_PASSWD_WORD = /\b(NO)?PASSWD:|\/etc\/passwd\b|[\w-]+(?=["']?\s*[:=])/g
const PLACEHOLDER_OR_SHELL_VARIABLE = /^(?:\u0001\d+\u0001)+$|^["']?\$[A-Z{(]/

/** Hides secret values in a text. Keeps references to variables, and settings such as `NOPASSWD: ALL`. */
export function redactLiteralSecrets(text: string, patterns?: readonly RegExp[]): string {
  const protectedTexts: string[] = []
  const toPlaceholder = (harmless: string): string => `\u0001${protectedTexts.push(harmless) - 1}\u0001`
  const protectSettingName = (name: string): string =>
    /PASSWD:|\//.test(name) || SETTING_NAME.test(name) ? toPlaceholder(name) : name
  const protectedText = text
    .replace(REFERENCE, toPlaceholder)
    .replaceAll(KEY_OR_PASSWD_WORD, protectSettingName)
  const isHarmless = (value: string): boolean =>
    PLACEHOLDER_OR_SHELL_VARIABLE.test(value) || SETTING_VALUE.test(value)
  const redacted = redactSecrets(protectedText, isHarmless, patterns)
  return redacted.replaceAll(/\u0001(\d+)\u0001/g, (_, index: string) => protectedTexts[Number(index)] ?? '')
}

/**
 * Matches dummy passwords in URLs, as in `http://user:password@proxy`. Config files often have such examples in their comments.
 */
const EXAMPLE_PASSWORD = /:(pass|passwd|password|<[\w-]+>)\]?@/gi

export function hasUrlPassword(text: string): boolean {
  const withoutExamples = text.replaceAll(EXAMPLE_PASSWORD, '@')
  return text.includes('//') && redactLiteralSecrets(withoutExamples, URL_PATTERNS) !== withoutExamples
}

export function rejectUrlPassword(text: string): void {
  if (hasUrlPassword(text)) throw new UnsupportedError(`a URL contains a password, and ${SECRET_NOT_COPIED}`)
}

/** Returns a copy of a value in which the passwords in URLs are masked, in all strings at any depth. */
export function hideUrlPasswords<T>(value: T): T {
  const hide = (_: string, part: unknown): unknown =>
    typeof part === 'string' && hasUrlPassword(part) ? redactLiteralSecrets(part, URL_PATTERNS) : part
  return JSON.parse(JSON.stringify(value), hide) as T
}
