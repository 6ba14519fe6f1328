import { type Finding, createFinding } from '../../findings/finding.ts'
import { PASSIVE_ACTIONS } from '../../plan/actionKinds.ts'
import {
  buildOpToMarkHandlersPending,
  type MarkerName,
  markerPresentCheck,
  PENDING_MARKERS_FACT,
} from '../../plan/markers.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { Change, Check, HostName, Op, Step } from '../../plan/step.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import { invalidKeys, type KeyPath, type StepError } from '../../steps/errors.ts'
import {
  findOwnerOfOnChange,
  qualifyName,
  type StepEntry,
  isNamedWithinScopeOf,
  listActions,
} from '../../steps/entries.ts'
import type { ChangeTrigger } from '../../steps/kinds/stepKind.ts'
import { VALIDATE_SCRIPT_NAME } from '../../steps/kinds/validatedWrite.ts'
import type { ExpandedEntry } from './expansion.ts'

export function findChangeTriggerOfHandler(
  entry: StepEntry,
  { host, slug }: { readonly host: HostName; readonly slug: string },
  entries: readonly StepEntry[],
  playbookName: string,
): ChangeTrigger | undefined {
  const hasOnChange = entry.spec.onChange !== undefined
  const isHandler = hasOnChange || isReboot(entry)
  if (!isHandler) return undefined
  const markerHosts = findEarlierStepsNamedInOnChange(entry, entries).flatMap(triggeringEntry =>
    listHostsThatTriggerHandler(triggeringEntry, entry, host),
  )
  return {
    markerName: buildPendingHandlerMarkerName(entry, slug, host, playbookName),
    markerHosts: [...new Set(markerHosts)].sort(),
    hasOnChange,
  }
}

function isReboot({ spec }: StepEntry): boolean {
  return listActions(spec).some(({ kind }) => kind === 'reboot')
}

export function buildPendingHandlerMarkerName(
  entry: StepEntry,
  slug: string,
  host: HostName,
  playbook: string,
): MarkerName {
  const suffixIfClearedByReboot = isReboot(entry) ? '+boot' : ''
  return `${playbook}/${slug}@${host}${suffixIfClearedByReboot}`
}

const triggerCache = new WeakMap<readonly StepEntry[], Map<StepSpec, readonly StepEntry[]>>()

function findEarlierStepsNamedInOnChange<Entry extends StepEntry>(
  handler: StepEntry,
  entries: readonly Entry[],
): readonly Entry[] {
  const { onChange = [] } = handler.spec
  if (onChange.length === 0) return []
  const owner = findOwnerOfOnChange(handler)
  const isTrigger = (other: Entry): boolean =>
    isWrittenBefore(other, owner) && onChange.some(name => isNamedWithinScopeOf(other, name, owner))
  const triggersByOwner = triggerCache.getOrInsertComputed(entries, () => new Map())
  return triggersByOwner.getOrInsertComputed(owner.spec, () => entries.filter(isTrigger)) as readonly Entry[]
}

const STEP_LISTS: readonly unknown[] = ['steps', 'rescue', 'always']

/**
 * True if the first step stands above the second step in the playbook file. An `onChange` step can be triggered only by steps
 * above it. All iterations of a loop have the same position.
 */
function isWrittenBefore({ path }: StepEntry, { path: later }: StepEntry): boolean {
  const i = path.findIndex((key, depth) => key !== later[depth])
  const rank = (key: unknown): number => (typeof key === 'number' ? key : STEP_LISTS.indexOf(key))
  return i >= 0 && i < later.length && rank(path[i]) < rank(later[i])
}

function listHostsThatTriggerHandler(
  { spec: trigger }: StepEntry,
  handler: StepEntry,
  handlerHost: HostName,
): readonly HostName[] {
  if (trigger.hosts.includes(handlerHost)) return [handlerHost]
  const reactsToChangesOnOtherHosts = !isReboot(handler)
  return reactsToChangesOnOtherHosts ? trigger.hosts : []
}

