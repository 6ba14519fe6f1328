import type { HttpRequest } from '../../plan/httpRequest.ts'
import { machineQuery } from '../../os/facts.ts'
import { mapValues } from '../../plan/collections.ts'
import type { FactRef, Op, Value } from '../../plan/step.ts'
import { hideUrlPasswords } from '../../plan/urlPasswords.ts'
import type { ActionSpec } from '../../playbook/steps.ts'
import { StepError, UndecidedError } from '../../steps/errors.ts'
import { draftStep } from '../../steps/kinds/kindTable.ts'
import type { HostContext } from '../../steps/kinds/stepKind.ts'
import { DeferredValue } from '../../steps/language/data.ts'
import type { ExpressionLanguage } from '../../steps/language/expression.ts'
import { createValueReader } from '../../steps/language/reader.ts'
import { MACHINE_TYPES } from '../../steps/language/scope.ts'

/**
 * Builds a step's operations so that they can be displayed although the host was not queried. Expressions that depend on the
 * host's state are left unevaluated.
 */
export function draftUnresolvedOps(
  action: ActionSpec,
  { playbookName, host, slug, trigger, read: { scope } }: HostContext,
  language: ExpressionLanguage,
): readonly Op[] {
  const placeholders = new Placeholders(machineQuery(host))
  const read = createValueReader(placeholders.wrapLanguage(language), scope)
  const unseen = Object.fromEntries(
    Object.keys(MACHINE_TYPES).map(name => [name, new DeferredValue(placeholders.mark(`machine.${name}`))]),
  )
  const context: HostContext = {
    playbookName,
    host,
    slug,
    ...(trigger && { trigger }),
    read: {
      ...read,
      unseen,
      plain(value, path) {
        const result = read.plain(value, path)
        // The value is not known yet. Wrap it like a secret, so that a template can print the value but cannot compute with it.
        return typeof result === 'string' && placeholders.isPlaceholder(result)
          ? new DeferredValue(result)
          : result
      },
    },
  }
  const hasMode = 'mode' in action
  return placeholders.fill(draftOpsOrManualTask(action, context)).map(op => {
    // Use the default mode 0644 unless the file contains a real secret.
    // The file may have got 0600 just because we treat unknown values like secrets.
    const isPublic = 'write' in op && !hasMode && !JSON.stringify(op.content).includes('"secret":')
    return isPublic ? { ...op, mode: '0644', oldMode: 'keep' } : op
  })
}

function draftOpsOrManualTask(action: ActionSpec, context: HostContext): readonly Op[] {
  const { host, read } = context
  try {
    return draftStep(action, context, [action.kind]).run
  } catch (error) {
    if (!(error instanceof StepError || error instanceof UndecidedError)) throw error
  }
  const manualTask = (ask: string): Op => ({ ask, answer: { enum: ['yes'] } })
  if (action.kind !== 'template' || action.candidates !== undefined) {
    const keys = JSON.stringify(action)
    const shownKeys = action.kind === 'command' ? keys : hideUrlPasswords(keys)
    return [manualTask(`By hand on ${host}, using that host's facts: ${shownKeys}`)]
  }
  const { path, mode = '0644', text, source } = action
  return [
    { write: read.text(path, ['path']), content: text, mode },
    manualTask(`By hand on ${host}: fill in the host facts that ${source.file} uses.`),
  ]
}

/**
 * Stands in for expressions that cannot be evaluated yet. Each expression gets a temporary token such as `unseen3x0`, which
 * passes the validation of names and paths.
 */
class Placeholders {
  readonly #sources: { readonly pick: string; readonly fact: FactRef }[] = []
  readonly #machine: FactRef
  constructor(machine: FactRef) {
    this.#machine = machine
  }

  mark(pick: string, fact = this.#machine): string {
    return `unseen${this.#sources.push({ pick, fact }) - 1}x0`
  }

  isPlaceholder(text: string): boolean {
    return /^unseen\d+x0$/.test(text)
  }

  wrapLanguage(language: ExpressionLanguage): ExpressionLanguage {
    return {
      typeOf: source => language.typeOf(source),
      listVarNames: source => language.listVarNames(source),
      listFlows: source => language.listFlows(source),
      deferConditionToRunTime: (source, scope) => language.deferConditionToRunTime(source, scope),
      withItemVariable: language,
      evaluate: (source, scope) => {
        try {
          return language.evaluate(source, scope)
        } catch (error) {
          if (error instanceof UndecidedError) return this.mark(source.trim(), error.missingQuery)
          throw error
        }
      },
    }
  }

  fill(ops: readonly Op[]): readonly Op[] {
    return ops.map((op): Op => {
      if ('write' in op)
        return { ...op, write: this.#restoreExpressions(op.write), content: this.#toReferences(op.content) }
      if ('ask' in op) return { ...op, ask: this.#restoreExpressions(op.ask) }
      if ('relay' in op) return { ...op, relay: this.#toReferences(op.relay) }
      if ('request' in op) return { ...op, request: this.#fillRequest(op.request) }
      if (!('exec' in op)) return op
      const { argv, env, stdin } = op.exec
      return {
        ...op,
        exec: {
          argv: argv.map(word => this.#toReferences(word)),
          ...(env !== undefined && { env: mapValues(env, value => this.#toReferences(value)) }),
          ...(stdin !== undefined && { stdin: this.#toReferences(stdin) }),
        },
      }
    })
  }

  #fillRequest({ url, headers, body, ...rest }: HttpRequest): HttpRequest {
    const fill = (value: Value): Value => this.#toReferences(value)
    return { ...rest, url: fill(url), headers: mapValues(headers, fill), ...(body && { body: fill(body) }) }
  }

  #restoreExpressions(text: string): string {
    return text.replaceAll(
      /unseen(\d+)x0/g,
      (_, index: string) => `\${{ ${this.#sources[Number(index)]?.pick ?? ''} }}`,
    )
  }

  /**
   * Replaces each temporary token with a reference to the host value that it stands for. An operator who carries out the plan by
   * hand fills in those values.
   */
  #toReferences(value: Value): Value {
    if (typeof value === 'object') {
      if ('secret' in value && this.isPlaceholder(value.secret)) return this.#toReferences(value.secret)
      if ('json' in value) return { json: this.#toReferences(value.json) }
      if ('encoded' in value) return { ...value, encoded: this.#toReferences(value.encoded) }
      return 'join' in value ? concatValues(value.join.map(part => this.#toReferences(part))) : value
    }
    const parts = value.split(/unseen(\d+)x0/)
    return concatValues(parts.map((part, i) => (i % 2 === 0 ? part : (this.#sources[Number(part)] ?? ''))))
  }
}

function concatValues(parts: readonly Value[]): Value {
  const flattened = parts.flatMap(part => (typeof part === 'object' && 'join' in part ? part.join : [part]))
  const nonEmpty = flattened.filter(part => part !== '')
  const [first = ''] = nonEmpty
  return nonEmpty.length <= 1 ? first : { join: nonEmpty }
}
