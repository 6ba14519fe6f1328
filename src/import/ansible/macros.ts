import { translateExpression } from './cel.ts'
import type { CelValue } from './celValue.ts'
import { type CallArguments, type Expression, parseJinjaExpression } from './expression.ts'
import type { Scope } from './scope.ts'
import type { TemplateNode } from './templateNodes.ts'
import { UnsupportedError } from './unsupported.ts'

export interface Macro {
  readonly name: string
  readonly parameters: readonly (readonly [name: string, fallback: Expression | undefined])[]
  readonly body: readonly TemplateNode[]
}

/** The signature of a Jinja macro has the form of a call: `name(a, b=1)`. */
export function parseMacro({ signature, body }: TemplateNode & { is: 'macro' }): Macro {
  const call = parseJinjaExpression(signature)
  const getName = (node: Expression): string => {
    if (node.is !== 'name') throw new UnsupportedError(`the macro '${signature}'`)
    return node.name
  }
  if (call.is !== 'call' || /\b(varargs|kwargs)\b/.test(JSON.stringify(body)))
    throw new UnsupportedError(`the macro '${signature}'`)
  const required = call.given.map(node => [getName(node), undefined] as const)
  return { name: getName(call.of), parameters: [...required, ...Object.entries(call.named)], body }
}

/** Binds the arguments of a macro call to the macro's parameters. A missing argument without a default is undefined. */
export function bindMacroArguments(
  { parameters }: Macro,
  { given, named }: CallArguments,
  scope: Scope,
): readonly (readonly [string, CelValue])[] {
  return parameters.map(([name, fallback], i) => {
    const argument = given[i] ?? named[name] ?? fallback
    if (argument === undefined) return [name, { cel: `refuse("${name} is not defined")`, definedIf: 'false' }]
    if (argument === fallback && JSON.stringify(fallback).includes('"is":"name"'))
      throw new UnsupportedError(`the default of the macro argument '${name}' must not be a variable`)
    return [name, translateExpression(argument, scope.with({ isUnconditional: false }))]
  })
}
