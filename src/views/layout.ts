import { createColours } from '../plan/colours.ts'

/** Colour functions and line width of an output stream. */
export interface Style {
  readonly columns: number
  readonly bold: (text: string) => string
  readonly dim: (text: string) => string
  readonly red: (text: string) => string
  readonly yellow: (text: string) => string
  readonly green: (text: string) => string
  readonly cyan: (text: string) => string
}

export const plainStyle: Style = { columns: 80, ...createColours(false) }

/** Formats seconds as '45s', '2m 05s' or '1h 02m'. Values below ten seconds keep one decimal. */
export function formatDuration(seconds: number): string {
  if (seconds < 9.95) return `${(Math.round(seconds * 10) / 10).toString()}s`
  const whole = Math.round(seconds)
  if (whole < 60) return `${whole}s`
  const padTwoDigits = (value: number): string => String(value).padStart(2, '0')
  if (whole < 3600) return `${Math.floor(whole / 60)}m ${padTwoDigits(whole % 60)}s`
  return `${Math.floor(whole / 3600)}h ${padTwoDigits(Math.floor((whole % 3600) / 60))}m`
}

/** Formats an estimate in whole minutes: 'under 1 min', '23 min', '2 h 05 min'. */
export function formatMinutes(seconds: number): string {
  const minutes = Math.round(seconds / 60)
  if (minutes < 1) return 'under 1 min'
  if (minutes < 60) return `${minutes} min`
  return `${Math.floor(minutes / 60)} h ${String(minutes % 60).padStart(2, '0')} min`
}

export function formatApproxDuration(seconds: number): string {
  const rounded = formatMinutes(seconds)
  return rounded.startsWith('under') ? rounded : `about ${rounded}`
}

/** Formats an RFC 3339 time in UTC to the minute, such as '2026-03-01 14:05 UTC'. */
export function formatUtcTime(time: string): string {
  return `${time.slice(0, 16).replace('T', ' ')} UTC`
}

export function pluralize(number: number, noun: string, plural = `${noun}s`): string {
  return `${number} ${number === 1 ? noun : plural}`
}

export function prefixWithHost(host: string, message: string): string {
  return message.replace(/^host /, '').startsWith(host) ? message : `${host}: ${message}`
}

