import type { HostName, Step } from '../plan/step.ts'
import { formatHostRanges, MAX_UNGROUPED, replaceHostInTitle, getStepSignature } from './groupSteps.ts'
import type { PlanReport } from './text.ts'

/** The batches after the first one in a rolling change, which repeat the same steps on other hosts. */
export interface LaterBatches {
  /** The last step of the first batch. */
  readonly after: Step
  readonly steps: readonly Step[]
  /** Maps every step of every batch to the step of the first batch that represents it. */
  readonly firsts: ReadonlyMap<Step, Step>
  /** Summary such as 'then the same on w2 to w50, one at a time'. */
  readonly words: string
}

/** Consecutive steps that do the same thing on different hosts. */
interface StepSequence {
  /** Numeric stand-in for the steps' signature, which can be long. */
  readonly key: number
  readonly steps: Step[]
}

/**
 * Detects rolling changes (`atOnce`) across many hosts, so that views can show only the first batch.
 * @param steps in plan order
 */
export function findLaterBatches(report: PlanReport, steps: readonly Step[]): readonly LaterBatches[] {
  // Full signatures are expensive and most plans have no batches, so first check whether any title repeats.
  const titles = findNextRepeats(
    groupConsecutiveSteps(steps, step => `${step.section} ${replaceHostInTitle(step)}`),
  )
  if (titles.every(next => next === undefined)) return []
  const runs = groupConsecutiveSteps(steps, step => getStepSignature(report, step))
  const found: LaterBatches[] = []
  const following = findNextRepeats(runs)
  for (let index = 0; index < runs.length; index += 1) {
    const length = (following[index] ?? index) - index
    // Run this check first, because it only needs to look at one batch.
    if (length === 0 || !hasStepOnEveryHost(runs.slice(index, index + length))) continue
    let end = index + length
    while (end < runs.length && runs[end]?.key === runs[end - length]?.key) end += 1
    const batchCount = Math.floor((end - index) / length)
    if (batchCount < 2) continue
    const getBatch = (i: number): readonly StepSequence[] =>
      runs.slice(index + i * length, index + (i + 1) * length)
    const batches = Array.from({ length: batchCount }, (_, i) => getBatch(i))
    const hosts = batches.map(listBatchHosts)
    const [first = []] = hosts
    const later = batches.slice(1).flatMap(batch => batch.flatMap(run => run.steps))
    const after = getBatch(0).at(-1)?.steps.at(-1)
    const areHostsDistinct = new Set(hosts.flat()).size === hosts.flat().length
    if (
      after === undefined ||
      !areHostsDistinct ||
      hosts.flat().length <= MAX_UNGROUPED ||
      !batches.every(hasStepOnEveryHost)
    )
      continue
    const pace = first.length === 1 ? 'one' : String(first.length)
    const words = `then the same on ${formatHostRanges(hosts.slice(1).flat())}, ${pace} at a time`
    const firsts = batches.flatMap(batch =>
      batch.flatMap(({ steps: sequenceSteps }, i) =>
        sequenceSteps.map(step => [step, batches[0]?.[i]?.steps[0] ?? step] as const),
      ),
    )
    found.push({ after, steps: later, firsts: new Map(firsts), words })
    index += batchCount * length - 1
  }
  return found
}

function groupConsecutiveSteps(
  steps: readonly Step[],
  getSignature: (step: Step) => string,
): readonly StepSequence[] {
  const keys = new Map<string, number>()
  const runs: StepSequence[] = []
  for (const step of steps) {
    const signature = getSignature(step)
    const key = keys.get(signature) ?? keys.size
    keys.set(signature, key)
    const last = runs.at(-1)
    if (last?.key === key) last.steps.push(step)
    else runs.push({ key, steps: [step] })
  }
  return runs
}

/** Returns, for each sequence, the index of the next sequence with the same key. */
function findNextRepeats(runs: readonly StepSequence[]): readonly (number | undefined)[] {
  const last = new Map<number, number>()
  const next: (number | undefined)[] = []
  for (let index = runs.length - 1; index >= 0; index -= 1) {
    const key = runs[index]?.key ?? -1
    next[index] = last.get(key)
    last.set(key, index)
  }
  return next
}

function listBatchHosts(batch: readonly StepSequence[]): readonly HostName[] {
  return [...new Set(batch.flatMap(({ steps }) => steps.map(({ host }) => host)))]
}

/** A real batch has at least one step that runs on all of its hosts. */
function hasStepOnEveryHost(batch: readonly StepSequence[]): boolean {
  const hostCount = listBatchHosts(batch).length
  return batch.some(({ steps }) => steps.length === hostCount)
}
