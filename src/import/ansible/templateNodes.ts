import { rejectUrlPassword } from './secretValues.ts'
import { UnsupportedError } from './unsupported.ts'

/** A node of a Jinja template, with whitespace control already applied. */
export type TemplateNode =
  | { readonly is: 'text'; readonly text: string }
  | { readonly is: 'print'; readonly expression: string }
  | {
      readonly is: 'if'
      readonly branches: readonly { readonly when: string; readonly body: readonly TemplateNode[] }[]
      readonly otherwise?: readonly TemplateNode[]
    }
  | {
      readonly is: 'for'
      readonly names: readonly string[]
      readonly of: string
      readonly body: readonly TemplateNode[]
      readonly otherwise: readonly TemplateNode[]
    }
  | { readonly is: 'include'; readonly name: string }
  | { readonly is: 'macro'; readonly signature: string; readonly body: readonly TemplateNode[] }
  | { readonly is: 'set'; readonly name: string; readonly to: string }

type Token =
  | { readonly text: string }
  | { readonly print: string }
  | { readonly tag: string; readonly rest: string }

export interface WhitespaceOptions {
  /** Jinja's `trim_blocks` option: drops the newline after a `{% … %}` tag. Ansible enables it by default. */
  readonly trimBlocks: boolean
  /** Jinja's `lstrip_blocks` option: drops the indentation before a `{% … %}` tag. */
  readonly lstripBlocks: boolean
}

const DEFAULT_WHITESPACE: WhitespaceOptions = { trimBlocks: true, lstripBlocks: false }

/** Returns the offset of the closing `}}`, skipping any inside string literals and maps. */
function findExpressionEnd(text: string, from: number): number {
  const stringOrBrace = /'(?:[^'\\]|\\[^])*'|"(?:[^"\\]|\\[^])*"|[{}]/g
  stringOrBrace.lastIndex = from
  let depth = 0
  for (let match = stringOrBrace.exec(text); match !== null; match = stringOrBrace.exec(text)) {
    if (depth === 0 && text.startsWith('}}', match.index)) return match.index
    if (match[0] === '{') depth += 1
    if (match[0] === '}') depth -= 1
  }
  throw new UnsupportedError("a '{{' without '}}'")
}