const COMMAND_ARGUMENT = /--?[\w-]+(?: (?:'[^']*'|[^\s-]\S*))?|'[^']*'|\S*[\dA-Z/=]\S*|\S+\.\w\S*/

/** Pieces of text that must stay on one line, because users paste them or read them as one value. */
const UNBREAKABLE = [
  /`[^`]*`/,
  /(?<!\w)'[^']*'(?!\w)/,
  /(?<!\w)"[^"]*"(?!\w)/,
  // YAML in flow style, with its key.
  /(?:\w+: )?\{(?:[^{}]|\{[^{}]*\})*\}/,
  // A command or a line of output that fills the rest of the line.
  /(?:(?<!\S)next:|(?<!\S)\$|^\S* *\|) .*/,
  /(?<=^|: )(?:systemctl|sudo|cd) .*/,
  // A command within a sentence.
  new RegExp(`\\brunbook(?: [a-z-]+){1,3}(?: (?:${COMMAND_ARGUMENT.source}))+`),
  // A space within a duration such as '1 h 06 min' or '5m 00s'.
  / (?:(?<=\d )(?=(?:h|min|s)\b)|(?<=\d ?[hm] )(?=\d\d(?:m|s| min)\b))/,
]
const UNBREAKABLE_OR_SPACE = new RegExp(`${UNBREAKABLE.map(({ source }) => source).join('|')}|( )`, 'g')

function splitAtBreakableSpaces(text: string): readonly string[] {
  const spaces = [...text.matchAll(UNBREAKABLE_OR_SPACE)].filter(match => match[1]).map(({ index }) => index)
  return [-1, ...spaces].map((space, i) => text.slice(space + 1, spaces[i]))
}

const measureWithoutColours = (text: string): number => text.replaceAll(/\p{Cc}\[[\d;]*m/gu, '').length

/**
 * Wraps at spaces, but never within a word or an `UNBREAKABLE` piece. A piece that is too long stands alone on its line. The first
 * line keeps its indentation; later lines get `hangingIndent`.
 */
export function wrapText(text: string, width: number, hangingIndent = ''): readonly string[] {
  if (text.length <= width) return [text]
  const indentation = /^ */.exec(text)?.[0] ?? ''
  const lines: string[] = []
  const [firstWord = '', ...laterWords] = splitAtBreakableSpaces(text.slice(indentation.length))
  let line = indentation + firstWord
  for (const word of laterWords) {
    if (measureWithoutColours(`${line} ${word}`) <= width) line += ` ${word}`
    else {
      lines.push(line)
      line = hangingIndent + word
    }
  }
  return [...lines, line]
}

/** Wraps each line of a message. Continuation lines are indented past a leading "= help:" or timestamp. */
export function wrapMessage(text: string, width: number): string {
  return text.replaceAll(/.+/g, line => {
    const indent = /^ *= help: /.exec(line)?.[0] ?? `${/^[\d:]* */.exec(line)?.[0] ?? ''}  `
    return wrapText(line, width, ' '.repeat(indent.length)).join('\n')
  })
}

/** Wraps a shell command with backslash continuations. Never breaks inside quotes, so the command remains valid. */
export function wrapCommand(command: string, width: number): readonly string[] {
  const lines: string[] = []
  let line = ''
  for (const word of splitShellWords(command)) {
    const [first = '', ...rest] = word.split('\n')
    if (line.trim() !== '' && line.length + 1 + first.length > width - 2) {
      lines.push(`${line} \\`)
      line = `  ${first}`
    } else line = line === '' ? first : `${line} ${first}`
    for (const continuation of rest) {
      lines.push(line)
      line = continuation
    }
  }
  return [...lines, line]
}

export function collapseMultilineArguments(command: string): string {
  return splitShellWords(command)
    .map(word => (word.includes('\n') ? `'(${word.split('\n').length} lines)'` : word))
    .join(' ')
}

const MAX_SHOWN_VARIABLES = 6

/** Shortens a command that starts with many `NAME=value` assignments, by replacing them with a count such as '(9 variables)'. */
export function collapseVariables(command: string): string {
  const words = splitShellWords(command)
  const count = words.findIndex(word => !/^\w+=/.test(word))
  return count > MAX_SHOWN_VARIABLES ? [`(${count} variables)`, ...words.slice(count)].join(' ') : command
}

/** Splits a shell command at the spaces outside quotes. Each word keeps its quotes. */
function splitShellWords(command: string): readonly string[] {
  const words: string[] = []
  let word = ''
  let openQuote = ''
  let isEscaped = false
  for (const char of command) {
    const isQuote: boolean = !isEscaped && (char === "'" || char === '"')
    if (isQuote && openQuote === '') openQuote = char
    else if (isQuote && openQuote === char) openQuote = ''
    isEscaped = !isEscaped && char === '\\' && openQuote !== "'"
    if (char === ' ' && openQuote === '') {
      words.push(word)
      word = ''
    } else word += char
  }
  return [...words, word]
}

export function truncate(text: string, width: number): string {
  if (text.length <= width) return text
  return width <= 3 ? text.slice(0, Math.max(0, width)) : `${text.slice(0, width - 3)}...`
}

export function alignColumns(rows: readonly (readonly string[])[]): readonly string[] {
  const widths: number[] = []
  for (const row of rows)
    for (const [i, cell] of row.entries()) widths[i] = Math.max(widths[i] ?? 0, cell.length)
  return rows.map(row =>
    row
      .map((cell, i) => cell.padEnd(widths[i] ?? 0))
      .join('  ')
      .trimEnd(),
  )
}
