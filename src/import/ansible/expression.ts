import type { Json } from '../../plan/step.ts'
import { rejectUrlPassword } from './secretValues.ts'
import { type Token, tokenize } from './tokens.ts'
import { UnsupportedError } from './unsupported.ts'

/** Syntax tree of a Jinja expression. */
export type Expression =
  | { readonly is: 'value'; readonly value: string | number | boolean | null; readonly isFloat?: true }
  | { readonly is: 'name'; readonly name: string }
  | { readonly is: 'list'; readonly items: readonly Expression[] }
  | { readonly is: 'map'; readonly entries: readonly (readonly [Expression, Expression])[] }
  | { readonly is: 'member'; readonly of: Expression; readonly at: Expression; readonly hasDot?: true }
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
  | { readonly is: 'slice'; readonly of: Expression; readonly from: Expression; readonly to: Expression }
  | { readonly is: 'choice'; readonly when: Expression; readonly yes: Expression; readonly no?: Expression }

export interface CallArguments {
  readonly given: readonly Expression[]
  readonly named: { readonly [name: string]: Expression }
}

/** Limits that keep the recursive parser from overflowing the stack. Real expressions are far smaller. */
const MAX_LENGTH = 2_000
const MAX_DEPTH = 50

/** Parses a Jinja expression. Set `keepsBackslashes` inside YAML values, where Ansible does not treat backslashes as escapes. */
export function parseJinjaExpression(source: string, keepsBackslashes = false): Expression {
  if (source.length > MAX_LENGTH)
    throw new UnsupportedError(`an expression is too long (${source.length} characters)`)
  rejectUrlPassword(source)
  return new Parser(tokenize(source, keepsBackslashes), source.trim()).whole()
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
      node = { is: 'choice', when, yes, ...(this.#take('else') !== undefined && { no: this.#choice() }) }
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
    const isNegative = this.#take('-') !== undefined
    let node = this.#primary()
    // Unary minus binds more tightly than a filter, and less tightly than field access.
    if (isNegative) node = { is: 'negative', of: this.#postfix(node, false) }
    return this.#postfix(node, true)
  }

  #subscript(of: Expression): Expression {
    const from = this.#peek(':') ? NONE : this.#choice()
    if (this.#take(':') === undefined) return { is: 'member', of, at: from }
    return { is: 'slice', of, from, to: this.#peek(']') ? NONE : this.#choice() }
  }

  #peek(sign: string): boolean {
    return this.#next.kind === 'sign' && this.#next.text === sign
  }

  /** Parses the arguments of a Jinja test. A single argument needs no parentheses, as in `is divisibleby 3`. */
  #testArguments(): CallArguments {
    if (this.#take('(') !== undefined) return this.#arguments()
    const { kind, text } = this.#next
    const isArgument =
      kind === 'name'
        ? !/^(and|or|else|if|is|in|not)$/.test(text)
        : kind !== 'end' && (kind !== 'sign' || text === '[')
    return isArgument ? { given: [this.#postfix(this.#primary(), false)], named: {} } : NO_ARGUMENTS
  }

  #postfix(first: Expression, takesFilters: boolean): Expression {
    let node = first
    for (;;) {
      if (this.#take('.') !== undefined) {
        const { kind, text } = this.#next
        if (kind !== 'name' && kind !== 'number') throw this.#syntaxError()
        this.#at += 1
        const value = kind === 'number' ? Number(text) : text
        node = { is: 'member', of: node, at: { is: 'value', value }, hasDot: true }
      } else if (this.#take('[') !== undefined) {
        node = this.#subscript(node)
        this.#expect(']')
      } else if (this.#take('(') !== undefined) {
        node = { is: 'call', of: node, ...this.#arguments() }
      } else if (!takesFilters) return node
      else if (this.#take('|') !== undefined) {
        const name = this.#word()
        const given = this.#take('(') === undefined ? NO_ARGUMENTS : this.#arguments()
        node = { is: 'filter', of: node, name, ...given }
      } else if (this.#take('is') !== undefined) {
        const isNot = this.#take('not') !== undefined
        const name = this.#word()
        const test: Expression = { is: 'test', of: node, name, ...this.#testArguments() }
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
    return words.join('.').replace(/^ansible\.builtin\./, '')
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

  #items(end: string): readonly Expression[] {
    const items: Expression[] = []
    while (this.#take(end) === undefined) {
      items.push(this.#choice())
      if (!this.#peek(end)) this.#expect(',')
    }
    return items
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
    if (kind === 'number')
      return { is: 'value', value: Number(text), ...(text.includes('.') && { isFloat: true }) }
    if (kind === 'name')
      return Object.hasOwn(CONSTANTS, text)
        ? { is: 'value', value: CONSTANTS[text] as boolean | null }
        : { is: 'name', name: text }
    if (text === '(') {
      const inner = this.#choice()
      if (this.#take(',') !== undefined) return { is: 'list', items: [inner, ...this.#items(')')] }
      this.#expect(')')
      return inner
    }
    if (text === '[') return { is: 'list', items: this.#items(']') }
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

const NONE: Expression = { is: 'value', value: null }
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