function tokenizeTemplate(source: string, { trimBlocks, lstripBlocks }: WhitespaceOptions): readonly Token[] {
  const tokens: Token[] = []
  let position = 0
  let isStripped = false
  const add = (text: string): void => {
    const trimmed = isStripped ? text.trimStart() : text
    isStripped = false
    if (trimmed !== '') tokens.push({ text: trimmed })
  }
  /** Applies whitespace control after a tag and returns the offset at which the text continues. */
  const skipAfterTag = (end: number, mark: string | undefined, isStatement: boolean): number => {
    isStripped = mark === '-'
    return isStatement && trimBlocks && mark === '' && source[end] === '\n' ? end + 1 : end
  }
  while (position < source.length) {
    const tagOpening = /\{([{%#])([-+]?)/g
    tagOpening.lastIndex = position
    const open = tagOpening.exec(source)
    if (open === null) {
      add(source.slice(position))
      break
    }
    const before = source.slice(position, open.index)
    const indent = /(?<=^|\n)[ \t]*$/.exec(source.slice(Math.max(0, position - 1), open.index))
    const stripsIndent = lstripBlocks && open[1] !== '{' && open[2] === ''
    const indentLength =
      stripsIndent && indent !== null && indent[0].length <= before.length ? indent[0].length : 0
    add(open[2] === '-' ? before.trimEnd() : before.slice(0, before.length - indentLength))
    const from = open.index + open[0].length
    if (open[1] === '{') {
      const end = findExpressionEnd(source, from)
      const stripsAfter = source[end - 1] === '-'
      tokens.push({ print: source.slice(from, stripsAfter ? end - 1 : end) })
      position = skipAfterTag(end + 2, stripsAfter ? '-' : '', false)
      continue
    }
    const close = open[1] === '%' ? /([-+]?)%\}/g : /([-+]?)#\}/g
    close.lastIndex = from
    const end = close.exec(source)
    if (end === null) throw new UnsupportedError(`a '${open[0]}' is never closed`)
    position = skipAfterTag(end.index + end[0].length, end[1], true)
    if (open[1] === '#') continue
    const [, tag = '', rest = ''] = /^\s*(\w+)\s*([^]*?)\s*$/.exec(source.slice(from, end.index)) ?? []
    if (tag !== 'raw') {
      tokens.push({ tag, rest })
      continue
    }
    const raw = /\{%[-+]?\s*endraw\s*([-+]?)%\}/g
    raw.lastIndex = end.index + end[0].length
    const last = raw.exec(source)
    if (last === null) throw new UnsupportedError("a 'raw' block has no 'endraw'")
    tokens.push({ text: source.slice(end.index + end[0].length, last.index) })
    position = skipAfterTag(last.index + last[0].length, last[1], true)
  }
  return tokens
}

export function parseTemplate(source: string, options = DEFAULT_WHITESPACE): readonly TemplateNode[] {
  rejectUrlPassword(source)
  const tokens = tokenizeTemplate(source, options)
  let position = 0
  /** Parses nodes up to one of the given end tags and returns that tag. */
  const parseBody = (nodes: TemplateNode[], ends: readonly string[]): string => {
    for (;;) {
      const token = tokens[position++]
      if (token === undefined) {
        if (ends.length > 0) throw new UnsupportedError(`a Jinja block has no '${ends.at(-1) ?? ''}'`)
        return ''
      }
      if ('text' in token) nodes.push({ is: 'text', text: token.text })
      else if ('print' in token) nodes.push({ is: 'print', expression: token.print })
      else if (ends.includes(token.tag)) {
        position -= 1
        return token.tag
      } else if (token.tag === 'block') {
        // Template inheritance is not supported, so a Jinja `block` tag simply prints its body.
        parseBody(nodes, ['endblock'])
        position += 1
      } else nodes.push(parseStatement(token.tag, token.rest))
    }
  }
  const consumeTagArguments = (): string => {
    const token = tokens[position++]
    return token !== undefined && 'rest' in token ? token.rest : ''
  }
  const parseStatement = (tag: string, rest: string): TemplateNode => {
    if (tag === 'if') {
      const branches: { when: string; body: TemplateNode[] }[] = [{ when: rest, body: [] }]
      for (;;) {
        const end = parseBody(branches.at(-1)?.body ?? [], ['elif', 'else', 'endif'])
        const condition = consumeTagArguments()
        if (end === 'elif') branches.push({ when: condition, body: [] })
        else if (end === 'endif') return { is: 'if', branches }
        else {
          const otherwise: TemplateNode[] = []
          parseBody(otherwise, ['endif'])
          consumeTagArguments()
          return { is: 'if', branches, otherwise }
        }
      }
    }
    if (tag === 'for') {
      const [, names = '', of = ''] = /^\(?(\w+(?:\s*,\s*\w+)*)\)?\s+in\s+([^]+)$/.exec(rest) ?? []
      if (of === '') throw new UnsupportedError(`'for ${rest}'`)
      const body: TemplateNode[] = []
      const otherwise: TemplateNode[] = []
      if (parseBody(body, ['else', 'endfor']) === 'else') {
        position += 1
        parseBody(otherwise, ['endfor'])
      }
      position += 1
      return { is: 'for', names: names.split(/\s*,\s*/), of, body, otherwise }
    }
    if (tag === 'macro') {
      const body: TemplateNode[] = []
      parseBody(body, ['endmacro'])
      position += 1
      return { is: 'macro', signature: rest, body }
    }
    if (tag === 'include') return { is: 'include', name: rest }
    const [, name, to] = tag === 'set' ? (/^(\w+)\s*=\s*([^]+)$/.exec(rest) ?? []) : []
    if (name !== undefined && to !== undefined) return { is: 'set', name, to }
    throw new UnsupportedError(`the statement '${tag}'`)
  }
  const nodes: TemplateNode[] = []
  parseBody(nodes, [])
  return nodes
}

export function getTrailingNewlines(text: string): string {
  return /\n*$/.exec(text)?.[0] ?? ''
}
