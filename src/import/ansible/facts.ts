import { saveResult } from '../../plan/wrapped.ts'
import type { CustomStep, Playbook } from '../../playbook/generated/schema.gen.ts'
import { omitUndefined, listAllSteps } from './task.ts'
import { UnsupportedError } from './unsupported.ts'
import { listInterpretedWords } from '../../steps/language/interpretedWords.ts'

type Facts = NonNullable<Playbook['facts']>

/** A read-only Ansible command with `register`, which becomes a playbook fact. */
export interface Reading {
  readonly argv: readonly string[]
  readonly format: 'text' | 'json'
  /** Name of the step that precedes this task, if there is one. */
  readonly after: string | undefined
  /** Callback that adds a warning about this task to the import report, for behaviour that differs from Ansible. */
  readonly remark: (text: string) => void
  /** If set, the command runs on this one host, instead of on every host. */
  readonly host?: string
  /** Inserts a step that runs the given command at the position of the Ansible task, and returns the step's name. */
  readonly addStep?: (argv: readonly string[]) => string
  /** Makes an earlier step save its output, so that this fact can read it. Called only if the playbook uses the fact. */
  readonly keep?: () => void
  readonly mayBeSkipped?: boolean
}

const READ_BEFORE_THE_RUN =
  'the result is read during planning, before earlier steps change anything; if the command depends on those steps, planning fails until you apply them with --only'
const READ_BEFORE_EACH_USE =
  'the result is read again before each step that uses it, so its value can change during the run'

export const SAVED_ON_HOST =
  'the step runs every time, and keeps its output for later steps under /var/lib/runbook/results, where only root can read it'

/**
 * Appends a host name to the name of a fact. Punctuation is replaced by its character code, so that the hosts `a-b`, `a.b` and
 * `a_b` get different fact names.
 */
function appendHost(fact: string, host: string): string {
  return `${fact}_${host.replaceAll(/[^A-Za-z0-9]/g, char => `_${char.charCodeAt(0)}_`)}`
}

/** Collects the `facts:` section of the generated playbook. */
export class PlaybookFacts {
  readonly #fixed = new Map<string, Facts[string]>()
  readonly #readings = new Map<string, Reading>()

  readonly #playbook: string
  #folders = 0

  constructor(playbook: string) {
    this.#playbook = playbook
  }

  /** Returns a new folder on the hosts in which a step keeps its result. */
  takeFolder(name: string): string {
    return `/var/lib/runbook/results/${this.#playbook}/${name}-${++this.#folders}`
  }

  /** True if the text mentions the result of a step, which is known only during the run. */
  usesSavedResult(text: string): boolean {
    return [...text.matchAll(/\bfacts\.(\w+)/g)].some(
      ([, name = '']) => this.#readings.get(name)?.keep !== undefined,
    )
  }

  /** Throws if a step or template uses the output of an earlier step in a place that must be known at planning time. */
  rejectEarlyUse(step: CustomStep | string): void {
    const mentionsResult = (text: string): boolean => this.usesSavedResult(text)
    if (typeof step === 'string' ? mentionsResult(step) : needsFactAtPlanTime(step, mentionsResult))
      throw new UnsupportedError(
        "an earlier step's output is known only during the run: use it only in a condition, or unmodified in a command or a file's content",
      )
  }

