import type { Json } from '../../plan/step.ts'
import type { ActionSpec, StepSpec } from '../../playbook/steps.ts'
import { actionFrom } from '../../playbook/wholeAction.ts'
import { type Data, isList, isMap, isSecret, kindOf } from './data.ts'
import { Mistake } from './mistake.ts'
import type { Reader } from './words.ts'

/** Evaluates an action that is given as a single `${{ … }}`. @throws StepError if the result violates the playbook schema */
export function wholeOf({ whole = [] }: StepSpec, read: Reader): ActionSpec {
  const [only] = whole
  if (only === undefined) throw new Error('a step without an action was made')
  const { kind, keys } = only
  if (read.scope.itemsOf !== undefined) return { kind: 'pause', message: keys, always: true }
  const value = read.plain(keys, [kind])
  if (!isMap(value))
    throw new Mistake(
      'RB0905',
      [kind],
      `'${keys}' is ${kindOf(value)}, and a map is wanted`,
      'as in { name: ann }',
    )
  const action = actionFrom(kind, written(value))
  if ('kind' in action) return action
  throw new Mistake(
    action.code,
    [kind],
    action.message,
    action.help,
    read.scope.itemAt && [...read.scope.itemAt, ...action.path],
  )
}

/** Converts a value back to playbook syntax. A literal `${{` is escaped, and secrets become references again. */
function written(value: Data): Json {
  if (isSecret(value)) {
    const isFact = typeof value.value === 'object' && 'fact' in value.value
    return `\${{ ${isFact ? value.reference : `secret(${JSON.stringify(value.reference)})`} }}`
  }
  if (typeof value === 'string') return value.includes('${{') ? `\${{ ${JSON.stringify(value)} }}` : value
  if (typeof value !== 'object' || value === null) return value
  if (isList(value)) return value.map(written)
  return Object.fromEntries(Object.entries(value).map(([name, child]) => [name, written(child)]))
}