function isInSameIteration(handler: ExpandedEntry, trigger: ExpandedEntry): boolean {
  const sharedLoops = handler.groups.filter(
    (group, i) => group === trigger.groups[i] && group.forEach !== undefined,
  )
  return sharedLoops.every((_, loopDepth) => handler.items[loopDepth] === trigger.items[loopDepth])
}

/**
 * Makes steps trigger their `onChange` handlers.
 * A step writes a marker file just before it changes anything, and the handler runs if that file exists.
 */
export function addTriggerMarkers(
  expanded: readonly ExpandedEntry[],
  playbook: string,
): readonly ExpandedEntry[] {
  const markersByCause = new Map<ExpandedEntry, Map<HostName, MarkerName[]>>()
  for (const handler of expanded)
    for (const triggeringEntry of findEarlierStepsNamedInOnChange(handler, expanded)) {
      if (!isInSameIteration(handler, triggeringEntry)) continue
      const markersByHost = markersByCause.getOrInsertComputed(triggeringEntry, () => new Map())
      for (const { host } of handler.steps)
        for (const markerHost of listHostsThatTriggerHandler(triggeringEntry, handler, host))
          markersByHost
            .getOrInsert(markerHost, [])
            .push(buildPendingHandlerMarkerName(handler, handler.slug, host, playbook))
    }
  return expanded.map(entry => {
    const markersByHost = markersByCause.get(entry)
    if (markersByHost === undefined) return entry
    const steps = entry.steps.map(step =>
      addOpThatMarksHandlersPending(step, entry.slug, markersByHost.get(step.host) ?? []),
    )
    return { ...entry, steps }
  })
}

/**
 * Makes all steps of a group with `onChange` run only if the group was triggered. The trigger is a marker file that belongs to
 * the group's last step. Steps with their own marker file for the same `onChange` are left unchanged.
 */
export function skipStepsOfGroupsThatAreNotDue(
  expanded: readonly ExpandedEntry[],
  reportError: (path: KeyPath, error: StepError) => void,
): readonly ExpandedEntry[] {
  // Go backwards, so that we see a group's last step first. The other steps of that loop iteration need its marker file.
  const closingSteps = new Map<StepSpec, ReadonlyMap<HostName, Step>>()
  const withConditions = expanded.toReversed().map(entry => {
    const owner = findOwnerOfOnChange(entry).spec
    if (entry.spec.closesGroup) closingSteps.set(owner, new Map(entry.steps.map(step => [step.host, step])))
    const gates = entry.groups.filter(group => group !== owner && closingSteps.has(group))
    const [gate] = gates
    if (gate === undefined) return entry
    if (gates.length > 1 || entry.steps.some(({ onlyFor }) => onlyFor)) {
      const message = `'${entry.name}' depends on the 'onChange' of '${gate.name}', and on a second condition that is known only at run time`
      reportError(entry.path, invalidKeys([], message, 'let a command test that condition itself'))
    }
    const addCondition = (step: Step): Step => {
      const goal = closingSteps.get(gate)?.get(step.host)?.goal ?? []
      const onlyFor = goal.filter(({ fact }) => fact === PENDING_MARKERS_FACT)
      return onlyFor.length === 0 ? step : { ...step, onlyFor }
    }
    return { ...entry, steps: entry.steps.map(addCondition) }
  })
  return withConditions.toReversed()
}

function addOpThatMarksHandlersPending(step: Step, slug: string, markerNames: readonly MarkerName[]): Step {
  if (markerNames.length === 0) return step
  const writeMarkersOp = buildOpToMarkHandlersPending(slug, markerNames)
  const pendingChecks: readonly Check[] = markerNames.map(name => markerPresentCheck(step.host, name))
  const { undo } = step
  return {
    ...step,
    run: insertBeforeFirstChange(writeMarkersOp, step.run),
    leaves: pendingChecks,
    ...(undo !== undefined && {
      undo: { ...undo, run: insertBeforeFirstChange(writeMarkersOp, undo.run) } satisfies Change,
    }),
  }
}

