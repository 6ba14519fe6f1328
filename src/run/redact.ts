import { stripVTControlCharacters } from 'node:util'
import { isObject } from '../plan/check.ts'
import type { Event } from './event.ts'

/** Masks secrets. All text passes through here before it is stored or displayed. */
export interface Redact {
  /** Registers a secret, so that its plain and encoded forms are masked from now on. */
  add(secret: string): void
  text(text: string): string
  event(event: Event): Event
}

/** Matches control and invisible characters, except tab and newline. */
const INVISIBLE =
  /[\u0000-\u0008\u000B-\u001F\u007F-\u009F\u00AD\u200B-\u200F\u202A-\u202E\u2060-\u2069\uFEFF]/

const MASK = '‹masked›'
/** Minimum length of a masked secret. Shorter ones would match ordinary text, and no supported product accepts them. */
const MIN_SECRET_LENGTH = 4
/** Minimum length of a masked base64 fragment. Shorter fragments could match by chance. */
const MIN_FRAGMENT_LENGTH = 6

export const isTooShortToMask = (secret: string): boolean => secret.trim().length < MIN_SECRET_LENGTH

/** All secrets registered in this process, with their patterns. Used to mask the crash message. */
const knownSecrets = new Map<string, SecretPatterns>()

/** The patterns that match the secrets which this process has read from the environment, a file, a command or a prompt. */
const resolvedForms = new Map<string, SecretForm>()

interface SecretForm {
  /** Length of this encoding of the secret. Longer encodings are masked first. */
  readonly length: number
  /** A substring of every match. If the input lacks this substring, the regular expression can be skipped. */
  readonly requiredSubstring: string
}

/** The plain and encoded forms of a secret, keyed by the regular expression that matches each form. */
type SecretPatterns = ReadonlyMap<string, SecretForm>

/**
 * Masks a secret in every run of this process from now on. Called wherever secrets are read, so commands need not register them.
 */
export function noteResolvedSecret(secret: string): void {
  for (const [source, form] of getSecretPatterns(secret)) resolvedForms.set(source, form)
}

export function maskKnownSecrets(text: string): string {
  const redact = createRedact()
  for (const secret of knownSecrets.keys()) redact.add(secret)
  return redact.text(text)
}

/** For tests, which share one process: a secret of one test must not be masked in the output of the next. */
export function forgetKnownSecrets(): void {
  knownSecrets.clear()
  resolvedForms.clear()
  compiledForms.clear()
}

/** Creates a masker for all secrets that this process has read. More secrets can be added, such as a join token from a host. */
export function createRedact(): Redact {
  const forms = new Map<string, SecretForm>()
  const isEmpty = (): boolean => forms.size + resolvedForms.size === 0
  /**
   * Masks all secrets in the input. Long regular expressions are slow to compile, so we first rule out most patterns with a
   * substring search, and then combine just the patterns that really match.
   */
  const mask = (input: string): string => {
    const candidates = [...listPossibleForms(input, forms), ...listPossibleForms(input, resolvedForms)]
    const found = candidates.filter(([source]) => compileForm(source).test(input))
    return found.length === 0 ? input : input.replace(compileLongestFirst(found), MASK)
  }
  const text = (input: string): string => {
    if (isEmpty()) return input
    const masked = mask(input)
    if (!INVISIBLE.test(masked)) return masked
    // Terminal escape sequences inside a secret would defeat masking, so strip them and mask again.
    const visible = stripInvisible(masked)
    const remasked = mask(visible)
    return remasked === visible ? masked : remasked
  }
  const maskValue = (value: unknown): unknown => {
    if (typeof value === 'string') return text(value)
    if (Array.isArray(value)) return value.map(maskValue)
    if (!isObject(value)) return value
    return Object.fromEntries(Object.entries(value).map(([key, member]) => [text(key), maskValue(member)]))
  }
  const maskEventFields = (fields: object): object =>
    Object.fromEntries(
      Object.entries(fields).map(([key, member]: [string, unknown]) => {
        if (UNMASKED_EVENT_KEYS.has(key)) return [key, member]
        if (NESTED_EVENT_KEYS.has(key) && isObject(member)) return [key, maskEventFields(member)]
        return [key, maskValue(member)]
      }),
    )
  return {
    add(secret) {
      for (const [source, form] of getSecretPatterns(secret))
        if (!resolvedForms.has(source)) forms.set(source, form)
    },
    text,
    event: event => (isEmpty() ? event : (maskEventFields(event) as Event)),
  }
}

