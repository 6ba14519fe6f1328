import { UnsupportedError } from './unsupported.ts'

const TOKEN =
  /\s*(?:("(?:[^"\\]|\\[^])*"|'(?:[^'\\]|\\[^])*')|(\d+(?:\.\d+)?)|([A-Za-z_]\w*)|(==|!=|<=|>=|\/\/|\*\*|[-+*/%~<>|()[\]{}.,:=]))/y

export interface Token {
  readonly kind: 'text' | 'number' | 'name' | 'sign' | 'end'
  readonly text: string
}

export function tokenize(source: string, keepsBackslashes: boolean): readonly Token[] {
  const tokens: Token[] = []
  TOKEN.lastIndex = 0
  const end = source.trimEnd().length
  while (TOKEN.lastIndex < end) {
    const from = TOKEN.lastIndex
    const [, text, number, name, sign] = TOKEN.exec(source) ?? []
    if (text !== undefined)
      tokens.push({
        kind: 'text',
        text: keepsBackslashes ? text.slice(1, -1) : unescapeString(text.slice(1, -1)),
      })
    else if (number !== undefined) tokens.push({ kind: 'number', text: number })
    else if (name !== undefined) tokens.push({ kind: 'name', text: name })
    else if (sign !== undefined) tokens.push({ kind: 'sign', text: sign })
    else throw new UnsupportedError(`'${source.slice(from).trim()}' is not a valid expression`)
  }
  return tokens
}

function unescapeString(text: string): string {
  if (/\\[0-7abfvxuUN]/.test(text.replaceAll('\\\\', '')))
    throw new UnsupportedError(`the escape sequence in '${text}' is not supported`)
  return text.replace(/\\([^])/g, (whole, char: string) => ESCAPES[char] ?? whole)
}

const ESCAPES: { readonly [char: string]: string } = {
  n: '\n',
  t: '\t',
  r: '\r',
  '\\': '\\',
  "'": "'",
  '"': '"',
  '\n': '',
}