/**
 * Inserts the operation that triggers `onChange` steps just before the first operation that changes the host. That way, a failure
 * before any change, such as a config file that fails validation, triggers nothing.
 */
function insertBeforeFirstChange(markerOp: Op, run: readonly Op[]): readonly Op[] {
  const index = run.findIndex(op => !isHarmlessOp(op))
  return index < 0 ? run : [...run.slice(0, index), markerOp, ...run.slice(index)]
}

function isHarmlessOp(op: Op): boolean {
  if ('exec' in op) return op.exec.argv[3] === VALIDATE_SCRIPT_NAME
  return 'await' in op || 'ask' in op || ('write' in op && op.replaces !== undefined)
}

/** True if the step only waits. A step without any action is reported by another validation rule. */
function isPassiveStep({ spec }: StepEntry): boolean {
  const kinds = listActions(spec).map(({ kind }) => kind)
  return kinds.length > 0 && kinds.every(kind => PASSIVE_ACTIONS.includes(kind))
}

export function validateOnChange(entry: StepEntry, entries: readonly StepEntry[]): readonly Finding[] {
  const { spec } = entry
  const owner = findOwnerOfOnChange(entry)
  const { path } = owner
  const [action] = spec.actions
  const restarts = action?.kind === 'service' && action.state !== 'running' && action.state !== 'stopped'
  if (spec.onChange === undefined) return []
  const findings: Finding[] = []
  const reject = (message: string, help: string) =>
    findings.push(createFinding('RB0903', [...path, 'onChange'], message, help))
  if (action?.kind === 'service' && !restarts)
    reject(
      `'onChange' requires a service that is restarted, reloaded or completed, not '${action.state}'`,
      "write 'state: restarted', which also starts a stopped service",
    )
  else if (action !== undefined && !restarts && action.kind !== 'command' && action.kind !== 'reboot')
    reject(
      `'onChange' works with command, service, reboot and groups, not with ${action.kind}, which runs whenever it is needed`,
      "delete 'onChange'",
    )
  const earlier = entries.filter(other => isWrittenBefore(other, owner))
  for (const [i, name] of spec.onChange.entries()) {
    const report = (message: string, help: string) =>
      findings.push(createFinding('RB0917', [...path, 'onChange', i], message, help))
    const causes = earlier.filter(other => isNamedWithinScopeOf(other, name, owner))
    const [triggeringEntry] = causes
    if (triggeringEntry === undefined) {
      const isLater = entries.some(other => isNamedWithinScopeOf(other, name, owner))
      const earlierNames = earlier.flatMap(({ spec: step, groups }) =>
        [...groups, step].map((one, depth) =>
          qualifyName({ spec: one, groups: groups.slice(owner.groups.length, depth) }),
        ),
      )
      const help = isLater
        ? "a step with 'onChange' must come after the step that it names"
        : suggestName(name, [...new Set(earlierNames)], 'steps before it')
      report(`no step before this one is called '${name}'`, help)
    } else if (causes.every(isPassiveStep))
      report(
        `'${name}' never changes anything, so it cannot trigger 'onChange'`,
        'name a step that makes a change',
      )
    else if (
      isReboot(entry) &&
      !causes.some(other => other.spec.hosts.some(host => spec.hosts.includes(host)))
    )
      report(
        `'${name}' runs on other hosts, but a host is rebooted only for its own changes`,
        'give both steps the same hosts',
      )
    else if (mayRunBeforeItsTrigger(spec, triggeringEntry.spec))
      report(
        `'${name}' has a different 'before' or 'after', so it may run later than this step`,
        "give both steps the same 'before' and 'after', or remove them from this step",
      )
  }
  return findings
}

function mayRunBeforeItsTrigger(spec: StepSpec, triggeringEntry: StepSpec): boolean {
  const isLast = spec.before === undefined && spec.after === undefined
  return !isLast && (spec.before !== triggeringEntry.before || spec.after !== triggeringEntry.after)
}
