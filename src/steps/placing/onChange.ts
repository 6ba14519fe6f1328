import type { Finding } from '../../plan/finding.ts'
import { writeNotesOp, type NoteName, notePendingCheck } from '../../plan/owed.ts'
import type { Change, Check, HostName, Op, Step } from '../../plan/step.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import { type StepEntry, isReferredToAs } from '../entries.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { ExpandedEntry } from '../expand.ts'
import { stepFinding } from '../pages.ts'
import { VALIDATE_SCRIPT_NAME } from '../kinds/validatedWrite.ts'

/** Describes the marker files that trigger an `onChange` step on one host (see plan/owed.ts). */
export interface ChangeTrigger {
  /** The name under which the step's marker files are stored. */
  readonly step: NoteName
  /**
   * The hosts that store the marker files: the step's own host if a triggering step runs there, else the hosts of
   * the triggering steps.
   */
  readonly on: readonly HostName[]
  /**
   * True if other steps trigger this step.
   * False for a reboot without `onChange`, which runs when the operating system requests it.
   */
  readonly causes: boolean
}

const PASSIVE_KINDS: readonly string[] = ['waitFor', 'pause']

/** Returns undefined for a step that has no `onChange` and is not a reboot. */
export function findChangeTrigger(
  entry: StepEntry,
  { host, slug }: { readonly host: HostName; readonly slug: string },
  entries: readonly StepEntry[],
  playbook: string,
): ChangeTrigger | undefined {
  const causes = entry.spec.onChange !== undefined
  if (!causes && !isReboot(entry)) return undefined
  const on = findTriggeringSteps(entry, entries).flatMap(cause =>
    listHostsThatTriggerFollower(cause, entry, host),
  )
  return { step: buildNoteName(entry, slug, host, playbook), on: [...new Set(on)].sort(), causes }
}

function isReboot({ spec }: StepEntry): boolean {
  return [...spec.actions, ...(spec.whole ?? [])].some(({ kind }) => kind === 'reboot')
}

export function buildNoteName(entry: StepEntry, slug: string, host: HostName, playbook: string): NoteName {
  return `${playbook}/${slug}@${host}${isReboot(entry) ? '+boot' : ''}`
}

/** Returns the earlier steps that `onChange` names, directly or through a group. */
function findTriggeringSteps<One extends StepEntry>(
  entry: StepEntry,
  entries: readonly One[],
): readonly One[] {
  const { spec, path } = entry
  const { onChange = [] } = spec
  if (onChange.length === 0) return []
  // A loop produces several entries for one playbook step, so compare positions by distinct playbook paths.
  const paths = new Set(entries.map(other => other.path.join()))
  const earlier = [...paths].slice(0, [...paths].indexOf(path.join()))
  return entries.filter(
    other => earlier.includes(other.path.join()) && onChange.some(name => isReferredToAs(other, name, entry)),
  )
}

/**
 * Returns the hosts on which a change triggers the `onChange` step on `host`.
 * A reboot is triggered only by changes on its own host.
 */
function listHostsThatTriggerFollower(
  { spec: { hosts } }: StepEntry,
  follower: StepEntry,
  host: HostName,
): readonly HostName[] {
  if (hosts.includes(host)) return [host]
  return isReboot(follower) ? [] : hosts
}

/** True if both steps belong to the same iteration of every loop that they share. */
function isOfSameItem(follower: ExpandedEntry, cause: ExpandedEntry): boolean {
  const loops = follower.groups.filter((group, i) => group === cause.groups[i] && group.forEach !== undefined)
  return loops.every((_, i) => follower.items[i] === cause.items[i])
}

/**
 * Makes every step named in an `onChange` write a marker file for each step that it triggers, before it changes
 * anything.
 */
export function addChangeNotes(
  expanded: readonly ExpandedEntry[],
  playbook: string,
): readonly ExpandedEntry[] {
  /** Names of the marker files to write, by triggering step and host. */
  const followers = new Map<ExpandedEntry, Map<HostName, NoteName[]>>()
  for (const follower of expanded)
    for (const cause of findTriggeringSteps(follower, expanded).filter(cause =>
      isOfSameItem(follower, cause),
    ))
      for (const { host } of follower.steps)
        for (const noteHost of listHostsThatTriggerFollower(cause, follower, host)) {
          const onHosts = followers.get(cause) ?? new Map<HostName, NoteName[]>()
          followers.set(cause, onHosts)
          onHosts.set(noteHost, [
            ...(onHosts.get(noteHost) ?? []),
            buildNoteName(follower, follower.slug, host, playbook),
          ])
        }
  if (followers.size === 0) return expanded
  return expanded.map(entry => {
    const onHosts = followers.get(entry)
    if (onHosts === undefined) return entry
    return {
      ...entry,
      steps: entry.steps.map(step => addPendingMarkerOp(step, entry.slug, onHosts.get(step.host) ?? [])),
    }
  })
}