export const WITHHELD = '‹withheld, since it may contain a secret that runbook cannot read›'

/** Hides all output of the given steps. Used for steps that may print a secret which runbook cannot read, and so cannot mask. */
export function withOutputWithheld(redact: Redact, steps: ReadonlySet<string>): Redact {
  const withhold = (event: Event): Event => {
    if (event.kind === 'output' && steps.has(event.step)) return { ...event, line: WITHHELD }
    if (event.kind === 'step-failed' && steps.has(event.step) && 'lastLines' in event.failure)
      return { ...event, failure: { ...event.failure, lastLines: [WITHHELD] } }
    return event
  }
  return { ...redact, event: event => redact.event(withhold(event)) }
}

function getSecretPatterns(secret: string): SecretPatterns {
  return knownSecrets.getOrInsertComputed(secret, () => buildSecretPatterns(secret))
}

function listPossibleForms(input: string, patterns: SecretPatterns): readonly [string, SecretForm][] {
  const possible: [string, SecretForm][] = []
  for (const [source, form] of patterns)
    if (form.requiredSubstring.length <= input.length && input.includes(form.requiredSubstring))
      possible.push([source, form])
  return possible
}

const compiledForms = new Map<string, RegExp>()

function compileForm(source: string): RegExp {
  return compiledForms.getOrInsertComputed(source, () => new RegExp(source))
}

function compileLongestFirst(patterns: readonly (readonly [string, SecretForm])[]): RegExp {
  const longestFirst = patterns.toSorted(([, a], [, b]) => b.length - a.length)
  return new RegExp(longestFirst.map(([source]) => source).join('|'), 'g')
}

function buildSecretPatterns(secret: string): SecretPatterns {
  const forms = new Map<string, SecretForm>()
  for (const part of [secret, ...secret.split('\n')]) {
    const trimmed = part.trim()
    if (trimmed.length < MIN_SECRET_LENGTH) continue
    // The BEGIN and END lines of a PEM block are not secret.
    if (/^-----(BEGIN|END)/.test(trimmed) && !trimmed.includes('\n')) continue
    for (const form of [part, trimmed, ...listEncodedForms(part), ...listEncodedForms(trimmed)]) {
      if (form.length >= MIN_SECRET_LENGTH)
        forms.set(RegExp.escape(form), { length: form.length, requiredSubstring: form })
    }
    // The secret's longest run of letters and digits appears unchanged in every escaped form.
    const [requiredSubstring = ''] = trimmed.split(/[^A-Za-z0-9]+/).sort((a, b) => b.length - a.length)
    forms.set(buildRegexMatchingEscapedSecret(trimmed), { length: trimmed.length, requiredSubstring })
  }
  return forms
}

/**
 * Fields of journal events that are exempt from secret masking, because they hold ids that a resume needs.
 * A password such as 'admin' could also occur in a step id, and masking it there would corrupt the journal.
 */
const UNMASKED_EVENT_KEYS: ReadonlySet<string> = new Set(
  'at kind run plan step steps finished rescue repeat attempt op host stream code how outcome why fact elapsedSeconds afterSeconds'.split(
    ' ',
  ),
)
/** Event fields that contain nested objects. The ids inside those objects are exempt from masking too. */
const NESTED_EVENT_KEYS: ReadonlySet<string> = new Set(['failure', 'check', 'for'])

function listEncodedForms(secret: string): readonly string[] {
  const hex = Buffer.from(secret).toString('hex')
  return [...listBase64FormsToMask(secret), hex, hex.toUpperCase()]
}

