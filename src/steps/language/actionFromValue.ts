import { mapValues, visitNestedObjects } from '../../plan/collections.ts'
import type { Json } from '../../plan/step.ts'
import type { ActionSpec, StepSpec } from '../../playbook/steps.ts'
import { findShortKey, parseComputedAction } from '../../playbook/wholeAction.ts'
import { type Data, isList, isMap, isDeferred, describeType } from './data.ts'
import { StepError } from '../errors.ts'
import { createOutputAsCodeError, listTextsThatAddCode } from './hostValuesInScripts.ts'
import { listInterpretedWords } from './interpretedWords.ts'
import type { ValueReader } from './reader.ts'

/** Returns a placeholder for an action that cannot be evaluated yet. The placeholder never runs. */
export function buildStandInAction({ whole = [] }: StepSpec): ActionSpec {
  return { kind: 'pause', message: whole[0]?.keys ?? '', always: true }
}

/** Evaluates an action that is given as a single `${{ … }}`. @throws UndecidedError, or StepError if the result violates the playbook schema */
export function evaluateWholeAction(spec: StepSpec, read: ValueReader): ActionSpec {
  const [only] = spec.whole ?? []
  if (only === undefined) throw new Error('internal error: a step has no action')
  const { kind, keys } = only
  const result = read.plain(keys, [kind])
  const shortKey = findShortKey(kind)
  const value =
    shortKey !== undefined && (typeof result === 'string' || isList(result)) ? { [shortKey]: result } : result
  if (!isMap(value))
    throw new StepError(
      'RB0905',
      [kind],
      `'${keys}' is ${describeType(value)}, but must be a map`,
      kind === 'command'
        ? `to run a string as a script, write command: { shell: '${keys}' }`
        : 'as in { name: ann }',
    )
  if (kind === 'http' && value['from'] === 'controller' && read.listHostValues(keys).length > 0)
    throw new StepError(
      'RB0907',
      [kind],
      `'${keys}' comes from a host, so it must not define a request that the controller sends`,
      "write the keys of 'http' in the step, with the server in 'url'",
    )
  const unquoted = read.listHostTexts(keys).filter(({ isQuoted }) => !isQuoted)
  visitNestedObjects(value, object => {
    const { shell, argv } = object as { shell?: unknown; argv?: unknown }
    const words = Array.isArray(argv) ? argv.filter(word => typeof word === 'string') : []
    const scripts = [kind === 'user' ? undefined : shell, ...listInterpretedWords(words)]
    if (
      scripts.some(script => typeof script === 'string' && listTextsThatAddCode(script, unquoted).length > 0)
    )
      read.report(createOutputAsCodeError(keys.replaceAll(/^\$\{\{|\}\}$/g, ''), [kind]))
  })
  const action = parseComputedAction(kind, serializeToPlaybookValue(value))
  if ('kind' in action) return action
  const { itemAt } = read.scope
  throw new StepError(action.code, [kind], action.message, action.help, itemAt && [...itemAt, ...action.path])
}

/** Converts a value back to playbook syntax. A literal `${{` is escaped, and secrets become references again. */
function serializeToPlaybookValue(value: Data): Json {
  if (isDeferred(value)) {
    const isFact = typeof value.value === 'object' && 'fact' in value.value
    return `\${{ ${isFact ? value.reference : `secret(${JSON.stringify(value.reference)})`} }}`
  }
  if (typeof value === 'string') return value.includes('${{') ? `\${{ ${JSON.stringify(value)} }}` : value
  if (typeof value !== 'object' || value === null) return value
  if (isList(value)) return value.map(serializeToPlaybookValue)
  return mapValues(value, serializeToPlaybookValue)
}
