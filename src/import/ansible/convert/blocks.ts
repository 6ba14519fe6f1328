import type { CustomStep } from '../../../playbook/generated/schema.gen.ts'
import type { InheritedContext } from '../keywords.ts'
import { childLocation, type SourceLocation } from '../source.ts'
import type { Conversion, LocatedTask } from './moduleCall.ts'

/** Converts a block, whose keywords `inherited` has already. Only one with `rescue` or `always` becomes a group. */
export function convertBlock(
  { location, task, title }: LocatedTask,
  inherited: InheritedContext,
  conversion: Conversion,
  convertList: (location: SourceLocation, inherited: InheritedContext) => readonly CustomStep[],
): readonly CustomStep[] {
  const { scope } = inherited
  const { store } = scope.fields
  const { handlers, report } = conversion
  const convertCleanUp = (key: string): CustomStep[] => [
    ...convertList(childLocation(location, key), { ...inherited, cleansUp: true }),
  ]
  const steps = convertList(childLocation(location, 'block'), {
    ...inherited,
    ...(task['rescue'] !== undefined && { isRescued: true }),
  })
  // The run ends after `rescue`, so later tasks see nothing of it.
  const values = { setByTasks: new Map(store.setByTasks), varsIncludes: [...store.varsIncludes] }
  const [pending, lastStep] = [[...handlers.pending], conversion.lastStep]
  const rescue = convertCleanUp('rescue')
  Object.assign(store, values)
  Object.assign(conversion, { lastStep })
  handlers.pending = pending
  const always = convertCleanUp('always')
  if (task['rescue'] !== undefined)
    scope.warnOutcomeMayDiffer("after 'rescue' the run still fails, and Ansible goes on")
  if (rescue.length + always.length === 0) return steps
  if (inherited.cleansUp) {
    scope.warnOutcomeMayDiffer("'rescue' and 'always' within one of these do not run after a failure")
    return [...steps, ...always]
  }
  return [{ name: report.takeName(title), steps: [...steps], rescue, always }]
}
