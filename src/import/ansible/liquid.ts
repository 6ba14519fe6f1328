import { toCelCondition, translateJinja } from './cel.ts'
import { type CelValue, requireStandaloneValue, stringifyValue } from './celValue.ts'
import { bindLoopNames, translateLoopSource } from './forLoops.ts'
import type { Scope } from './scope.ts'
import {
  parseTemplate,
  type TemplateNode,
  type WhitespaceOptions,
  getTrailingNewlines,
} from './templateNodes.ts'
import { UnsupportedError } from './unsupported.ts'

/** Matches variable paths such as `a.b[0]` that are valid in both Liquid and CEL. Liquid reserves `size`, `first` and `last`. */
const VARIABLE_PATH = /^(?!.*\.(size|first|last)\b)[A-Za-z_]\w*(\.[A-Za-z_]\w*|\[\d+\])*$/

/** Names that template variables must not use, because Liquid, CEL or this converter already uses them. */
const RESERVED =
  `host hosts machine vars roles item facts forloop value holds list empty blank nil null true false and or not contains in
  as break const continue else for function if import let loop namespace package return var void while int uint double
  string bool bytes map type optional cel dyn google null_type pair one other member h x`.split(/\s+/)

const MAX_INCLUDE_DEPTH = 10

const LOOP_MEMBERS: { readonly [name: string]: string } = { revindex: 'rindex', revindex0: 'rindex0' }

const LOOP: CelValue = {
  cel: '',
  member({ constant }) {
    const name = stringifyValue(constant)
    if (!/^((rev)?index0?|length|first|last)$/.test(name)) throw new UnsupportedError(`'loop.${name}'`)
    return {
      cel: `forloop.${LOOP_MEMBERS[name] ?? name}`,
      kind: /first|last/.test(name) ? 'truth' : 'number',
    }
  },
}

/** Converts a Jinja template to Liquid. Expressions that Liquid lacks are computed by runbook's own `{% let %}` tag. */
export function convertTemplateToLiquid(source: string, scope: Scope, defaults: WhitespaceOptions): string {
  const [header = '', settings] = /^#jinja2:(.*)\n/.exec(source.replaceAll('\r\n', '\n')) ?? []
  const text = source.replaceAll('\r\n', '\n').slice(header.length)
  const options = { ...defaults, ...(settings !== undefined && parseJinjaHeaderOptions(settings)) }
  const nodes = parseTemplate(text.replace(/\n$/, ''), options)
  const liquid = new LiquidWriter(options).writeScope(nodes, scope)
  // The output must end in at least as many newlines as the template. Jinja drops the last one, but Ansible adds it back.
  // Ansible counts them before it converts Windows line ends.
  const trailingNewlines = Math.min(getTrailingNewlines(text).length, getTrailingNewlines(source).length)
  const lastNode = nodes.at(-1)
  if (trailingNewlines === 0) return liquid
  if (lastNode?.is !== 'text' || !/[^\n]/.test(lastNode.text))
    return `${liquid}{% newlines ${trailingNewlines} %}`
  return liquid + '\n'.repeat(Math.max(0, trailingNewlines - getTrailingNewlines(lastNode.text).length))
}

function parseJinjaHeaderOptions(settings: string): Partial<WhitespaceOptions> {
  return Object.fromEntries(
    settings.split(',').map(setting => {
      const [, name, value] = /^\s*(trim|lstrip)_blocks\s*:\s*(True|False|"[Tt]rue")\s*$/.exec(setting) ?? []
      if (name === undefined) throw new UnsupportedError(`the setting '${setting.trim()}' in the first line`)
      return [`${name}Blocks`, value !== 'False']
    }),
  )
}

class LiquidWriter {
  readonly #options: WhitespaceOptions
  readonly #taken = new Set(RESERVED)
  #depth = 0

  constructor(options: WhitespaceOptions) {
    this.#options = options
  }

  /**
   * Converts a Jinja template or loop body to Liquid.
   * In Jinja, a variable set inside an `if` is still visible after it, so such variables are declared at the top.
   */
  writeScope(nodes: readonly TemplateNode[], around: Scope): string {
    let scope = around
    let text = ''
    const variables = new Map<string, string>()
    for (const name of new Set(nodes.flatMap(node => (node.is === 'if' ? listAssignedNames(node) : [])))) {
      const variable = this.#allocate(name)
      const { cel, definedIf, onUse } = around.resolve(name)
      onUse?.('test')
      text += writeLet(variable, definedIf === undefined ? cel : `${definedIf} ? dyn(${cel}) : null`)
      variables.set(name, variable)
      scope = scope.withLocal(name, {
        cel: variable,
        ...(definedIf !== undefined && { definedIf: `${variable} != null` }),
      })
    }
    return text + this.#writeNodes(nodes, scope, variables)
  }

  #allocate(name: string): string {
    let variable = name
    for (let i = 2; this.#taken.has(variable) || /^x\d+$/.test(variable); i++) variable = `${name}_${i}`
    this.#taken.add(variable)
    return variable
  }

