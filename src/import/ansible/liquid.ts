import { createFieldOnlyValue } from './builtins.ts'
import { toCelCondition, translateExpression, translateJinja } from './cel.ts'
import { type CelValue, requireOperand, requireStandaloneValue, stringifyValue } from './celValue.ts'
import { type Expression, parseJinjaExpression } from './expression.ts'
import { bindLoopNames, translateLoopSource } from './forLoops.ts'
import { bindMacroArguments, type Macro, parseMacro } from './macros.ts'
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
  string bool bytes map type optional cel dyn google null_type pair one other member h x at`.split(/\s+/)

const MAX_INCLUDE_DEPTH = 10

const LOOP_MEMBERS: { readonly [name: string]: string } = { revindex: 'rindex', revindex0: 'rindex0' }

function translateLoopField({ constant }: CelValue): CelValue {
  const name = stringifyValue(constant)
  if (!/^((rev)?index0?|length|first|last)$/.test(name)) throw new UnsupportedError(`'loop.${name}'`)
  return { cel: `forloop.${LOOP_MEMBERS[name] ?? name}`, kind: /first|last/.test(name) ? 'truth' : 'number' }
}

/** Converts a Jinja template to Liquid. Expressions that Liquid lacks are computed by runbook's own `{% let %}` tag. */
export function convertTemplateToLiquid(source: string, scope: Scope, defaults: WhitespaceOptions): string {
  const unixSource = source.replaceAll('\r\n', '\n')
  const [header = '', settings] = /^#jinja2:(.*)\n/.exec(unixSource) ?? []
  const body = unixSource.slice(header.length)
  const options = { ...defaults, ...(settings !== undefined && parseJinjaHeaderOptions(settings)) }
  const nodes = parseTemplate(body.replace(/\n$/, ''), options)
  const liquid = new LiquidWriter(options).writeScope(nodes, scope)
  // Ansible counts trailing newlines before it converts CRLF to LF, so the original source limits the count.
  const newlinesKeptByAnsible = Math.min(getTrailingNewlines(body).length, getTrailingNewlines(source).length)
  return liquid + writeMissingFinalNewlines(nodes.at(-1), newlinesKeptByAnsible)
}

/** Restores the template's trailing newlines in its output. Jinja drops the last newline, but Ansible adds it back. */
function writeMissingFinalNewlines(lastNode: TemplateNode | undefined, wantedCount: number): string {
  if (wantedCount === 0) return ''
  const finalText = lastNode?.is === 'text' ? lastNode.text : ''
  const isEndKnownBeforeRendering = /[^\n]/.test(finalText)
  if (!isEndKnownBeforeRendering) return `{% newlines ${wantedCount} %}`
  return '\n'.repeat(Math.max(0, wantedCount - getTrailingNewlines(finalText).length))
}

function parseJinjaHeaderOptions(settings: string): Partial<WhitespaceOptions> {
  return Object.fromEntries(
    settings.split(',').map(setting => {
      const [, name, value] = /^\s*(trim|lstrip)_blocks\s*:\s*(True|False|"[Tt]rue")\s*$/.exec(setting) ?? []
      if (name === undefined)
        throw new UnsupportedError(`the setting '${setting.trim()}' in the '#jinja2:' line is not supported`)
      return [`${name}Blocks`, value !== 'False']
    }),
  )
}

class LiquidWriter {
  readonly #options: WhitespaceOptions
  readonly #taken = new Set(RESERVED)
  readonly #macros = new Map<string, Macro>()
  /** The Liquid variables that were initialized with a list literal, as in `{% set a = [] %}`. Only these support `append`. */
  readonly #ownLists = new Set<string>()
  /** The template's top-level variables. A macro can see them, but cannot see the local variables of its caller. */
  #globals: Scope['fields']['locals'] = new Map()
  #depth = 0

  constructor(options: WhitespaceOptions) {
    this.#options = options
  }

  /**
   * Converts a Jinja template or loop body to Liquid.
   * Variables that are set inside an `if` are declared at the top, because Jinja keeps them visible after the `if`.
   */
  writeScope(nodes: readonly TemplateNode[], around: Scope): string {
    let scope = around
    let text = ''
    const variables = new Map<string, string>()
    for (const name of new Set(nodes.flatMap(node => (node.is === 'if' ? listAssignedNames(node) : [])))) {
      const variable = this.#allocate(name)
      const { cel, definedIf, onUse } = around.resolve(name)
      onUse?.('guarded')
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
      if (this.#depth === 0 && !scope.fields.locals.has('loop')) this.#globals = scope.fields.locals
      switch (node.is) {
        case 'text':
          return /\{([{%]|$)/.test(node.text) ? `{% raw %}${node.text}{% endraw %}` : node.text
        case 'print':
          return this.#writePrint(parseJinjaExpression(node.expression), scope)
        case 'macro': {
          const macro = parseMacro(node)
          this.#macros.set(macro.name, macro)
          return ''
        }
        case 'if':
          return this.#writeChoice(node, scope, shared)
        case 'for':
          return this.#writeLoop(node, scope)
        case 'include':
          return this.#writeInclude(node.name, scope)
        case 'set': {
          const expression = parseJinjaExpression(node.to)
          const append = this.#writeAppend(expression, scope)
          if (append !== undefined) return append
          const { cel, isSecret } = requireStandaloneValue(translateExpression(expression, scope))
          // `{% set b = a %}` shares one list in Jinja, but not in Liquid. So `a.append(…)` is no longer supported.
          this.#ownLists.delete(cel)
          const variable = shared.get(node.name) ?? this.#allocate(node.name)
          this.#ownLists[expression.is === 'list' && node.to.startsWith('[') ? 'add' : 'delete'](variable)
          if (!shared.has(node.name))
            scope = scope
              .bindToValue(variable, cel)
              .withLocal(node.name, { cel: variable, ...(isSecret && { isSecret }) })
          return writeLet(variable, cel)
        }
      }
    })
    return parts.join('')
  }

  /** Converts a Jinja `{{ … }}` tag to Liquid. If the expression calls a macro, the macro's body is inlined. */
  #writePrint(expression: Expression, scope: Scope): string {
    const macro =
      expression.is === 'call' && expression.of.is === 'name' && this.#macros.get(expression.of.name)
    if (!macro) {
      const value = requireStandaloneValue(translateExpression(expression, scope))
      return (value.pieces ?? [value]).map(piece => writeLiquidOutputTag(piece)).join('')
    }
    if (this.#depth > MAX_INCLUDE_DEPTH) throw new UnsupportedError(`the macro '${macro.name}' calls itself`)
    let text = ''
    let inner = scope.with({ locals: this.#globals })
    for (const [name, value] of bindMacroArguments(macro, expression, scope)) {
      // If the argument reads the caller's `forloop`, save it in a variable first. A loop inside the macro would shadow
      // `forloop`.
      const variable = value.cel.includes('forloop') ? this.#allocate(name) : undefined
      if (variable !== undefined) text += writeLet(variable, value.cel)
      inner = inner.withLocal(name, variable === undefined ? value : { cel: variable })
    }
    this.#depth += 1
    text += this.writeScope(macro.body, inner)
    this.#depth -= 1
    return text
  }

  /** Converts `list.append(x)`. Returns undefined for any other expression. */
  #writeAppend(call: Expression, scope: Scope): string | undefined {
    if (call.is !== 'call' || call.of.is !== 'member' || call.of.at.is !== 'value') return undefined
    const [item] = call.given
    if (call.of.at.value !== 'append' || item === undefined) return undefined
    const { cel } = translateExpression(call.of.of, scope)
    if (!this.#ownLists.has(cel)) return undefined
    return writeLet(cel, `flatten([${cel}, [${requireOperand(translateExpression(item, scope)).cel}]], 1)`)
  }

  #writeChoice(
    { branches, otherwise = [] }: TemplateNode & { is: 'if' },
    scope: Scope,
    shared: ReadonlyMap<string, string>,
  ): string {
    const [first, ...others] = branches
    if (first === undefined) return this.#writeNodes(otherwise, scope, shared)
    // `{% if list.append(x) %}{% endif %}` is a Jinja idiom for appending to a list. Its condition is always false.
    const append = this.#writeAppend(parseJinjaExpression(first.when), scope)
    const asked = append === undefined ? translateJinja(first.when, scope) : undefined
    const condition = asked ? toCelCondition(asked, asked.isSecret && scope) : 'false'
    if (condition === 'true') return this.#writeNodes(first.body, scope, shared)
    const uncertain = scope.with({ isUnconditional: false })
    const body = condition === 'false' ? '' : this.#writeNodes(first.body, uncertain, shared)
    const rest = this.#writeChoice({ is: 'if', branches: others, otherwise }, uncertain, shared)
    if (condition === 'false') return (append ?? '') + rest
    return `${writeLet('holds', condition)}{% if holds %}${body}${rest === '' ? '' : `{% else %}${rest}`}{% endif %}`
  }

  #writeLoop(node: TemplateNode & { is: 'for' }, scope: Scope): string {
    const { cel } = translateLoopSource(node, scope)
    const before = new Set(this.#taken)
    const variable = this.#allocate(node.names.join('_'))
    const inner = bindLoopNames(node.names, { cel: variable }, scope.bindToEachItem(variable, cel))
    const body = this.writeScope(node.body, inner.withLocal('loop', createFieldOnlyValue(translateLoopField)))
    const otherwise = node.otherwise.length === 0 ? '' : `{% else %}${this.writeScope(node.otherwise, scope)}`
    // Release this loop's variable names, so that the next loop can reuse them.
    for (const name of this.#taken) if (!before.has(name)) this.#taken.delete(name)
    const head = VARIABLE_PATH.test(cel)
      ? `{% for ${variable} in ${cel} %}`
      : `${writeLet('list', cel)}{% for ${variable} in list %}`
    return `${head}${body}${otherwise}{% endfor %}`
  }

  #writeInclude(source: string, scope: Scope): string {
    const { constant: name } = translateJinja(source, scope)
    const text = typeof name === 'string' ? scope.readFile(name, 'templates') : undefined
    if (text === undefined || this.#depth > MAX_INCLUDE_DEPTH)
      throw new UnsupportedError(`'include ${source}' cannot be read`)
    this.#depth += 1
    const nodes = parseTemplate(text.replaceAll('\r\n', '\n').replace(/\n$/, ''), this.#options)
    const liquid = this.writeScope(nodes, scope)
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
  if (mayBeOmitted) throw new UnsupportedError("'omit' is not supported in a template")
  const printsAsIs = kind === 'text' || kind === 'number'
  if (printsAsIs && constant !== undefined && !/[{}]/.test(stringifyValue(constant)))
    return stringifyValue(constant)
  if (VARIABLE_PATH.test(cel) && constant === undefined) return `{{ ${cel}${printsAsIs ? '' : ' | text'} }}`
  return `${writeLet('value', printsAsIs ? cel : `text(${cel})`)}{{ value }}`
}
