import type { OwnStep, Playbook } from '../../playbook/generated/schema.gen.ts'

type Facts = NonNullable<Playbook['facts']>

/** A read-only Ansible command with `register`, which becomes a playbook fact. */
export interface Reading {
  readonly argv: readonly string[]
  readonly format: 'text' | 'json'
  /** Name of the step that precedes this task, if there is one. */
  readonly after: string | undefined
  /** Reports to the user that the converted task behaves differently from Ansible. */
  readonly remark: (text: string) => void
}

const READ_BEFORE_THE_RUN =
  'the result is read when the plan is made, so it does not show what earlier steps of the same run change; if the command needs them, the plan is refused until they have been applied with --only'
const READ_BEFORE_EACH_USE =
  'the result is read again before each step that uses it, so it changes if one of those steps changes it'

/** Collects the `facts:` section of the generated playbook. */
export class PlaybookFacts {
  readonly #fixed = new Map<string, Facts[string]>()
  readonly #readings = new Map<string, Reading>()

  /** Defines a playbook fact whose value no step changes, and returns the CEL expression that reads it. */
  defineFixed(fact: string, shell: string, host?: string): string {
    // Host names may hold any of `-`, `.` and `_`, and must not give the same name.
    const suffix = host?.replaceAll(/[^A-Za-z0-9]/g, char => `_${char.charCodeAt(0)}_`)
    const name = suffix === undefined ? fact : `${fact}_${suffix}`
    this.#fixed.set(name, { shell, ...(host !== undefined && { host }) })
    return `facts.${name}`
  }

  define(wanted: string, reading: Reading): string {
    let name = wanted
    for (let i = 2; this.#readings.has(name) || this.#fixed.has(name); i++) name = `${wanted}_${i}`
    this.#readings.set(name, reading)
    return `facts.${name}`
  }

  /** Returns the `facts:` section of the generated playbook, without the facts that no step, variable or template reads. */
  selectUsed(steps: readonly OwnStep[], others: readonly string[]): Facts {
    const facts: Facts = {}
    const leaves = listLeafAndLoopSteps(steps)
    const readingTexts = JSON.stringify([...this.#readings.values()])
    const mentions = (name: string, text: string): boolean => new RegExp(`\\bfacts\\.${name}\\b`).test(text)
    for (const [name, fact] of this.#fixed)
      if ([JSON.stringify(steps), readingTexts, ...others].some(text => mentions(name, text)))
        facts[name] = fact
    for (const [name, { argv, format, after, remark }] of this.#readings) {
      const users = leaves.filter(step => mentions(name, JSON.stringify(step)))
      const isNeededEarly = [...others, ...users.map(serializePartsNeededForPlanning)].some(text =>
        mentions(name, text),
      )
      if (users.length === 0 && !isNeededEarly) continue
      // A condition such as `!facts.installed` means "run if something is missing". If several steps use that fact, the first
      // probably installs the thing, and re-reading the fact would skip the rest. So such a fact is read once, before the run.
      const asksForAbsence = users.some(({ when = '' }) =>
        new RegExp(`!\\(?facts\\.${name}\\b|facts\\.${name} (!=|>) 0`).test(when),
      )
      const isLate = after !== undefined && !isNeededEarly && !(users.length > 1 && asksForAbsence)
      if (after !== undefined && !isLate) remark(READ_BEFORE_THE_RUN)
      const hasSeveralUses = users.length > 1 || users[0]?.forEach !== undefined
      if (isLate && (hasSeveralUses || !isNextUser(leaves, after, users[0]))) remark(READ_BEFORE_EACH_USE)
      facts[name] = { argv: [...argv], ...(format === 'json' && { format }), ...(isLate && { after }) }
    }
    return facts
  }
}

function isNextUser(leaves: readonly OwnStep[], after: string, user: OwnStep | undefined): boolean {
  return leaves[leaves.findIndex(({ name }) => name === after) + 1] === user
}

function listLeafAndLoopSteps(steps: readonly OwnStep[]): readonly OwnStep[] {
  return steps.flatMap(step => {
    const { steps: children, ...group } = step
    if (children === undefined) return [step]
    const isLoop = group.forEach !== undefined
    return isLoop ? [group, ...listLeafAndLoopSteps(children)] : listLeafAndLoopSteps(children)
  })
}

/**
 * Returns, as JSON, the parts of a step whose values must be known when the plan is made.
 * Leaves out `when`, and facts inserted into file content or command arguments, because those can be evaluated during the run.
 */
function serializePartsNeededForPlanning({ when, ...step }: OwnStep): string {
  const omitDeferredFacts = (key: string, value: unknown): unknown =>
    key === 'content' || (key === 'argv' && Array.isArray(value))
      ? JSON.stringify(value).replaceAll(/\$\{\{ facts\.\w+ \}\}/g, '')
      : value
  const { command, file, ...otherKeys } = step
  const { unless, ...commandWithoutCheck } = typeof command === 'object' ? command : {}
  return JSON.stringify([commandWithoutCheck, file], omitDeferredFacts) + JSON.stringify([unless, otherKeys])
}
