import type { Json } from '../../plan/step.ts'
import { UnsupportedError } from './unsupported.ts'

/** Syntax tree of a Jinja expression. */
export type Expression =
  | { readonly is: 'value'; readonly value: string | number | boolean | null }
  | { readonly is: 'name'; readonly name: string }
  | { readonly is: 'list'; readonly items: readonly Expression[] }
  | { readonly is: 'map'; readonly entries: readonly (readonly [Expression, Expression])[] }
  | { readonly is: 'member'; readonly of: Expression; readonly at: Expression }
  | ({ readonly is: 'call'; readonly of: Expression } & CallArguments)
  | ({ readonly is: 'filter'; readonly of: Expression; readonly name: string } & CallArguments)
  | ({ readonly is: 'test'; readonly of: Expression; readonly name: string } & CallArguments)
  | { readonly is: 'not' | 'negative'; readonly of: Expression }
  | {
      readonly is: 'binary'
      readonly operator: string
      readonly left: Expression
      readonly right: Expression
    }
  | { readonly is: 'choice'; readonly when: Expression; readonly yes: Expression; readonly no: Expression }

interface CallArguments {
  readonly given: readonly Expression[]
  readonly named: { readonly [name: string]: Expression }
}

const TOKEN =
  /\s*(?:("(?:[^"\\]|\\[^])*"|'(?:[^'\\]|\\[^])*')|(\d+(?:\.\d+)?)|([A-Za-z_]\w*)|(==|!=|<=|>=|\/\/|\*\*|[-+*/%~<>|()[\]{}.,:=]))/y

interface Token {
  readonly kind: 'text' | 'number' | 'name' | 'sign' | 'end'
  readonly text: string
}

/** Limits that keep the recursive parser from overflowing the stack. Real expressions are far smaller. */
const MAX_LENGTH = 2_000
const MAX_DEPTH = 50

export function parseJinjaExpression(source: string): Expression {
  if (source.length > MAX_LENGTH) throw new UnsupportedError(`an expression of ${source.length} characters`)
  const tokens: Token[] = []
  TOKEN.lastIndex = 0
  const end = source.trimEnd().length
  while (TOKEN.lastIndex < end) {
    const from = TOKEN.lastIndex
    const [, text, number, name, sign] = TOKEN.exec(source) ?? []
    if (text !== undefined) tokens.push({ kind: 'text', text: unescapeString(text.slice(1, -1)) })
    else if (number !== undefined) tokens.push({ kind: 'number', text: number })
    else if (name !== undefined) tokens.push({ kind: 'name', text: name })
    else if (sign !== undefined) tokens.push({ kind: 'sign', text: sign })
    else throw new UnsupportedError(`'${source.slice(from).trim()}' is not a valid expression`)
  }
  return new Parser(tokens, source.trim()).whole()
}

