/** A procedure is a playbook that is meant to act on every run, whereas other playbooks describe a desired state. */
import { PASSIVE_ACTIONS } from '../../plan/actionKinds.ts'
import type { Step, HostName } from '../../plan/step.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listStepEntries, type StepEntry } from '../../steps/entries.ts'
import { lineFact } from '../../steps/kinds/editFile.ts'
import type { ExpandedEntry } from './expansion.ts'
import { checkLineConflicts } from './lineConflicts.ts'
import { type Disruption, disruptUnit } from '../../steps/kinds/disruptions.ts'

export function isCommandWithoutCheck({ actions: [action], cleanup, onChange }: StepSpec): boolean {
  if (action?.kind !== 'command' || cleanup?.part === 'rescue') return false
  return (onChange ?? action.register ?? action.goal ?? action.creates ?? action.unless) === undefined
}

const isPassive = ({ actions }: StepSpec): boolean =>
  actions.some(({ kind }) => PASSIVE_ACTIONS.includes(kind))

/**
 * True if the playbook is a task to carry out, such as a release, rather than a desired state. Unless the playbook declares
 * `procedure`, we guess from its steps. A wrong guess affects only which conflicts and warnings are reported.
 */
export function isProcedure({ procedure, steps = [], ucp, swarm, registry }: Topology): boolean {
  if (procedure) return true
  if (ucp ?? swarm ?? registry) return false
  const specs = listStepEntries(steps).map(({ spec }) => spec)
  const actions = specs.flatMap(spec => spec.actions)
  if (actions.some(action => 'register' in action || (action.kind === 'pause' && action.always))) return true
  const changes = specs.filter(spec => !isPassive(spec))
  return changes.filter(isCommandWithoutCheck).length >= Math.max(2, changes.length / 2)
}

/**
 * Splits the steps into phases. A phase ends at each step that runs a program, waits or checks something. Conflicting edits are
 * reported only within a phase, because a playbook may edit a file, run a command, and then revert the edit on purpose.
 */
export function splitIntoPhases(entries: readonly ExpandedEntry[]): readonly (readonly ExpandedEntry[])[] {
  const phases: ExpandedEntry[][] = [[]]
  for (const entry of entries) {
    const runsProgram = entry.spec.actions.some(({ kind }) =>
      ['command', 'service', 'package', 'reboot'].includes(kind),
    )
    if (runsProgram || isPassive(entry.spec)) phases.push([])
    else phases.at(-1)?.push(entry)
  }
  return phases
}

/**
 * Tells the planner that `line` steps can undo each other, which it normally assumes they do not.
 * This is needed for a one-off task that edits a line and later reverts the edit.
 */
export function markTemporaryEdits(entries: readonly ExpandedEntry[], topology: Topology) {
  if (!isProcedure(topology) || checkLineConflicts(entries).length === 0) return entries
  const touches = { goalPaths: true, facts: [lineFact.name] } as const
  const mark = (step: Step): Step => (step.goal[0]?.fact === lineFact.name ? { ...step, touches } : step)
  return entries.map(entry => ({ ...entry, steps: entry.steps.map(mark) }))
}

export function isStopStep({ spec }: StepEntry): boolean {
  return spec.actions.some(action => action.kind === 'service' && action.state === 'stopped')
}

/** True if a step that is written after `stop` starts the unit on this host. */
export function isUnitStartedAfter(
  stop: StepEntry,
  host: HostName,
  unit: string,
  written: readonly StepEntry[],
  expanded: readonly ExpandedEntry[],
): boolean {
  const later = new Set(
    written.slice(written.findIndex(({ spec }) => spec === stop.spec) + 1).map(({ spec }) => spec),
  )
  const startsUnit = ({ on, effect }: Disruption): boolean =>
    (effect === 'start' || effect === 'restart') &&
    JSON.stringify(on) === JSON.stringify(disruptUnit(unit, effect).on)
  return expanded.some(
    ({ spec, steps, disruptions }) =>
      later.has(spec) &&
      steps.some(step => step.host === host && disruptions?.get(step.id)?.some(startsUnit)),
  )
}
