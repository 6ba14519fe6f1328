import type { ActionSpec } from '../../playbook/steps.ts'
import { StepError, UndecidedError } from '../errors.ts'
import type { ValueReader } from './reader.ts'

/** The keys of a playbook step that can be omitted and have no default value. */
const OPTIONAL_KEYS: ReadonlySet<string> = new Set(
  'mode owner group uid gid shell home comment password match insertAfter insertBefore sha256'.split(' '),
)

const MAY_EVALUATE_TO_NULL = /^\$\{\{.*\bnull\b/s

/** Removes optional keys that evaluate to null, such as `owner: ${{ item.?owner.orValue(null) }}` for an item without an owner. */
export function omitNullKeys(action: ActionSpec, read: ValueReader): ActionSpec {
  const givesNull = ([key, value]: readonly [string, unknown]): boolean => {
    if (!OPTIONAL_KEYS.has(key) || typeof value !== 'string' || !MAY_EVALUATE_TO_NULL.test(value))
      return false
    try {
      return read.plain(value, [action.kind, key]) === null
    } catch (error) {
      // The same error is reported later, when the step is built and evaluates this key again.
      if (error instanceof StepError || error instanceof UndecidedError) return false
      throw error
    }
  }
  return Object.fromEntries(Object.entries(action).filter(entry => !givesNull(entry))) as ActionSpec
}
