import type { OwnStep, Playbook } from '../../playbook/schema.gen.ts'

type Facts = NonNullable<Playbook['facts']>

/** A command that only reads, and whose result later tasks use. */
export interface Reading {
  readonly argv: readonly string[]
  readonly format: 'text' | 'json'
  /** The step before the task, if there is one. */
  readonly after: string | undefined
  /** Records a difference from Ansible for the task. */
  readonly remark: (text: string) => void
}

const READ_BEFORE_THE_RUN =
  'the result is read when the plan is made, so it does not show what earlier steps of the same run change'
const READ_BEFORE_EACH_USE =
  'the result is read again before each step that uses it, so it changes if one of those steps changes it'

/** The `facts:` of the playbook that is being written. */
export class PlaybookFacts {
  readonly #fixed = new Map<string, string>()
  readonly #readings = new Map<string, Reading>()

  /** Defines a fact that no step changes, and returns its CEL expression. */
  defineFixed(name: string, shell: string): string {
    this.#fixed.set(name, shell)
    return `facts.${name}`
  }

  define(wanted: string, reading: Reading): string {
    let name = wanted
    for (let i = 2; this.#readings.has(name) || this.#fixed.has(name); i++) name = `${wanted}_${i}`
    this.#readings.set(name, reading)
    return `facts.${name}`
  }

  /**
   * Returns the facts that are used. A fact is read after the step before its task, if all its uses can wait that long.
   * @param others the texts besides steps that may use facts: variables and templates
   */
  selectUsed(steps: readonly OwnStep[], others: readonly string[]): Facts {
    const facts: Facts = {}
    const leaves = listLeaves(steps)
    const readingTexts = JSON.stringify([...this.#readings.values()])
    const mentions = (name: string, text: string): boolean => new RegExp(`\\bfacts\\.${name}\\b`).test(text)
    for (const [name, shell] of this.#fixed)
      if ([JSON.stringify(steps), readingTexts, ...others].some(text => mentions(name, text)))
        facts[name] = { shell }
    for (const [name, { argv, format, after, remark }] of this.#readings) {
      const users = leaves.filter(step => mentions(name, JSON.stringify(step)))
      const isNeededEarly = [...others, ...users.map(printEarlyParts)].some(text => mentions(name, text))
      if (users.length === 0 && !isNeededEarly) continue
      // Several steps that run where something is missing usually make it, and must all see that it was missing.
      const asksForAbsence = users.some(({ when = '' }) =>
        new RegExp(`!\\(?facts\\.${name}\\b|facts\\.${name} (!=|>) 0`).test(when),
      )
      const isLate = after !== undefined && !isNeededEarly && !(users.length > 1 && asksForAbsence)
      if (after !== undefined && !isLate) remark(READ_BEFORE_THE_RUN)
      if (
        isLate &&
        (users.length > 1 || users[0]?.forEach !== undefined || !isNextUser(leaves, after, users[0]))
      )
        remark(READ_BEFORE_EACH_USE)
      facts[name] = { argv: [...argv], ...(format === 'json' && { format }), ...(isLate && { after }) }
    }
    return facts
  }
}

function isNextUser(leaves: readonly OwnStep[], after: string, user: OwnStep | undefined): boolean {
  return leaves[leaves.findIndex(({ name }) => name === after) + 1] === user
}

/** Lists all steps, each group without its steps. */
function listLeaves(steps: readonly OwnStep[]): readonly OwnStep[] {
  return steps.flatMap(step => {
    const { steps: inner, ...group } = step
    return inner === undefined
      ? [step]
      : [...(group.forEach === undefined ? [] : [group]), ...listLeaves(inner)]
  })
}

/** Returns the parts of a step that have to be known when the plan is made. */
function printEarlyParts({ when, ...step }: OwnStep): string {
  const canWait = (key: string, value: unknown): unknown =>
    key === 'content' || (key === 'argv' && Array.isArray(value))
      ? JSON.stringify(value).replaceAll(/\$\{\{ facts\.\w+ \}\}/g, '')
      : value
  const { command, file, ...rest } = step
  const { unless, ...action } = typeof command === 'object' ? command : {}
  return JSON.stringify([action, file], canWait) + JSON.stringify([unless, rest])
}
