// The regular expressions with Unicode classes are wrapped in functions, because creating them at load time would add a
// millisecond or two to every start of runbook.

/** Invisible characters that can disguise text: controls, direction marks, joiners, lone surrogates and Unicode line separators. */
const matchInvisible = (): RegExp =>
  /[\0-\x08\x0B-\x1F\x7F-\x9F\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\u2800\uFFF9-\uFFFB]/gu
/** Fast path: almost all text is printable ASCII. */
const PRINTABLE_ASCII = /^[\n\t -~]*$/
/** Matches the start of a CI logging command, such as `::name …::` or `##vso[`. */
const CI_COMMAND_START = /(?<!\S):(?=:[A-Za-z][\w-]*(?:\s[^\n]*?)?::)|(?<=#)#(?=(?:vso|teamcity)?\[[A-Za-z])/g

/** True for the writing systems, such as Arabic, that need zero-width joiners between their letters. */
const endsInJoiningLetter = (text: string): boolean =>
  /[\p{Script=Arabic}\p{Script=Syriac}\p{Script=Devanagari}\p{Script=Bengali}\p{Script=Gurmukhi}\p{Script=Gujarati}\p{Script=Oriya}\p{Script=Tamil}\p{Script=Telugu}\p{Script=Kannada}\p{Script=Malayalam}\p{Script=Sinhala}\p{Script=Khmer}\p{Script=Myanmar}]$/u.test(
    text,
  )
/** True for a trailing emoji, after which an invisible joiner or variation selector is legitimate. */
const endsInEmoji = (text: string): boolean =>
  /(?:\p{Extended_Pictographic}|\p{Emoji_Modifier})\uFE0F?$/u.test(text)

const LETTER_JOINERS = ['\u200C', '\u200D']
const EMOJI_JOINERS = ['\u200D', '\uFE0F']

/** Replaces invisible characters and CI log commands. Keeps the joiners that are needed in emoji and in scripts such as Arabic. */
export function replaceInvisibleCharsAndCiLogCommands(
  text: string,
  replace: (character: string) => string,
): string {
  const withoutCiCommands = /::|##/.test(text) ? text.replace(CI_COMMAND_START, replace) : text
  if (PRINTABLE_ASCII.test(withoutCiCommands)) return withoutCiCommands
  return withoutCiCommands.replace(matchInvisible(), (character: string, index: number) => {
    const precedingText = withoutCiCommands.slice(Math.max(0, index - 3), index)
    return isNeededAfter(precedingText, character) ? character : replace(character)
  })
}

function isNeededAfter(text: string, invisibleCharacter: string): boolean {
  if (LETTER_JOINERS.includes(invisibleCharacter) && endsInJoiningLetter(text)) return true
  return EMOJI_JOINERS.includes(invisibleCharacter) && endsInEmoji(text)
}

/** Shows invisible characters as `\x1b` or `<U+202E>`. For display only: never run or write the result. */
export function escapeForDisplay(text: string): string {
  return replaceInvisibleCharsAndCiLogCommands(text, escapeCharacter)
}

export function escapeToOneLine(text: string): string {
  return /[\n\t]/.test(text)
    ? escapeForDisplay(text.replaceAll('\n', '\\n').replaceAll('\t', '\\t'))
    : escapeForDisplay(text)
}

/** Applies `escapeToOneLine` to every key and string in a value. Returns the same object if nothing needs escaping. */
export function escapeStringsDeep<T>(value: T): T {
  if (typeof value === 'string') return escapeToOneLine(value) as T
  if (typeof value !== 'object' || value === null) return value
  const members: [string, unknown][] = Object.entries(value)
  const escaped = members.map(([key, member]): [string, unknown] => [
    escapeToOneLine(key),
    escapeStringsDeep(member),
  ])
  if (escaped.every(([key, member], i) => key === members[i]?.[0] && member === members[i][1])) return value
  return (Array.isArray(value) ? escaped.map(([, member]) => member) : Object.fromEntries(escaped)) as T
}

/** Escapes invisible characters as `\uXXXX`, which keeps JSON valid and equivalent. */
export function escapeInvisibleInJson(json: string): string {
  return replaceInvisibleCharsAndCiLogCommands(json, character =>
    Array.from({ length: character.length }, (_, i) => `\\u${toHex(character.charCodeAt(i), 4)}`).join(''),
  )
}

function escapeCharacter(character: string): string {
  const code = character.codePointAt(0) ?? 0
  if (character === '\r') return '\\r'
  return code < 0x100 && code !== 0xad ? `\\x${toHex(code, 2)}` : `<U+${toHex(code, 4).toUpperCase()}>`
}

function toHex(code: number, width: number): string {
  return code.toString(16).padStart(width, '0')
}
