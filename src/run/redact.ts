import { stripVTControlCharacters } from 'node:util'
import type { Event } from './event.ts'

/** The one choke point before anything is written or shown. */
export interface Redact {
  /** From now on this text is masked, plain and in the forms it takes on its way. */
  add(secret: string): void
  text(text: string): string
  event(event: Event): Event
}

/** What a terminal does not show: escapes begin with one of these. Line ends stay. */
const UNSEEN = /[\u0000-\u0008\u000B-\u001F\u007F-\u009F\u00AD\u200B-\u200F\u202A-\u202E\u2060-\u2069\uFEFF]/

const MASK = '‹masked›'
/** Shorter ones would mask half of every sentence; no product here accepts a password this short. */
const SHORTEST = 4
/** Of a piece of base64, which may also stand there by chance. */
const SHORTEST_INSIDE = 6

/** Every secret that this process has met, for the one message that no run is there to mask: why it crashed. Each with its forms. */
const met = new Map<string, Forms>()

/** Sources of regular expressions, each with how much it hides. */
type Forms = ReadonlyMap<string, number>

/** Masks every secret that any part of this process has met. */
export function maskAllMet(text: string): string {
  const redact = createRedact()
  for (const secret of met.keys()) redact.add(secret)
  return redact.text(text)
}

export function createRedact(): Redact {
  const known = new Set<string>()
  /** The longer one is tried first. */
  const forms = new Map<string, number>()
  let pattern: RegExp | undefined
  const text = (input: string): string => {
    if (forms.size === 0) return input
    pattern ??= new RegExp(
      [...forms]
        .sort(([, a], [, b]) => b - a)
        .map(([source]) => source)
        .join('|'),
      'g',
    )
    const masked = input.replace(pattern, MASK)
    if (!UNSEEN.test(masked)) return masked
    // Escapes can cut a secret in two; whoever takes them away would read it. Then the text is kept without them.
    const bare = withoutUnseen(masked)
    const again = bare.replace(pattern, MASK)
    return again === bare ? masked : again
  }
  const deep = (value: unknown): unknown => {
    if (typeof value === 'string') return text(value)
    if (Array.isArray(value)) return value.map(deep)
    return isObject(value) ? members(value, NOTHING) : value
  }
  const members = (value: object, kept: ReadonlySet<string>): object =>
    Object.fromEntries(
      Object.entries(value).map(([key, member]) => {
        if (kept.has(key)) return [key, member as unknown]
        if (kept === OF_EVENT && OF_PART.has(key) && isObject(member)) return [key, members(member, OF_EVENT)]
        return [kept === NOTHING ? text(key) : key, deep(member)]
      }),
    )
  return {
    add(secret) {
      if (known.has(secret)) return
      known.add(secret)
      const own = met.get(secret) ?? formsOf(secret)
      met.set(secret, own)
      for (const [source, length] of own) forms.set(source, length)
      pattern = undefined
    },
    text,
    event: event => (forms.size === 0 ? event : (members(event, OF_EVENT) as Event)),
  }
}

function formsOf(secret: string): Forms {
  const forms = new Map<string, number>()
  for (const part of [secret, ...secret.split('\n')]) {
    const trimmed = part.trim()
    if (trimmed.length < SHORTEST) continue
    // PEM fences are public; their lines in between are not.
    if (/^-----(BEGIN|END)/.test(trimmed) && !trimmed.includes('\n')) continue
    for (const form of [part, trimmed, ...encodings(part), ...encodings(trimmed)]) {
      if (form.length >= SHORTEST) forms.set(escape(form), form.length)
    }
    forms.set(inAnyWriting(trimmed), trimmed.length)
  }
  return forms
}

const NOTHING: ReadonlySet<string> = new Set()
/**
 * Names the engine gave, which stand in the playbook for all to read. Masking them because a password happens to be 'admin' or
 * 'output' would make the journal unreadable, and hide nothing.
 */