/** Returns the ways a secret can appear in base64: alone, or inside a longer text such as "user:password". */
function listBase64FormsToMask(secret: string): readonly string[] {
  const bytes = Buffer.from(secret)
  const embedded = [0, 1, 2].map(bytesBefore => encodeBase64WithoutEdgeChars(bytes, bytesBefore))
  const standalone = bytes.toString('base64')
  // `openssl` wraps lines at 64 characters, `base64` at 76.
  const wrappedLines =
    standalone.length > 64 ? [/.{1,64}/g, /.{1,76}/g].flatMap(width => standalone.match(width) ?? []) : []
  const fragments = [...embedded, ...wrappedLines].filter(form => form.length >= MIN_FRAGMENT_LENGTH)
  return [standalone, standalone.replace(/=+$/, ''), ...fragments].flatMap(form => [
    form,
    form.replaceAll('+', '-').replaceAll('/', '_'),
  ])
}

/** The first and last base64 characters also depend on the bytes around the secret. */
function encodeBase64WithoutEdgeChars(secret: Buffer, bytesBefore: number): string {
  const toCharIndex = (byteIndex: number): number => (byteIndex * 8) / 6
  const encoded = Buffer.concat([Buffer.alloc(bytesBefore), secret]).toString('base64')
  const [start, end] = [toCharIndex(bytesBefore), toCharIndex(bytesBefore + secret.length)]
  return encoded.slice(Math.ceil(start), Math.floor(end))
}

/** Builds a regular expression that matches the secret however it is escaped: for URLs, JSON, shell, YAML or Python. */
function buildRegexMatchingEscapedSecret(secret: string): string {
  return Array.from(secret.matchAll(/(\\*)([^\\]?)/gu), ([, leadingBackslashes = '', char = '']) =>
    buildEscapedCharPattern(leadingBackslashes, char),
  ).join('')
}

/**
 * Builds the pattern for one character of a secret together with the backslashes before it. Matching each backslash with its own
 * pattern would cause slow backtracking.
 */
function buildEscapedCharPattern({ length: backslashCount }: string, char: string): string {
  if (/^[A-Za-z0-9]?$/.test(char)) return buildBackslashPattern(backslashCount) + char
  const bytes = [...Buffer.from(char)]
  const units = Array.from({ length: char.length }, (_, i) => char.charCodeAt(i))
  const escapeCodes = (prefix: string, codes: readonly number[], base: number, width: number): string =>
    codes.map(code => prefix + buildAnyCasePattern(code.toString(base).padStart(width, '0'))).join('')
  const isUnprintable = bytes.some(byte => byte < 32 || byte > 126)
  const escapes = [
    escapeCodes('%', bytes, 16, 2),
    escapeCodes('\\\\{1,4}u', units, 16, 4),
    ...(isUnprintable
      ? [escapeCodes('\\\\{1,2}x', bytes, 16, 2), escapeCodes('\\\\{1,2}', bytes, 8, 3)]
      : []),
    ...(SPECIAL_ESCAPES[char] ?? []),
  ]
  const plain = `(?:\\\\{${backslashCount},${4 * backslashCount + 3}}${backslashCount === 0 ? '' : `|(?:%5[cC]){${backslashCount}}`})${RegExp.escape(char)}`
  return `(?:${plain}|${buildBackslashPattern(backslashCount)}(?:${escapes.join('|')}))`
}

function buildBackslashPattern(count: number): string {
  return count === 0 ? '' : `(?:\\\\{${count},${4 * count}}|(?:%5[cC]){${count}})`
}

const SPECIAL_ESCAPES: { readonly [char: string]: readonly string[] } = {
  "'": [`'(?:\\\\'|"'")'`, "''"],
  $: ['\\$\\$'],
  ' ': ['\\+'],
  '\b': ['\\\\{1,4}b'],
  '\f': ['\\\\{1,4}f'],
  '\t': ['\\\\{1,4}t'],
  '\n': ['\\\\{1,4}n'],
  '\r': ['\\\\{1,4}r'],
}

function buildAnyCasePattern(hex: string): string {
  return hex.replace(/[a-f]/g, digit => `[${digit}${digit.toUpperCase()}]`)
}

function stripInvisible(text: string): string {
  return stripVTControlCharacters(text).replaceAll(new RegExp(INVISIBLE, 'g'), '')
}
