import type { OwnStep } from '../../playbook/schema.gen.ts'
import type { Json } from '../../plan/step.ts'

/** A `when` condition that tests whether earlier tasks changed something. */
export interface ChangeTrigger {
  /** Names of the steps that those tasks were converted to. */
  readonly causes: readonly string[]
  /** The task's remaining conditions. */
  readonly rest: Json
}

const CHANGED = /^\s*(\w+)(?:\.changed|\s+is\s+changed|\s*\|\s*changed)\s*$/

/**
 * Recognises `when: a.changed or b is changed`, possibly in a list with other conditions.
 * @param stepsByRegister step names by the `register` variable of their task
 */
export function parseChangeTrigger(
  when: Json,
  stepsByRegister: ReadonlyMap<string, string>,
): ChangeTrigger | undefined {
  const conditions = [when].flat()
  const causesOf = (condition: Json): readonly string[] | undefined => {
    const steps = (typeof condition === 'string' ? condition : '')
      .split(/\s+or\s+/)
      .map(part => stepsByRegister.get(CHANGED.exec(part)?.[1] ?? ''))
    return steps.every(step => step !== undefined) ? steps : undefined
  }
  const [trigger, secondTrigger] = conditions.filter(condition => causesOf(condition) !== undefined)
  if (trigger === undefined || secondTrigger !== undefined) return undefined
  return { causes: causesOf(trigger) ?? [], rest: conditions.filter(condition => condition !== trigger) }
}

export function supportsOnChange({ service, command, reboot }: Partial<OwnStep>): boolean {
  const state = typeof service === 'object' ? service.state : undefined
  return command !== undefined || reboot !== undefined || state === 'restarted' || state === 'reloaded'
}
