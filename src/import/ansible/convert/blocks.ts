import { isDeepStrictEqual } from 'node:util'
import type { CustomStep } from '../../../playbook/generated/schema.gen.ts'
import type { InheritedContext } from '../keywords.ts'
import { childLocation, type SourceLocation } from '../source.ts'
import type { Conversion, LocatedTask } from './moduleCall.ts'

/**
 * Converts an Ansible `block`. A block with `rescue` or `always` becomes a group of steps, and any other block is flattened.
 * The caller must already have applied the block's keywords, such as `become`, to `inherited`.
 */
export function convertBlock(
  { location, task, title }: LocatedTask,
  inherited: InheritedContext,
  conversion: Conversion,
  convertList: (location: SourceLocation, inherited: InheritedContext) => readonly CustomStep[],
): readonly CustomStep[] {
  const { scope } = inherited
  const { store } = scope.fields
  const { report } = conversion
  const convertCleanUp = (key: string): CustomStep[] => [
    ...convertList(childLocation(location, key), { ...inherited, cleansUp: true }),
  ]
  const steps = convertList(childLocation(location, 'block'), {
    ...inherited,
    ...(task['rescue'] !== undefined && { isRescued: true }),
  })
  // Later tasks must not see the variables that `rescue` sets, because the plan cannot know whether `rescue` will run.
  // So save the variables here and restore them afterwards.
  const values = { setByTasks: new Map(store.setByTasks), varsIncludes: [...store.varsIncludes] }
  const { lastStep } = conversion
  const rescue = convertCleanUp('rescue')
  if (!isDeepStrictEqual([store.setByTasks, store.varsIncludes], [values.setByTasks, values.varsIncludes]))
    scope.warnOutcomeMayDiffer("later tasks do not see the variables that 'rescue' sets")
  Object.assign(store, values)
  Object.assign(conversion, { lastStep })
  const always = convertCleanUp('always')
  if (task['rescue'] !== undefined && rescue.length === 0)
    scope.warnOutcomeMayDiffer(
      "'rescue' produced no steps, so a failure stops the run; Ansible would continue",
    )
  if (rescue.length + always.length === 0) return steps
  if (inherited.cleansUp) {
    scope.warnOutcomeMayDiffer("a 'rescue' or 'always' nested in another one does not run after a failure")
    return [...steps, ...always]
  }
  const group = { name: report.takeName(title), steps: [...steps], rescue, always }
  return [{ ...group, ...(rescue.length > 0 && { continueAfterRescue: true }) }]
}