function unescapeString(text: string): string {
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

const CONSTANTS: { readonly [word: string]: Json } = {
  true: true,
  True: true,
  false: false,
  False: false,
  none: null,
  None: null,
}

/** Recursive descent parser that follows Jinja's operator precedence. */
class Parser {
  readonly #tokens: readonly Token[]
  readonly #source: string
  #at = 0
  #depth = 0

  constructor(tokens: readonly Token[], source: string) {
    this.#tokens = tokens
    this.#source = source
  }

  whole(): Expression {
    const node = this.#choice()
    if (this.#next.kind !== 'end') throw this.#syntaxError()
    return node
  }

  get #next(): Token {
    return this.#tokens[this.#at] ?? { kind: 'end', text: '' }
  }

  #syntaxError(): UnsupportedError {
    return new UnsupportedError(`'${this.#source}' uses Jinja syntax that is not supported`)
  }

  /** Consumes and returns the next token if it is one of these operators or keywords. */
  #take(...texts: readonly string[]): string | undefined {
    const { kind, text } = this.#next
    if (kind === 'text' || kind === 'number' || !texts.includes(text)) return undefined
    this.#at += 1
    return text
  }

  #expect(text: string): void {
    if (this.#take(text) === undefined) throw this.#syntaxError()
  }

  #choice(): Expression {
    if (++this.#depth > MAX_DEPTH) throw this.#syntaxError()
    const yes = this.#binary(0)
    let node = yes
    if (this.#take('if') !== undefined) {
      const when = this.#binary(0)
      this.#expect('else')
      node = { is: 'choice', when, yes, no: this.#choice() }
    }
    this.#depth -= 1
    return node
  }

  #binary(level: number): Expression {
    const operators = OPERATORS_BY_PRECEDENCE[level]
    if (operators === undefined) return this.#unary()
    if (operators[0] === 'not') {
      return this.#take('not') === undefined
        ? this.#binary(level + 1)
        : { is: 'not', of: this.#binary(level) }
    }
    let left = this.#binary(level + 1)
    for (;;) {
      const isNotIn = this.#next.text === 'not' && this.#tokens[this.#at + 1]?.text === 'in'
      if (isNotIn && operators.includes('in')) {
        this.#at += 2
        const right = this.#binary(level + 1)
        left = { is: 'not', of: { is: 'binary', operator: 'in', left, right } }
        continue
      }
      const operator = this.#take(...operators)
      if (operator === undefined) return left
      left = { is: 'binary', operator, left, right: this.#binary(level + 1) }
    }
  }

  #unary(): Expression {
    if (this.#take('-') !== undefined) return { is: 'negative', of: this.#unary() }
    let node = this.#primary()
    for (;;) {
      if (this.#take('.') !== undefined) {
        const { kind, text } = this.#next
        if (kind !== 'name' && kind !== 'number') throw this.#syntaxError()
        this.#at += 1
        const value = kind === 'number' ? Number(text) : text
        node = { is: 'member', of: node, at: { is: 'value', value } }
      } else if (this.#take('[') !== undefined) {
        node = { is: 'member', of: node, at: this.#choice() }
        this.#expect(']')
      } else if (this.#take('(') !== undefined) {
        node = { is: 'call', of: node, ...this.#arguments() }
      } else if (this.#take('|') !== undefined) {
        const name = this.#word()
        const given = this.#take('(') === undefined ? NO_ARGUMENTS : this.#arguments()
        node = { is: 'filter', of: node, name, ...given }
      } else if (this.#take('is') !== undefined) {
        const isNot = this.#take('not') !== undefined
        const name = this.#word()
        const given = this.#take('(') === undefined ? NO_ARGUMENTS : this.#arguments()
        const test: Expression = { is: 'test', of: node, name, ...given }
        node = isNot ? { is: 'not', of: test } : test
      } else return node
    }
  }

  /** Parses a name that may contain dots, such as `community.general.json_query`. */
  #word(): string {
    const words: string[] = []
    do {
      const { kind, text } = this.#next
      if (kind !== 'name') throw this.#syntaxError()
      this.#at += 1
      words.push(text)
    } while (this.#take('.') !== undefined)
    return words.join('.')
  }

  #arguments(): CallArguments {
    const given: Expression[] = []
    const named: { [name: string]: Expression } = {}
    while (this.#take(')') === undefined) {
      const isNamed = this.#next.kind === 'name' && this.#tokens[this.#at + 1]?.text === '='
      if (isNamed) {
        const name = this.#word()
        this.#expect('=')
        named[name] = this.#choice()
      } else given.push(this.#choice())
      if (this.#next.text !== ')') this.#expect(',')
    }
    return { given, named }
  }

  #primary(): Expression {
    const { kind, text } = this.#next
    if (kind === 'end') throw this.#syntaxError()
    this.#at += 1
    if (kind === 'text') {
      // Jinja concatenates adjacent string literals.
      let value = text
      for (; this.#next.kind === 'text'; this.#at++) value += this.#next.text
      return { is: 'value', value }
    }
    if (kind === 'number') return { is: 'value', value: Number(text) }
    if (kind === 'name')
      return Object.hasOwn(CONSTANTS, text)
        ? { is: 'value', value: CONSTANTS[text] as boolean | null }
        : { is: 'name', name: text }
    if (text === '(') {
      const inner = this.#choice()
      this.#expect(')')
      return inner
    }
    if (text === '[') {
      const items: Expression[] = []
      while (this.#take(']') === undefined) {
        items.push(this.#choice())
        if (this.#next.text !== ']') this.#expect(',')
      }
      return { is: 'list', items }
    }
    if (text !== '{') throw this.#syntaxError()
    const entries: (readonly [Expression, Expression])[] = []
    while (this.#take('}') === undefined) {
      const key = this.#choice()
      this.#expect(':')
      entries.push([key, this.#choice()])
      if (this.#next.text !== '}') this.#expect(',')
    }
    return { is: 'map', entries }
  }
}

const NO_ARGUMENTS: CallArguments = { given: [], named: {} }

const OPERATORS_BY_PRECEDENCE: readonly (readonly string[])[] = [
  ['or'],
  ['and'],
  ['not'],
  ['==', '!=', '<', '>', '<=', '>=', 'in'],
  ['+', '-'],
  ['~'],
  ['*', '/', '//', '%'],
]