const OF_EVENT: ReadonlySet<string> = new Set(
  'at kind run plan step steps attempt op host stream code how outcome why fact elapsedSeconds afterSeconds'.split(
    ' ',
  ),
)
/** Members of an event that have such names of their own. */
const OF_PART: ReadonlySet<string> = new Set(['failure', 'check', 'for'])

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function encodings(secret: string): readonly string[] {
  const hex = Buffer.from(secret).toString('hex')
  return [...base64s(secret), hex, hex.toUpperCase()]
}

/** In base64, alone and as part of something longer ("user:password"), where it stands at one of three offsets. */
function base64s(secret: string): readonly string[] {
  const whole = Buffer.from(secret)
  const inside = [0, 1, 2].map(offset => {
    const bits = (offset + whole.length) * 8
    const padded = Buffer.concat([Buffer.alloc(offset), whole]).toString('base64')
    // The characters at both ends also hold bits of the neighbours.
    return padded.slice(Math.ceil((offset * 8) / 6), Math.floor(bits / 6))
  })
  const alone = whole.toString('base64')
  // As `openssl` and `base64` break it into lines.
  const lines = alone.length > 64 ? [/.{1,64}/g, /.{1,76}/g].flatMap(width => alone.match(width) ?? []) : []
  const safe = [...inside, ...lines].filter(form => form.length >= SHORTEST_INSIDE)
  return [alone, alone.replace(/=+$/, ''), ...safe].flatMap(form => [
    form,
    form.replaceAll('+', '-').replaceAll('/', '_'),
  ])
}

/**
 * Programs do not agree on which characters they escape, nor how: URLs, JSON (some of it in ASCII alone, and JSON in JSON), shells, YAML,
 * Python's bytes. Any mixture is found.
 */
function inAnyWriting(secret: string): string {
  return Array.from(secret.matchAll(/(\\*)([^\\]?)/gu), ([, row = '', char = '']) =>
    writingsOf(row, char),
  ).join('')
}

/**
 * A character and the backslashes before it. Those are one with what escapes the character: were they apart, a search would try every way to
 * share them out.
 */
function writingsOf({ length: row }: string, char: string): string {
  if (/^[A-Za-z0-9]?$/.test(char)) return backslashes(row) + char
  const bytes = [...Buffer.from(char)]
  const units = Array.from({ length: char.length }, (_, i) => char.charCodeAt(i))
  const each = (prefix: string, codes: readonly number[], base: number, width: number): string =>
    codes.map(code => prefix + anyCase(code.toString(base).padStart(width, '0'))).join('')
  const isOdd = bytes.some(byte => byte < 32 || byte > 126)
  const others = [
    each('%', bytes, 16, 2),
    each('\\\\{1,4}u', units, 16, 4),
    ...(isOdd ? [each('\\\\{1,2}x', bytes, 16, 2), each('\\\\{1,2}', bytes, 8, 3)] : []),
    ...(OTHER_WRITINGS[char] ?? []),
  ]
  const plain = `(?:\\\\{${row},${4 * row + 3}}${row === 0 ? '' : `|(?:%5[cC]){${row}}`})${escape(char)}`
  return `(?:${plain}|${backslashes(row)}(?:${others.join('|')}))`
}

function backslashes(count: number): string {
  return count === 0 ? '' : `(?:\\\\{${count},${4 * count}}|(?:%5[cC]){${count}})`
}

const OTHER_WRITINGS: { readonly [char: string]: readonly string[] } = {
  "'": [`'(?:\\\\'|"'")'`, "''"],
  $: ['\\$\\$'],
  ' ': ['\\+'],
  '\b': ['\\\\{1,4}b'],
  '\f': ['\\\\{1,4}f'],
  '\t': ['\\\\{1,4}t'],
  '\n': ['\\\\{1,4}n'],
  '\r': ['\\\\{1,4}r'],
}

function anyCase(hex: string): string {
  return hex.replace(/[a-f]/g, digit => `[${digit}${digit.toUpperCase()}]`)
}

function withoutUnseen(text: string): string {
  return stripVTControlCharacters(text).replaceAll(new RegExp(UNSEEN, 'g'), '')
}

function escape(literal: string): string {
  return literal.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')
}
