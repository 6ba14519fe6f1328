import type { Json } from '../../../plan/step.ts'
import { isObject } from '../../../plan/check.ts'
import { meaningOf } from './cel.ts'
import { kindOf, type Meaning, type Names, printed, there, truthOf } from './meaning.ts'
import { type Node, nodesOf } from './templateNodes.ts'
import { Untold } from './untold.ts'

export interface Translated {
  readonly text: string
  /** Expressions that Liquid cannot evaluate. The step computes them and passes them in as variables. */
  readonly variables: { readonly [name: string]: string }
}

/** Converts a Jinja template to a Liquid template that produces the same output. */
export function liquidOf(source: string, names: Names, trimBlocks = true): Translated {
  const text = source.replaceAll('\r\n', '\n')
  if (text.startsWith('#jinja2:')) throw new Untold('a first line with settings for Jinja')
  const ends = /\n*$/.exec(text)?.[0].length ?? 0
  const nodes = nodesOf(ends > 0 ? text.slice(0, -1) : text, trimBlocks)
  const writer = new Writer()
  return { text: writer.all(ended(nodes, ends), names, false), variables: writer.variables }
}

/**
 * Ansible pads its output to end with as many newlines as the template. This adds the same padding, except to empty
 * output. Throws if the padding depends on a loop's iteration count.
 * @param before number of trailing newlines before these nodes, or undefined if there is no output yet
 */
function ended(nodes: readonly Node[], wanted: number, before?: number): readonly Node[] {
  const last = nodes.at(-1)
  const now = endsOf(nodes, before)
  if ([...now].every(count => count === undefined || count >= wanted)) return nodes
  const [only, ...more] = now
  if (more.length === 0) return [...nodes, { is: 'text', text: '\n'.repeat(wanted - (only ?? 0)) }]
  const [around, ...others] = endsOf(nodes.slice(0, -1), before)
  if (last?.is !== 'if' || others.length > 0) throw new Untold('the end of the text depends on its values')
  const branches = last.branches.map(({ when, body }) => ({ when, body: ended(body, wanted, around) }))
  return [
    ...nodes.slice(0, -1),
    { is: 'if', branches, otherwise: ended(last.otherwise ?? [], wanted, around) },
  ]
}

/** Returns every possible number of trailing newlines in the output. */
function endsOf(nodes: readonly Node[], before: number | undefined): ReadonlySet<number | undefined> {
  const last = nodes.at(-1)
  if (last === undefined) return new Set([before])
  if (last.is === 'print') return new Set([0])
  const around = endsOf(nodes.slice(0, -1), before)
  if (last.is === 'set') return around
  if (last.is === 'text') {
    const count = /\n*$/.exec(last.text)?.[0].length ?? 0
    return count < last.text.length
      ? new Set([count])
      : new Set([...around].map(newlines => (newlines ?? 0) + count))
  }
  const bodies =
    last.is === 'for' ? [last.body, []] : [...last.branches.map(({ body }) => body), last.otherwise ?? []]
  return new Set(bodies.flatMap(body => [...around].flatMap(newlines => [...endsOf(body, newlines)])))
}

/** Matches a variable path that is valid in both Liquid and CEL, such as 'vars.port'. */
const PATH = String.raw`[A-Za-z_]\w*(?:\.[A-Za-z_]\w*|\[(?:\d+|"[^"\\]*")\])*`
const WORD = String.raw`(?:${PATH}|"[^"\\]*"|-?\d+(?:\.\d+)?)`
const COMPARISON = String.raw`(?:${PATH}|${WORD} (?:==|!=|<|>|<=|>=) ${WORD})`
const isPath = new RegExp(`^${PATH}$`)
const isAll = new RegExp(`^\\(?${COMPARISON}\\)?(?: && \\(?${COMPARISON}\\)?)*$`)
const isAny = new RegExp(`^\\(?${COMPARISON}\\)?(?: \\|\\| \\(?${COMPARISON}\\)?)*$`)
const isJoined = new RegExp(String.raw`^(${PATH})\.join\(("[^"\\]*")\)$`)

class Writer {
  readonly variables: { [name: string]: string } = {}

  all(nodes: readonly Node[], around: Names, isInLoop: boolean): string {
    let names = around
    return nodes
      .map(node => {
        if (node.is !== 'set') return this.#node(node, names, isInLoop)
        const [{ name, to }, known] = [node, names]
        if (isInLoop) throw new Untold("'set' within a statement")
        const meaning = meaningOf(to, known)
        names = lookup => (lookup === name ? meaning : known(lookup))
        return ''
      })
      .join('')
  }

