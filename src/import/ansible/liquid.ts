import type { Json } from '../../plan/step.ts'
import { isObject } from '../../plan/check.ts'
import { translateJinja } from './cel.ts'
import {
  inferKind,
  type CelValue,
  type NameResolver,
  toPrintable,
  requireDefined,
  toBoolean,
} from './celValue.ts'
import { type TemplateNode, parseTemplate } from './templateNodes.ts'
import { UnsupportedError } from './unsupported.ts'

export interface LiquidTemplate {
  readonly text: string
  /** Expressions that Liquid cannot evaluate. The step computes them and passes them in as variables. */
  readonly variables: { readonly [name: string]: string }
}

/** Converts a Jinja template to a Liquid template that produces the same output. */
export function convertTemplateToLiquid(
  source: string,
  names: NameResolver,
  trimBlocks = true,
): LiquidTemplate {
  const text = source.replaceAll('\r\n', '\n')
  if (text.startsWith('#jinja2:')) throw new UnsupportedError('a first line with settings for Jinja')
  const ends = /\n*$/.exec(text)?.[0].length ?? 0
  const nodes = parseTemplate(ends > 0 ? text.slice(0, -1) : text, trimBlocks)
  const writer = new LiquidWriter()
  return { text: writer.all(ensureTrailingNewlines(nodes, ends), names, false), variables: writer.variables }
}

/**
 * Ansible pads its output to end with as many newlines as the template. This adds the same padding, except to empty
 * output. Throws if the padding depends on a loop's iteration count.
 * @param before number of trailing newlines before these nodes, or undefined if there is no output yet
 */
function ensureTrailingNewlines(
  nodes: readonly TemplateNode[],
  wanted: number,
  before?: number,
): readonly TemplateNode[] {
  const last = nodes.at(-1)
  const now = countTrailingNewlines(nodes, before)
  if ([...now].every(count => count === undefined || count >= wanted)) return nodes
  const [only, ...more] = now
  if (more.length === 0) return [...nodes, { is: 'text', text: '\n'.repeat(wanted - (only ?? 0)) }]
  const [around, ...others] = countTrailingNewlines(nodes.slice(0, -1), before)
  if (last?.is !== 'if' || others.length > 0)
    throw new UnsupportedError('the end of the text depends on its values')
  const branches = last.branches.map(({ when, body }) => ({
    when,
    body: ensureTrailingNewlines(body, wanted, around),
  }))
  return [
    ...nodes.slice(0, -1),
    { is: 'if', branches, otherwise: ensureTrailingNewlines(last.otherwise ?? [], wanted, around) },
  ]
}

/** Returns every possible number of trailing newlines in the output. */
function countTrailingNewlines(
  nodes: readonly TemplateNode[],
  before: number | undefined,
): ReadonlySet<number | undefined> {
  const last = nodes.at(-1)
  if (last === undefined) return new Set([before])
  if (last.is === 'print') return new Set([0])
  const around = countTrailingNewlines(nodes.slice(0, -1), before)
  if (last.is === 'set') return around
  if (last.is === 'text') {
    const count = /\n*$/.exec(last.text)?.[0].length ?? 0
    return count < last.text.length
      ? new Set([count])
      : new Set([...around].map(newlines => (newlines ?? 0) + count))
  }
  const bodies =
    last.is === 'for' ? [last.body, []] : [...last.branches.map(({ body }) => body), last.otherwise ?? []]
  return new Set(
    bodies.flatMap(body => [...around].flatMap(newlines => [...countTrailingNewlines(body, newlines)])),
  )
}

/** Matches a variable path that is valid in both Liquid and CEL, such as 'vars.port'. */
const PATH = String.raw`[A-Za-z_]\w*(?:\.[A-Za-z_]\w*|\[(?:\d+|"[^"\\]*")\])*`
const WORD = String.raw`(?:${PATH}|"[^"\\]*"|-?\d+(?:\.\d+)?)`
const COMPARISON = String.raw`(?:${PATH}|${WORD} (?:==|!=|<|>|<=|>=) ${WORD})`
const PATH_PATTERN = new RegExp(`^${PATH}$`)
const AND_CHAIN_PATTERN = new RegExp(`^\\(?${COMPARISON}\\)?(?: && \\(?${COMPARISON}\\)?)*$`)
const OR_CHAIN_PATTERN = new RegExp(`^\\(?${COMPARISON}\\)?(?: \\|\\| \\(?${COMPARISON}\\)?)*$`)
const JOIN_CALL_PATTERN = new RegExp(String.raw`^(${PATH})\.join\(("[^"\\]*")\)$`)

class LiquidWriter {
  readonly variables: { [name: string]: string } = {}

  all(nodes: readonly TemplateNode[], around: NameResolver, isInLoop: boolean): string {
    let names = around
    return nodes
      .map(node => {
        if (node.is !== 'set') return this.#node(node, names, isInLoop)
        const [{ name, to }, known] = [node, names]
        if (isInLoop) throw new UnsupportedError("'set' within a statement")
        const meaning = translateJinja(to, known)
        names = lookup => (lookup === name ? meaning : known(lookup))
        return ''
      })
      .join('')
  }

