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
  /** Reports to the user that the converted task behaves differently from Ansible. */
  readonly remark: (text: string) => void
  /** The host to ask in place of each host itself. */
  readonly host?: string
  /** Adds a step in the task's place that runs this command, and returns its name. */
  readonly addStep?: (argv: readonly string[]) => string
  /** Set if the command only prints what the step `after` has kept. Called if the fact is used, and makes the step keep it. */
  readonly keep?: () => void
  readonly mayBeSkipped?: boolean
}

const READ_BEFORE_THE_RUN =
  'the result is read when the plan is made, so it does not show what earlier steps of the same run change; if the command needs them, the plan is refused until they have been applied with --only'
const READ_BEFORE_EACH_USE =
  'the result is read again before each step that uses it, so it changes if one of those steps changes it'

export const SAVED_ON_HOST =
  'the step runs every time, and keeps its output for later steps under /var/lib/runbook/results, where only root can read it'

/** Host names may hold any of `-`, `.` and `_`, and must not give the same name. */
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

  /** Throws if the plan would need the result of a step to build this one. */
  rejectEarlyUse(step: CustomStep | string): void {
    const mentionsResult = (text: string): boolean => this.usesSavedResult(text)
    if (typeof step === 'string' ? mentionsResult(step) : needsFactAtPlanTime(step, mentionsResult))
      throw new UnsupportedError(
        "an earlier step's output is known only during the run: it can stand in a condition, and unchanged in a command or a file's content",
      )
  }

  /** Returns the expression for a fact as another host tells it. */
  askOn(name: string, host: string): string {
    const [fixed, reading] = [this.#fixed.get(name), this.#readings.get(name)]
    if ((fixed ?? reading)?.host !== undefined) return `facts.${name}`
    if (reading === undefined) return this.defineFixed(name, fixed?.shell ?? '', host)
    this.#readings.set(appendHost(name, host), { ...reading, host })
    return `facts.${appendHost(name, host)}`
  }

  /** Defines a playbook fact whose value no step changes, and returns the CEL expression that reads it. */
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
      // A condition such as `!facts.installed` means "run if something is missing". If several steps use that fact, the first
      // probably installs the thing, and re-reading the fact would skip the rest. So such a fact is read once, before the run.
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
      // A step must not end the condition of the next, so the result that decides on several steps is read once and kept.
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

/** `when`, and facts that stand unchanged in file content or command arguments, can be evaluated during the run. */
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

/** Fits a step into a loop whose items are known only during the run, where an item is always one argument. */
export function withRuntimeItem<Step extends CustomStep>(converted: Step): Step {
  const step = JSON.parse(JSON.stringify(converted).replaceAll('words(toText(item))', 'item')) as Step
  const mentionsItem = (text: string): boolean => /\$\{\{[^}]*\bitem\b/.test(text)
  const { argv = [] } = typeof step.command === 'object' ? step.command : {}
  const isInScript = listInterpretedWords([argv].flat()).some(word => mentionsItem(JSON.stringify(word)))
  if (isInScript || needsFactAtPlanTime(step, mentionsItem))
    throw new UnsupportedError(
      "the items are known only during the run: they can stand in a condition, and unchanged in a command's argv, env or stdin",
    )
  return step
}

function canHoldRunTimeValue(stepKey: string, value: unknown): boolean {
  return (stepKey === 'argv' && Array.isArray(value)) || ['content', 'env', 'stdin'].includes(stepKey)
}