  /**
   * Returns a CEL expression for the value that a fact has on the given host. Defines a copy of the fact for that host if needed.
   */
  askOn(name: string, host: string): string {
    const [fixed, reading] = [this.#fixed.get(name), this.#readings.get(name)]
    if ((fixed ?? reading)?.host !== undefined) return `facts.${name}`
    if (reading === undefined) return this.defineFixed(name, fixed?.shell ?? '', host)
    this.#readings.set(appendHost(name, host), { ...reading, host })
    return `facts.${appendHost(name, host)}`
  }

  /** Defines a playbook fact that stays constant during the run. Returns the CEL expression that reads it. */
  defineFixed(fact: string, shell: string, host?: string): string {
    const name = host === undefined ? fact : appendHost(fact, host)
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
  selectUsed(steps: readonly CustomStep[], others: readonly string[]): Facts {
    const facts: Facts = {}
    const leaves = listLeafAndLoopSteps(steps)
    const readingTexts = JSON.stringify([...this.#readings.values()])
    const mentions = (name: string, text: string): boolean => new RegExp(`\\bfacts\\.${name}\\b`).test(text)
    for (const [name, fact] of this.#fixed)
      if ([JSON.stringify(steps), readingTexts, ...others].some(text => mentions(name, text)))
        facts[name] = fact
    for (const [name, reading] of this.#readings) {
      const { argv, format, after, remark, host, addStep, keep, mayBeSkipped } = reading
      const mentionsFact = (text: string): boolean => mentions(name, text)
      const users = leaves.filter(step => mentionsFact(JSON.stringify(step)))
      const isNeededEarly =
        others.some(mentionsFact) || users.some(step => needsFactAtPlanTime(step, mentionsFact))
      if (users.length === 0 && !isNeededEarly) continue
      // Several steps may share a condition such as `!facts.installed`. The first step probably installs the missing software,
      // so a fresh query would skip the other steps. To avoid that, query the fact just once, before the run.
      const asksForAbsence = users.some(({ when = '' }) =>
        new RegExp(`!\\(?facts\\.${name}\\b|facts\\.${name} (!=|>) 0`).test(when),
      )
      const isLate =
        keep !== undefined || (after !== undefined && !isNeededEarly && !(users.length > 1 && asksForAbsence))
      if (after !== undefined && !isLate) remark(READ_BEFORE_THE_RUN)
      const hasSeveralUses = users.length > 1 || users[0]?.forEach !== undefined
      const fact = {
        argv: [...argv],
        ...omitUndefined({ host, after: isLate ? after : undefined }),
        ...(format === 'json' && { format }),
      }
      const keptDefault = mayBeSkipped === true && { default: format === 'json' ? null : '' }
      // Steps that test the same fact must all see the same value, even if the first step changes it.
      // An extra step therefore runs the command once and saves its output.
      const decidesOnSeveral = hasSeveralUses && users.some(({ when = '' }) => mentionsFact(when))
      if (keep !== undefined) {
        keep()
        facts[name] = { ...fact, ...keptDefault }
      } else if (isLate && decidesOnSeveral && addStep !== undefined) {
        const folder = this.takeFolder(name)
        const savingStep = addStep(saveResult(argv, folder))
        facts[name] = { ...fact, argv: ['cat', `${folder}/stdout`], after: savingStep, ...keptDefault }
        remark(SAVED_ON_HOST)
      } else {
        if (isLate && (hasSeveralUses || !isNextUser(leaves, after ?? '', users[0])))
          remark(READ_BEFORE_EACH_USE)
        facts[name] = fact
      }
    }
    return facts
  }
}

function isNextUser(leaves: readonly CustomStep[], after: string, user: CustomStep | undefined): boolean {
  return leaves[leaves.findIndex(({ name }) => name === after) + 1] === user
}

function listLeafAndLoopSteps(steps: readonly CustomStep[]): readonly CustomStep[] {
  return listAllSteps(steps).flatMap(step => {
    const { steps: children, rescue, always, ...group } = step
    if (children === undefined) return [step]
    return group.forEach === undefined ? [] : [group]
  })
}

/**
 * True if the step needs the fact's value during planning.
 * `when` conditions are evaluated later, during the run. So is a bare `${{ facts.NAME }}` in file content, argv, env or stdin.
 */
function needsFactAtPlanTime(step: CustomStep, mentionsFact: (json: string) => boolean): boolean {
  const { when: _evaluatedDuringRun, command, file, ...otherSettings } = step
  const { unless, ...commandToRun } = typeof command === 'object' ? command : {}
  const withoutRunTimeUses = JSON.stringify([commandToRun, file], (key, value: unknown) =>
    canHoldRunTimeValue(key, value) ? JSON.stringify(value).replaceAll(BARE_FACT_REFERENCE, '') : value,
  )
  return mentionsFact(withoutRunTimeUses) || mentionsFact(JSON.stringify([unless, otherSettings]))
}

const BARE_FACT_REFERENCE = /\$\{\{ (?:facts\.\w+|item) \}\}/g

export const isLinesOfFact = (list: unknown): list is string =>
  typeof list === 'string' && /^\$\{\{ lines\(facts\.\w+\) \}\}$/.test(list)

/**
 * Adapts a step that loops over the output lines of an earlier step. Throws if it uses the item in an unsupported place.
 * Each line is passed as one argument, because planning cannot split an unknown line into words.
 */
export function withRuntimeItem<Step extends CustomStep>(converted: Step): Step {
  const step = JSON.parse(JSON.stringify(converted).replaceAll('words(toText(item))', 'item')) as Step
  const mentionsItem = (text: string): boolean => /\$\{\{[^}]*\bitem\b/.test(text)
  const { argv = [] } = typeof step.command === 'object' ? step.command : {}
  const isInScript = listInterpretedWords([argv].flat()).some(word => mentionsItem(JSON.stringify(word)))
  if (isInScript || needsFactAtPlanTime(step, mentionsItem))
    throw new UnsupportedError(
      "the loop's items are known only during the run: use them only in a condition, or unmodified in a command's argv, env or stdin",
    )
  return step
}

function canHoldRunTimeValue(stepKey: string, value: unknown): boolean {
  return (stepKey === 'argv' && Array.isArray(value)) || ['content', 'env', 'stdin'].includes(stepKey)
}