function addPendingMarkerOp(step: Step, slug: string, markerNames: readonly NoteName[]): Step {
  if (markerNames.length === 0) return step
  const writeMarkersOp = writeNotesOp(slug, markerNames)
  const leaves: readonly Check[] = markerNames.map(name => notePendingCheck(step.host, name))
  const { undo } = step
  return {
    ...step,
    run: insertBeforeFirstChange(writeMarkersOp, step.run),
    leaves,
    ...(undo !== undefined && {
      undo: { ...undo, run: insertBeforeFirstChange(writeMarkersOp, undo.run) } satisfies Change,
    }),
  }
}

/**
 * Inserts the write of a marker file just before the step's first real change.
 * Writing and validating a temporary file does not count.
 */
function insertBeforeFirstChange(noteOp: Op, run: readonly Op[]): readonly Op[] {
  const index = run.findIndex(op => !isHarmlessOp(op))
  return index < 0 ? run : [...run.slice(0, index), noteOp, ...run.slice(index)]
}

function isHarmlessOp(op: Op): boolean {
  if ('exec' in op) return op.exec.argv[3] === VALIDATE_SCRIPT_NAME
  return 'await' in op || 'ask' in op || ('write' in op && op.replaces !== undefined)
}

/** True if the step only waits. A step without any action is reported by another validation rule. */
function isPassiveStep({ spec: { actions, whole = [] } }: StepEntry): boolean {
  const kinds = [...actions, ...whole].map(({ kind }) => kind)
  return kinds.length > 0 && kinds.every(kind => PASSIVE_KINDS.includes(kind))
}

export function validateOnChange(entry: StepEntry, entries: readonly StepEntry[]): readonly Finding[] {
  const { spec, path } = entry
  const [action] = spec.actions
  const restarts = action?.kind === 'service' && (action.state === 'restarted' || action.state === 'reloaded')
  if (spec.onChange === undefined) return []
  const found: Finding[] = []
  const reject = (message: string, help: string) =>
    found.push(stepFinding('RB0903', [...path, 'onChange'], message, help))
  if (action?.kind === 'service' && !restarts)
    reject(
      `'onChange' goes with a service that is restarted or reloaded, not with '${action.state}'`,
      "write 'state: restarted', which also means that it runs",
    )
  else if (action !== undefined && !restarts && action.kind !== 'command' && action.kind !== 'reboot')
    reject(
      `'onChange' goes with command, service and reboot, not with ${action.kind}, which runs whenever it is needed`,
      "delete 'onChange'",
    )
  const at = entries.indexOf(entry)
  const earlier = entries.slice(0, at)
  for (const [i, name] of spec.onChange.entries()) {
    const report = (message: string, help: string) =>
      found.push(stepFinding('RB0917', [...path, 'onChange', i], message, help))
    const causes = earlier.filter(other => isReferredToAs(other, name, entry))
    const [cause] = causes
    if (cause === undefined) {
      const isLater = entries.some(other => isReferredToAs(other, name, entry))
      const help = isLater
        ? 'what follows a change stands after it in the list'
        : suggestName(
            name,
            [
              ...new Set(
                earlier.flatMap(other => [other.spec.name, ...other.groups.map(group => group.name)]),
              ),
            ],
            'steps before it',
          )
      report(`no step before this one is called '${name}'`, help)
    } else if (causes.every(isPassiveStep))
      report(`'${name}' changes nothing, so nothing can follow from it`, 'name a step that does')
    else if (
      isReboot(entry) &&
      !causes.some(other => other.spec.hosts.some(host => spec.hosts.includes(host)))
    )
      report(
        `'${name}' runs on other hosts, and a host is rebooted only for what was changed there`,
        'give both the same hosts',
      )
    else if (isPlacedDifferently(spec, cause.spec))
      report(
        `'${name}' has another place among the steps of products, and may come later`,
        `give both the same 'before' and 'after', or this one neither`,
      )
  }
  return found
}

/**
 * True if the triggering step `cause` may run after the triggered step.
 * A step without `before` and `after` runs last, so it is always safe.
 */
function isPlacedDifferently(spec: StepSpec, cause: StepSpec): boolean {
  const isLast = spec.before === undefined && spec.after === undefined
  return !isLast && (spec.before !== cause.before || spec.after !== cause.after)
}
