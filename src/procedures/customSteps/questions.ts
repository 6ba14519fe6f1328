/**
 * A `pause` step prompts once for all its hosts, or once per batch in a rolling update.
 * Every plan step needs a host, so the prompt is assigned to the first host in the run.
 */
import { PASSIVE_STEP_KINDS } from '../../plan/actionKinds.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import type { Facts } from '../../plan/fact.ts'
import { sortByDependencies } from '../../plan/order.ts'
import type { HostName, Step, StepId, Value } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { StepEntry } from '../../steps/entries.ts'
import { splitIntoBatches } from './batches.ts'
import { listPendingSteps } from './pendingSteps.ts'
import { CONFIRMATION_SCHEMA } from '../../plan/questions.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import { buildQuestion } from '../../steps/kinds/pause.ts'

export const isQuestionForAllHosts = ({ actions: [action] }: StepSpec): boolean =>
  action?.kind === 'pause' || action?.kind === 'manual'

/**
 * Adds a prompt to the start of a step that has `confirm`. Such steps run one at a time, so that the operator sees only one
 * prompt at a time.
 * @param readText evaluates the expressions in the prompt. It returns undefined if that needs a host that was not queried yet.
 */
export function withConfirmation(
  step: Step,
  { confirm, hosts }: StepSpec,
  readText: (text: string) => Value | undefined,
): Step {
  if (confirm === undefined) return step
  const text = readText(confirm) ?? confirm
  const prefix = hosts.length > 1 ? `${step.host}: ` : ''
  const question = buildQuestion(
    typeof text === 'string' ? prefix + text : { join: [prefix, text] },
    CONFIRMATION_SCHEMA,
  )
  const notes = [...(step.notes ?? []), `asks first: ${question.ask}`]
  return { ...step, run: [question, ...step.run], notes, lane: 'confirmation' }
}

export function listHostsOfEachQuestion(
  { spec, groups }: StepEntry,
  { only, excludedHosts = [] }: Topology,
): readonly (readonly HostName[])[] {
  const selected = spec.hosts.filter(host => only?.hosts.includes(host) ?? true)
  const rollingGroup = groups.find(({ atOnce }) => atOnce !== undefined)
  return (rollingGroup ? splitIntoBatches(rollingGroup) : [selected]).map(batch => {
    const hosts = selected.filter(host => batch.includes(host))
    const present = hosts.filter(host => !excludedHosts.includes(host))
    return present.length > 0 ? present : hosts
  })
}

const getMessage = ({ run: [op] }: Step): Value => (op && 'ask' in op ? (op.shows ?? op.ask) : '')

/**
 * Merges the per-host copies of a `pause` step into one prompt. If the hosts' messages differ, the prompt shows each message. The
 * prompt is skipped only if its condition is false on every host.
 */
export function mergeQuestions(first: Step, others: readonly Step[]): Step {
  const { onlyFor, ...step } = first
  const differing = others.filter(
    other => canonicalJson(getMessage(other)) !== canonicalJson(getMessage(first)),
  )
  const showsByHost = Object.fromEntries(others.map(other => [other.host, getMessage(other)]))
  const leavesOutIf = [first, ...others].flatMap(one => one.onlyFor ?? [])
  const byHost = { showsByHost, ...(leavesOutIf.length > 0 && { leavesOutIf }) }
  const otherConditions = others
    .flatMap(other => other.onlyFor ?? [])
    .filter(({ args }) => JSON.stringify(args) !== JSON.stringify(onlyFor?.[0]?.args))
  return {
    ...step,
    run: step.run.map(op => ('ask' in op && differing.length > 0 ? { ...op, ...byHost } : op)),
    ...(onlyFor && others.every(other => other.onlyFor) && { onlyFor: [...onlyFor, ...otherConditions] }),
  }
}

const isQuestionBeforeChanges = ({ kind, goal, opaque }: Step): boolean =>
  kind === 'step.pause' && goal.length === 0 && !opaque

const canChangeHost = ({ kind, barrier }: Step): boolean => !barrier && !PASSIVE_STEP_KINDS.includes(kind)

/**
 * Removes a prompt if the steps after it have nothing to change. Some prompts are treated differently:
 * - A prompt followed only by checks is about the earlier steps. It is kept if any step changes something.
 * - A prompt under `rescue` or `always` is always kept.
 * - In a playbook that consists of checks and prompts, all prompts are kept.
 */
export function withoutNeedlessQuestions(
  steps: readonly Step[],
  topology: Topology,
  facts: Facts,
): readonly Step[] {
  if (!steps.some(isQuestionBeforeChanges)) return steps
  const ordered = sortByDependencies(steps)
  const changes = listPendingSteps(ordered, topology, facts).filter(
    step => canChangeHost(step) && !topology.excludedHosts?.includes(step.host),
  )
  const beforePossibleChange = listAwaitedSteps(ordered.filter(canChangeHost), ordered)
  const createTestOfNeed = (causes: readonly Step[]) => {
    const beforeCause = listAwaitedSteps(causes, ordered)
    return ({ id }: Step): boolean => (beforePossibleChange.has(id) ? beforeCause.has(id) : causes.length > 0)
  }
  const isNeededNow = createTestOfNeed(changes)
  const isNeededEveryTime = createTestOfNeed(changes.filter(({ opaque }) => opaque))
  const isChecklist = !steps.some(canChangeHost)
  const withOpacity = ordered.map((step): Step => {
    if (!isQuestionBeforeChanges(step)) return step
    return isChecklist || step.cleanup || isNeededEveryTime(step) ? { ...step, opaque: true } : step
  })
  return filterStepsKeepingDependencies(
    withOpacity,
    step => !isQuestionBeforeChanges(step) || isNeededNow(step),
  )
}

/** Returns the ids of all direct and indirect dependencies of the `waiting` steps. */
function listAwaitedSteps(waiting: readonly Step[], ordered: readonly Step[]): ReadonlySet<StepId> {
  const awaited = new Set(waiting.flatMap(({ needs }) => needs))
  for (const { id, needs } of ordered.toReversed())
    if (awaited.has(id)) for (const need of needs) awaited.add(need)
  return awaited
}