  #writeNodes(nodes: readonly TemplateNode[], around: Scope, shared: ReadonlyMap<string, string>): string {
    let scope = around
    const parts = nodes.map(node => {
      switch (node.is) {
        case 'text':
          return /\{([{%]|$)/.test(node.text) ? `{% raw %}${node.text}{% endraw %}` : node.text
        case 'print':
          return writeLiquidOutputTag(requireStandaloneValue(translateJinja(node.expression, scope)))
        case 'if':
          return this.#writeChoice(node, scope, shared)
        case 'for':
          return this.#writeLoop(node, scope)
        case 'include':
          return this.#writeInclude(node.name, scope)
        case 'set': {
          const { cel, isSecret } = requireStandaloneValue(translateJinja(node.to, scope))
          const variable = shared.get(node.name) ?? this.#allocate(node.name)
          if (!shared.has(node.name))
            scope = scope
              .bind(variable, cel, false)
              .withLocal(node.name, { cel: variable, ...(isSecret && { isSecret }) })
          return writeLet(variable, cel)
        }
      }
    })
    return parts.join('')
  }

  #writeChoice(
    { branches, otherwise = [] }: TemplateNode & { is: 'if' },
    scope: Scope,
    shared: ReadonlyMap<string, string>,
  ): string {
    const [first, ...others] = branches
    if (first === undefined) return this.#writeNodes(otherwise, scope, shared)
    const condition = toCelCondition(translateJinja(first.when, scope))
    if (condition === 'true') return this.#writeNodes(first.body, scope, shared)
    const uncertain = scope.with({ isCertain: false })
    const body = condition === 'false' ? '' : this.#writeNodes(first.body, uncertain, shared)
    const rest = this.#writeChoice({ is: 'if', branches: others, otherwise }, uncertain, shared)
    if (condition === 'false') return rest
    return `${writeLet('holds', condition)}{% if holds %}${body}${rest === '' ? '' : `{% else %}${rest}`}{% endif %}`
  }

  #writeLoop(node: TemplateNode & { is: 'for' }, scope: Scope): string {
    const { cel } = translateLoopSource(node, scope)
    const before = new Set(this.#taken)
    const variable = this.#allocate(node.names.join('_'))
    const inner = bindLoopNames(node.names, { cel: variable }, scope.bind(variable, cel, true))
    const body = this.writeScope(node.body, inner.withLocal('loop', LOOP))
    const otherwise = node.otherwise.length === 0 ? '' : `{% else %}${this.writeScope(node.otherwise, scope)}`
    // Release this loop's variable names, so that the next loop can reuse them.
    for (const name of this.#taken) if (!before.has(name)) this.#taken.delete(name)
    const head = VARIABLE_PATH.test(cel)
      ? `{% for ${variable} in ${cel} %}`
      : `${writeLet('list', cel)}{% for ${variable} in list %}`
    return `${head}${body}${otherwise}{% endfor %}`
  }

  #writeInclude(source: string, scope: Scope): string {
    const { files, role } = scope.fields
    const { constant: name } = translateJinja(source, scope)
    const found = typeof name === 'string' ? files.find(name, 'templates', role) : undefined
    const text = found && files.read(found.path)
    if (text === undefined || this.#depth > MAX_INCLUDE_DEPTH)
      throw new UnsupportedError(`'include ${source}' cannot be read`)
    this.#depth += 1
    const liquid = this.writeScope(
      parseTemplate(text.replaceAll('\r\n', '\n').replace(/\n$/, ''), this.#options),
      scope,
    )
    this.#depth -= 1
    return liquid
  }
}

function listAssignedNames(node: TemplateNode): readonly string[] {
  if (node.is !== 'if') return node.is === 'set' ? [node.name] : []
  return [...node.branches.flatMap(({ body }) => body), ...(node.otherwise ?? [])].flatMap(listAssignedNames)
}

function writeLet(variable: string, cel: string): string {
  // Escape '%}' in string literals, because Liquid would take it for the end of the tag.
  return `{% let ${variable} = ${cel.replaceAll('%}', String.raw`%\u007d`)} %}`
}

/** Values other than strings and numbers go through runbook's `text` filter, which prints them as Jinja does. */
function writeLiquidOutputTag({ cel, constant, kind, mayBeOmitted }: CelValue): string {
  if (mayBeOmitted) throw new UnsupportedError("'omit' in a template")
  const printsAsIs = kind === 'text' || kind === 'number'
  if (printsAsIs && constant !== undefined && !/[{}]/.test(stringifyValue(constant)))
    return stringifyValue(constant)
  if (VARIABLE_PATH.test(cel) && constant === undefined) return `{{ ${cel}${printsAsIs ? '' : ' | text'} }}`
  return `${writeLet('value', printsAsIs ? cel : `text(${cel})`)}{{ value }}`
}
