import type { Context, Emitter, Liquid, TagToken } from 'liquidjs'
import { missingTrailingNewlines } from './functionValues.ts'

/** Evaluates a CEL expression that sees the template's own variables. Returns a value that Liquid can use. */
export type TagEvaluator = (source: string, lookUp: (name: string) => unknown) => unknown

/** Key under which the CEL evaluator is stored among a template's variables. Templates cannot refer to this key. */
export const EVALUATOR = '\0evaluate'

/**
 * Registers runbook's extensions to the Liquid template engine:
 * - `{% let NAME = EXPRESSION %}` assigns the value of a CEL expression.
 * - `{% newlines N %}` appends line breaks until the output ends with N of them.
 * - The filter `text` converts a value to a string, as `text()` does in expressions.
 */
export function registerTags(engine: Liquid): void {
  engine.registerTag('let', {
    parse(token: TagToken) {
      const [, name, source] = /^([A-Za-z_]\w*)\s*=\s*([^]+)$/.exec(token.args) ?? []
      if (source === undefined) throw new Error("'let' has the form {% let NAME = EXPRESSION %}")
      Object.assign(this, { variable: name, source })
    },
    render(context: Context) {
      const variables = context.getAll() as { readonly [name: string]: unknown }
      const evaluate = variables[EVALUATOR] as TagEvaluator
      const value = evaluate(this['source'] as string, name =>
        Object.hasOwn(variables, name) ? variables[name] : undefined,
      )
      Object.assign(context.bottom(), { [this['variable'] as string]: value })
    },
  })
  engine.registerTag('newlines', {
    parse(token: TagToken) {
      if (!/^\d{1,2}$/.test(token.args)) throw new Error("'newlines' takes a number, as in {% newlines 1 %}")
      Object.assign(this, { count: Number(token.args) })
    },
    render(_: Context, emitter: Emitter) {
      emitter.write(missingTrailingNewlines(emitter.buffer, this['count'] as number))
    },
  })
  engine.registerFilter('text', function (value: unknown) {
    if (typeof value === 'string') return value
    const variables = this.context.environments as { readonly [name: string]: unknown }
    return (variables[EVALUATOR] as TagEvaluator)('text(value)', () => value)
  })
}