  #node(node: Exclude<Node, { is: 'set' }>, names: Names, isInLoop: boolean): string {
    if (node.is === 'text') return /\{[{%]/.test(node.text) ? `{% raw %}${node.text}{% endraw %}` : node.text
    if (node.is === 'print') {
      if (node.expression.trim() === 'ansible_managed') return 'Ansible managed'
      const translated = printed(meaningOf(node.expression, names))
      if ((translated.values ?? []).some(value => typeof value === 'string' && value.endsWith('\n')))
        throw new Untold(`'${node.expression.trim()}' ends with a line end`)
      const [, known] = /^(?:"([^"\\{]*)"|\d+)$/.exec(translated.cel) ?? []
      if (known !== undefined || /^\d+$/.test(translated.cel)) return known ?? translated.cel
      const [, list, by] = isJoined.exec(translated.cel) ?? []
      if (isInLoop && list !== undefined) return `{{ ${list} | join: ${by ?? ''} }}`
      return `{{ ${isPath.test(translated.cel) ? translated.cel : this.#variable(node.expression, translated, isInLoop)} }}`
    }
    return node.is === 'if' ? this.#choice(node, names, isInLoop) : this.#loop(node, names, isInLoop)
  }

  #choice({ branches, otherwise = [] }: Node & { is: 'if' }, names: Names, isInLoop: boolean): string {
    let text = ''
    for (const { when, body } of branches) {
      const translated = truthOf(meaningOf(when, names))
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
  #body(nodes: readonly Node[], names: Names, isInLoop: boolean): string {
    if (nodes.some(({ is }) => is === 'set')) throw new Untold("'set' within a statement")
    return this.all(nodes, names, isInLoop)
  }

  #condition(source: string, translated: Meaning, isInLoop: boolean): string {
    const { cel } = translated
    const [, not] = /^!(.*)$/.exec(cel) ?? []
    if (not !== undefined && isPath.test(not)) return `${not} == false`
    if (isAll.test(cel) || isAny.test(cel)) return inLiquid(cel)
    return this.#variable(source, translated, isInLoop)
  }

  #loop({ names: loopVariables, of, body }: Node & { is: 'for' }, names: Names, isInLoop: boolean): string {
    const [, map] = /^([^]+)\.items\(\)$/.exec(of) ?? []
    const list = there(meaningOf(map ?? of, names))
    const [first = '', second] = loopVariables
    if (list.cel === '[]') return ''
    if (
      kindOf(list) !== (map === undefined ? 'list' : 'map') ||
      (second === undefined) !== (map === undefined)
    )
      throw new Untold(`a loop over '${of}'`)
    const items = (list.values ?? []).flatMap((value): readonly Json[] =>
      Array.isArray(value) ? (value as readonly Json[]) : isObject(value) ? Object.entries(value) : [],
    )
    const name = second === undefined ? first : 'pair'
    const at = (i: number): readonly Json[] => items.map(item => (item as readonly Json[])[i] ?? null)
    const inner: Names = lookup => {
      if (lookup === 'loop') return { cel: 'forloop', values: [LOOP] }
      if (second === undefined) return lookup === first ? { cel: first, values: items } : names(lookup)
      if (lookup === first) return { cel: 'pair[0]', values: at(0) }
      return lookup === second ? { cel: 'pair[1]', values: at(1) } : names(lookup)
    }
    const source = isPath.test(list.cel) ? list.cel : this.#variable(of, list, isInLoop)
    return `{% for ${name} in ${source} %}${this.#body(body, inner, true)}{% endfor %}`
  }

  /** Moves an expression into a step variable. Not possible inside a loop, whose variables exist only in the template. */
  #variable(source: string, { cel }: Meaning, isInLoop: boolean): string {
    if (isInLoop) throw new Untold(`'${source.trim()}' within a loop`)
    const words = source
      .replaceAll(/\W+/g, '_')
      .replaceAll(/^_+|_+$/g, '')
      .slice(0, 40)
    const name = /^(\d|host$|hosts$|machine$|vars$|roles$|item$|facts$|$)/.test(words) ? `v_${words}` : words
    const value = `\${{ ${cel} }}`
    if ((this.variables[name] ?? value) !== value) throw new Untold(`two meanings of '${name}'`)
    this.variables[name] = value
    return name
  }
}

/** Dropping parentheses is safe because the condition uses only `&&` or only `||`. */
function inLiquid(cel: string): string {
  return cel.replaceAll(/"[^"]*"|[()]|&&|\|\|/g, sign => SIGNS[sign] ?? sign)
}

const SIGNS: { readonly [sign: string]: string } = { '(': '', ')': '', '&&': 'and', '||': 'or' }

const LOOP = { index: 1, index0: 0, first: true, last: true, length: 1 }
