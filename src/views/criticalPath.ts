import { listExclusiveResources } from '../plan/order.ts'
import type { Plan, Step, StepId } from '../plan/step.ts'
import type { Run } from '../run/fold.ts'
import { maxBy, type CriticalStep } from './estimate.ts'
import { pluralize, formatDuration } from './layout.ts'

const MAX_LISTED_KINDS = 3

/** Shorter runs get no breakdown of where the time went. */
const MIN_RUN_SECONDS = 60

interface StepTiming {
  readonly step: Step
  readonly beganMs: number
  readonly endedMs: number
}

/** The critical path of a finished run: the chain of steps that each waited for the previous one. */
export interface MeasuredPath {
  readonly path: readonly CriticalStep[]
  /** Total time between the steps, spent waiting for quorums, prompts or host checks. */
  readonly betweenSeconds: number
}

/**
 * Returns undefined if no step ran, or if the run was interrupted and resumed.
 * @param tookSeconds wall-clock duration of the run
 */
export function measureCriticalPath(
  { steps }: Plan,
  run: Run,
  tookSeconds: number,
): MeasuredPath | undefined {
  /**
   * Maps each step to its timing.
   * Steps that did no work (barriers, skipped steps) map to the timing of their latest dependency.
   */
  const timings = new Map<StepId, StepTiming | undefined>()
  const byPlace = new Map<string, StepTiming[]>()
  for (const step of steps) {
    const { startedAt, endedAt } = run.steps.get(step.id) ?? {}
    if (step.barrier || startedAt === undefined || endedAt === undefined) {
      timings.set(step.id, findLastEnded(step.needs.map(id => timings.get(id))))
      continue
    }
    const ran = { step, beganMs: Date.parse(startedAt), endedMs: Date.parse(endedAt) }
    timings.set(step.id, ran)
    for (const place of listExclusiveResources(step)) {
      const users = byPlace.get(place)
      if (users) users.push(ran)
      else byPlace.set(place, [ran])
    }
  }
  const last = findLastEnded([...timings.values()])
  if (last === undefined) return undefined
  // Steps of zero duration can share timestamps, so track visited steps to avoid a cycle.
  const visited = new Set<StepTiming>()
  for (const users of byPlace.values()) users.sort((a, b) => a.endedMs - b.endedMs)
  /**
   * Finds the last step that used a host or lock before `ms`.
   * Discards later steps from the list, since the search moves backwards in time.
   */
  const findPreviousUser = (place: string, ms: number): StepTiming | undefined => {
    const users = byPlace.get(place) ?? []
    for (
      let newest = users.at(-1);
      newest && (newest.endedMs > ms || visited.has(newest));
      newest = users.at(-1)
    )
      users.pop()
    return users.at(-1)
  }
  const path: CriticalStep[] = []
  let [betweenMs, firstMs] = [0, last.beganMs]
  for (let current: StepTiming | undefined = last; current !== undefined;) {
    const { step, beganMs, endedMs }: StepTiming = current
    visited.add(current)
    path.push({ step, seconds: (endedMs - beganMs) / 1000 })
    firstMs = beganMs
    current = findLastEnded([
      ...step.needs.map(id => timings.get(id)).filter(need => need && !visited.has(need)),
      ...listExclusiveResources(step).map(place => findPreviousUser(place, beganMs)),
    ])
    if (current !== undefined) betweenMs += Math.max(0, beganMs - current.endedMs)
  }
  if (last.endedMs - firstMs > (tookSeconds + 1) * 1000) return undefined
  return { path: path.reverse(), betweenSeconds: betweenMs / 1000 }
}

/** Returns the summary line 'most of the time: …', or undefined for a short run. */
export function describeTimeSpent(plan: Plan, run: Run, tookSeconds: number): string | undefined {
  const spent = tookSeconds < MIN_RUN_SECONDS ? undefined : measureCriticalPath(plan, run, tookSeconds)
  if (spent === undefined) return undefined
  const between =
    spent.betweenSeconds < tookSeconds / 10 ? '' : `, between steps ${formatDuration(spent.betweenSeconds)}`
  return `most of the time: ${summarizePath(spent.path)}${between}`
}

/** Names the step kinds that take the most time: 'dtr.join 6m 10s (2 steps), Install UCP on m1 2m 05s'. */
export function summarizePath(
  path: readonly CriticalStep[],
  formatSeconds: (seconds: number) => string = formatDuration,
): string {
  const byKind = new Map<string, { seconds: number; readonly steps: Step[] }>()
  for (const { step, seconds } of path) {
    const total = byKind.get(step.kind) ?? { seconds: 0, steps: [] }
    total.seconds += seconds
    total.steps.push(step)
    byKind.set(step.kind, total)
  }
  const totalSeconds = path.reduce((sum, { seconds }) => sum + seconds, 0)
  return [...byKind]
    .filter(([, { seconds }]) => seconds >= totalSeconds / 10)
    .sort(([, a], [, b]) => b.seconds - a.seconds)
    .slice(0, MAX_LISTED_KINDS)
    .map(([kind, { seconds, steps }]) =>
      steps.length === 1
        ? `${steps[0]?.title ?? kind} ${formatSeconds(seconds)}`
        : `${kind} ${formatSeconds(seconds)} (${pluralize(steps.length, 'step')})`,
    )
    .join(', ')
}

function findLastEnded(timings: readonly (StepTiming | undefined)[]): StepTiming | undefined {
  return maxBy(timings, ({ endedMs }) => endedMs)
}
