import { listExclusiveResources } from '../plan/order.ts'
import type { Plan, Step, StepId } from '../plan/step.ts'
import type { Run } from '../run/fold.ts'
import type { CriticalStep } from './estimate.ts'
import { pluralize, formatDuration } from './layout.ts'
import { groupBy, maxBy } from './lists.ts'

const MAX_LISTED_KINDS = 3

/** Runs shorter than this get no summary line about which steps took the most time. */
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

/** Finds the chain of steps that determined a run's duration. Returns undefined for an empty or resumed run. */
export function measureCriticalPath(
  { steps }: Plan,
  run: Run,
  tookSeconds: number,
): MeasuredPath | undefined {
  /** Start and end time of each step. A step that did no work inherits the times of the dependency that ended last. */
  const timings = new Map<StepId, StepTiming | undefined>()
  const timingsByResource = new Map<string, StepTiming[]>()
  for (const step of steps) {
    const { startedAt, endedAt } = run.steps.get(step.id) ?? {}
    if (step.barrier || startedAt === undefined || endedAt === undefined) {
      timings.set(step.id, findLastEnded(step.needs.map(id => timings.get(id))))
      continue
    }
    const timing = { step, beganMs: Date.parse(startedAt), endedMs: Date.parse(endedAt) }
    timings.set(step.id, timing)
    for (const resource of listExclusiveResources(step))
      timingsByResource.getOrInsert(resource, []).push(timing)
  }
  const last = findLastEnded([...timings.values()])
  if (last === undefined) return undefined
  // Remember the steps already on the path. Two steps with identical timestamps could otherwise cause an endless loop.
  const visited = new Set<StepTiming>()
  for (const holders of timingsByResource.values()) holders.sort((a, b) => a.endedMs - b.endedMs)
  // Returns the last step that used a host or lock before the given time. We trace the path backwards in time, so later steps are
  // no longer needed and can be discarded.
  const findPreviousHolder = (resource: string, beforeMs: number): StepTiming | undefined => {
    const holders = timingsByResource.get(resource) ?? []
    holders.length = holders.findLastIndex(holder => !(holder.endedMs > beforeMs || visited.has(holder))) + 1
    return holders.at(-1)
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
      ...listExclusiveResources(step).map(resource => findPreviousHolder(resource, beganMs)),
    ])
    if (current !== undefined) betweenMs += Math.max(0, beganMs - current.endedMs)
  }
  if (last.endedMs - firstMs > (tookSeconds + 1) * 1000) return undefined
  return { path: path.reverse(), betweenSeconds: betweenMs / 1000 }
}

/** Returns a heading, and a line for each kind of step that took long. A short run gets no lines. */
export function describeWhereRunSpentMostTime(plan: Plan, run: Run, tookSeconds: number): readonly string[] {
  const criticalPath = tookSeconds < MIN_RUN_SECONDS ? undefined : measureCriticalPath(plan, run, tookSeconds)
  if (criticalPath === undefined) return []
  const { path, betweenSeconds } = criticalPath
  const waiting =
    betweenSeconds < tookSeconds / 10 ? [] : [{ title: 'between steps', seconds: betweenSeconds }]
  const rows = [...listLongestKinds(path), ...waiting]
  const lines = rows.map(({ title, seconds }) => `  ${formatDuration(seconds).padStart(7)}  ${title}`)
  return lines.length === 0 ? [] : ['most time spent on:', ...lines]
}

/** Names the kinds of step that take the most time, for example 'Join d2 (and 1 similar step) 6m 10s'. */
export function summarizePath(
  path: readonly CriticalStep[],
  formatSeconds: (seconds: number) => string = formatDuration,
): string {
  return listLongestKinds(path)
    .map(({ title, seconds }) => `${title} ${formatSeconds(seconds)}`)
    .join(', ')
}

function listLongestKinds(path: readonly CriticalStep[]) {
  const sumSeconds = (entries: readonly CriticalStep[]) =>
    entries.reduce((sum, { seconds }) => sum + seconds, 0)
  return groupBy(path, ({ step }) => step.kind)
    .map(sameKind => {
      const similar = sameKind.length === 1 ? '' : ` (and ${pluralize(sameKind.length - 1, 'similar step')})`
      return { title: sameKind[0].step.title + similar, seconds: sumSeconds(sameKind) }
    })
    .filter(({ seconds }) => seconds >= sumSeconds(path) / 10)
    .sort((a, b) => b.seconds - a.seconds)
    .slice(0, MAX_LISTED_KINDS)
}

function findLastEnded(timings: readonly (StepTiming | undefined)[]): StepTiming | undefined {
  return maxBy(timings, ({ endedMs }) => endedMs)
}