  #node(node: Exclude<TemplateNode, { is: 'set' }>, names: NameResolver, isInLoop: boolean): string {
    if (node.is === 'text') return /\{[{%]/.test(node.text) ? `{% raw %}${node.text}{% endraw %}` : node.text
    if (node.is === 'print') {
      if (node.expression.trim() === 'ansible_managed') return 'Ansible managed'
      const translated = toPrintable(translateJinja(node.expression, names))
      if ((translated.values ?? []).some(value => typeof value === 'string' && value.endsWith('\n')))
        throw new UnsupportedError(`'${node.expression.trim()}' ends with a line end`)
      const [, known] = /^(?:"([^"\\{]*)"|\d+)$/.exec(translated.cel) ?? []
      if (known !== undefined || /^\d+$/.test(translated.cel)) return known ?? translated.cel
      const [, list, by] = JOIN_CALL_PATTERN.exec(translated.cel) ?? []
      if (isInLoop && list !== undefined) return `{{ ${list} | join: ${by ?? ''} }}`
      return `{{ ${PATH_PATTERN.test(translated.cel) ? translated.cel : this.#variable(node.expression, translated, isInLoop)} }}`
    }
    return node.is === 'if' ? this.#choice(node, names, isInLoop) : this.#loop(node, names, isInLoop)
  }

  #choice(
    { branches, otherwise = [] }: TemplateNode & { is: 'if' },
    names: NameResolver,
    isInLoop: boolean,
  ): string {
    let text = ''
    for (const { when, body } of branches) {
      const translated = toBoolean(translateJinja(when, names))
      if (translated.cel === 'false') continue
      if (translated.cel === 'true') {
        const always = this.#body(body, names, isInLoop)
        return text === '' ? always : `${text}{% else %}${always}{% endif %}`
      }
      text += `{% ${text === '' ? 'if' : 'elsif'} ${this.#condition(when, translated, isInLoop)} %}${this.#body(body, names, isInLoop)}`
    }
    const last = this.#body(otherwise, names, isInLoop)
    if (text === '') return last
    return `${text}${otherwise.length === 0 ? '' : `{% else %}${last}`}{% endif %}`
  }

  /** Rejects `set` inside a block, because Jinja and Liquid scope it differently. */
  #body(nodes: readonly TemplateNode[], names: NameResolver, isInLoop: boolean): string {
    if (nodes.some(({ is }) => is === 'set')) throw new UnsupportedError("'set' within a statement")
    return this.all(nodes, names, isInLoop)
  }

  #condition(source: string, translated: CelValue, isInLoop: boolean): string {
    const { cel } = translated
    const [, not] = /^!(.*)$/.exec(cel) ?? []
    if (not !== undefined && PATH_PATTERN.test(not)) return `${not} == false`
    if (AND_CHAIN_PATTERN.test(cel) || OR_CHAIN_PATTERN.test(cel)) return toLiquidCondition(cel)
    return this.#variable(source, translated, isInLoop)
  }

  #loop(
    { names: loopVariables, of, body }: TemplateNode & { is: 'for' },
    names: NameResolver,
    isInLoop: boolean,
  ): string {
    const [, map] = /^([^]+)\.items\(\)$/.exec(of) ?? []
    const list = requireDefined(translateJinja(map ?? of, names))
    const [first = '', second] = loopVariables
    if (list.cel === '[]') return ''
    if (
      inferKind(list) !== (map === undefined ? 'list' : 'map') ||
      (second === undefined) !== (map === undefined)
    )
      throw new UnsupportedError(`a loop over '${of}'`)
    const items = (list.values ?? []).flatMap((value): readonly Json[] =>
      Array.isArray(value) ? (value as readonly Json[]) : isObject(value) ? Object.entries(value) : [],
    )
    const name = second === undefined ? first : 'pair'
    const at = (i: number): readonly Json[] => items.map(item => (item as readonly Json[])[i] ?? null)
    const inner: NameResolver = lookup => {
      if (lookup === 'loop') return { cel: 'forloop', values: [SAMPLE_LOOP_OBJECT] }
      if (second === undefined) return lookup === first ? { cel: first, values: items } : names(lookup)
      if (lookup === first) return { cel: 'pair[0]', values: at(0) }
      return lookup === second ? { cel: 'pair[1]', values: at(1) } : names(lookup)
    }
    const source = PATH_PATTERN.test(list.cel) ? list.cel : this.#variable(of, list, isInLoop)
    return `{% for ${name} in ${source} %}${this.#body(body, inner, true)}{% endfor %}`
  }

  /** Moves an expression into a step variable. Not possible inside a loop, whose variables exist only in the template. */
  #variable(source: string, { cel }: CelValue, isInLoop: boolean): string {
    if (isInLoop) throw new UnsupportedError(`'${source.trim()}' within a loop`)
    const words = source
      .replaceAll(/\W+/g, '_')
      .replaceAll(/^_+|_+$/g, '')
      .slice(0, 40)
    const name = /^(\d|host$|hosts$|machine$|vars$|roles$|item$|facts$|$)/.test(words) ? `v_${words}` : words
    const value = `\${{ ${cel} }}`
    if ((this.variables[name] ?? value) !== value) throw new UnsupportedError(`two meanings of '${name}'`)
    this.variables[name] = value
    return name
  }
}

/** Dropping parentheses is safe because the condition uses only `&&` or only `||`. */
function toLiquidCondition(cel: string): string {
  return cel.replaceAll(/"[^"]*"|[()]|&&|\|\|/g, sign => LIQUID_OPERATORS[sign] ?? sign)
}

const LIQUID_OPERATORS: { readonly [sign: string]: string } = { '(': '', ')': '', '&&': 'and', '||': 'or' }

const SAMPLE_LOOP_OBJECT = { index: 1, index0: 0, first: true, last: true, length: 1 }
