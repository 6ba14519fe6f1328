import { hasLateCondition } from '../plan/actionKinds.ts'
import type { StepForecast } from '../plan/forecast.ts'
import { STORE_ERROR_PREFIX } from '../plan/progressLines.ts'
import type { Plan, Step, StepId } from '../plan/step.ts'
import type { Event, StepResult } from '../run/event.ts'
import { sanitizeOutput } from './clean.ts'
import { escapePlanForDisplay } from './escapedPlan.ts'
import { summarizeStepsAsOneLine, groupSteps, type StepGroup } from './groupSteps.ts'
import { formatDuration } from './layout.ts'
import { groupBy } from './lists.ts'
import { isCheck } from './outline.ts'
import { listPendingSteps } from './overview.ts'
import type { View } from './view.ts'
import { describeWhatStepWaitsFor, type FactDescriptions } from './waiting.ts'

/** CI systems kill jobs that print nothing, so a "still running" line is logged after this much silence. */
const FIRST_HEARTBEAT_MS = 120_000
const NEXT_HEARTBEAT_MS = 240_000

export interface ShortLogOptions {
  readonly write: (text: string) => void
  readonly subjects: FactDescriptions
  /** Whether the plan expects each step to run. A step that does nothing, as expected, is left out of the log. */
  readonly forecasts: readonly StepForecast[]
  /** Steps that ended before this run was resumed. */
  readonly endedEarlier: ReadonlySet<StepId>
  /** Path of the complete log file, which has every command and its output. */
  readonly fullLog: string
  /** True to log no step that ends, and to name the complete log only if the run does not succeed. */
  readonly isBrief?: boolean
}

interface LineProgress {
  readonly group: StepGroup
  readonly hidesNoOps: boolean
  readonly ended: { readonly step: Step; readonly result: StepResult }[]
  stepsLeft: number
  startedMs?: number
}

/** Logs a line for each group of steps that ended, and for each step that failed. Times are UTC. */
export function createShortLogView(rawPlan: Plan, options: ShortLogOptions): View {
  const plan = escapePlanForDisplay(rawPlan)
  const { write, subjects, fullLog, isBrief } = options
  const progressByStep = assignStepsToSharedLogLines(plan, options)
  const running = new Map<StepId, { readonly step: Step; readonly sinceMs: number; waitsFor?: string }>()
  let quiet = { sinceMs: Infinity, limitMs: FIRST_HEARTBEAT_MS }

  const log = (at: string, text: string, limitMs = FIRST_HEARTBEAT_MS): void => {
    quiet = { sinceMs: Date.parse(at), limitMs }
    write(`${at.slice(11, 19)} ${text}\n`)
  }
  const logSteps = (at: string, [first, ...others]: readonly Step[], outcome: string): void => {
    if (first === undefined) return
    const { numbers, title, hosts } = summarizeStepsAsOneLine(plan, [first, ...others])
    log(at, `${numbers.padEnd(5)} ${title} [${hosts}] ${outcome}`)
  }
  const flushGroup = (at: string, progress: LineProgress): void => {
    const ended = progress.ended
      .splice(0)
      .filter(({ result }) => !progress.hidesNoOps || result !== 'already')
    const seconds = (Date.parse(at) - (progress.startedMs ?? Date.parse(at))) / 1000
    for (const alike of groupBy(ended, ({ step, result }) => (hasLateCondition(step) ? result : ''))) {
      const endedSteps = new Set(alike.map(({ step }) => step))
      const inPlanOrder = progress.group.steps.filter(step => endedSteps.has(step))
      logSteps(at, inPlanOrder, summarizeStepResults(alike, seconds))
    }
  }
  const endStep = (event: Extract<Event, { kind: 'step-done' | 'step-failed' }>): void => {
    const tracked = progressByStep.get(event.step)
    const sinceMs = running.get(event.step)?.sinceMs ?? Date.parse(event.at)
    running.delete(event.step)
    if (tracked === undefined || isBrief) return
    const { step, progress } = tracked
    progress.stepsLeft -= 1
    if (event.kind === 'step-done') progress.ended.push({ step, result: event.how })
    if (progress.stepsLeft === 0 || event.kind === 'step-failed') flushGroup(event.at, progress)
    if (event.kind === 'step-failed')
      logSteps(event.at, [step], `FAILED after ${formatDuration((Date.parse(event.at) - sinceMs) / 1000)}`)
  }

  return {
    show(event): void {
      if (isBrief && event.kind === 'run-started') quiet.sinceMs = Date.parse(event.at)
      else if (isBrief && event.kind === 'run-ended' && event.outcome !== 'done')
        write(`full log: ${fullLog}\n`)
      else if (event.kind === 'run-started')
        log(event.at, `run ${event.run} ${event.resumed ? 'resumes' : 'begins'}; full log: ${fullLog}`)
      else if (event.kind === 'step-started') {
        const tracked = progressByStep.get(event.step)
        if (tracked === undefined) return
        tracked.progress.startedMs ??= Date.parse(event.at)
        running.set(event.step, { step: tracked.step, sinceMs: Date.parse(event.at) })
        if (isLongWait(tracked.step)) logSteps(event.at, [tracked.step], 'begins')
      } else if (event.kind === 'waiting' || event.kind === 'op-started') {
        const active = running.get(event.step)
        if (active)
          active.waitsFor =
            event.kind === 'waiting' ? describeWhatStepWaitsFor(event.for, event.seen, subjects) : ''
      } else if (event.kind === 'step-done' || event.kind === 'step-failed') endStep(event)
      else if (event.kind === 'output' && event.line.startsWith(STORE_ERROR_PREFIX))
        log(event.at, `${event.host}: ${sanitizeOutput(event.line)}`)
      else if (event.kind === 'run-ended' || event.kind === 'cleanup-started') {
        for (const { progress } of progressByStep.values())
          if (progress.ended.length > 0) flushGroup(event.at, progress)
        if (event.kind === 'cleanup-started') log(event.at, 'cleaning up')
      }
    },
    tick(nowMs): void {
      const [oldest] = running.values()
      if (oldest === undefined || nowMs - quiet.sinceMs < quiet.limitMs) return
      const others = running.size > 1 ? ` and ${running.size - 1} more` : ''
      const waiting = oldest.waitsFor ? `, ${oldest.waitsFor}` : ''
      log(
        new Date(nowMs).toISOString(),
        `still running: ${oldest.step.title} (${formatDuration((nowMs - oldest.sinceMs) / 1000)}${waiting})${others}`,
        NEXT_HEARTBEAT_MS,
      )
    },
    showNotice: text => write(`${text}\n`),
    suspend: () => {},
    resume: () => {},
    end: () => Promise.resolve(),
  }
}

/** True for a step that only waits, usually for minutes. The log announces such steps, as the operator may have to act. */
function isLongWait({ run, takes }: Step): boolean {
  return run.length > 0 && run.every(op => 'await' in op) && takes.p50Seconds * 1000 >= FIRST_HEARTBEAT_MS
}

function assignStepsToSharedLogLines(plan: Plan, { forecasts, endedEarlier }: ShortLogOptions) {
  const stepsWithWork = new Set(listPendingSteps({ plan, forecasts }))
  const progressByStep = new Map<StepId, { readonly step: Step; readonly progress: LineProgress }>()
  for (const group of groupStepsIntoLogLines(plan, stepsWithWork, endedEarlier)) {
    const [first] = group.steps
    const runsOnlyAfterFailure = first.cleanup?.part === 'rescue'
    const hidesNoOps = !stepsWithWork.has(first) || isCheck(first) || runsOnlyAfterFailure
    const progress: LineProgress = { group, hidesNoOps, ended: [], stepsLeft: group.steps.length }
    for (const step of group.steps) progressByStep.set(step.id, { step, progress })
  }
  return progressByStep
}

function groupStepsIntoLogLines(
  plan: Plan,
  stepsWithWork: ReadonlySet<Step>,
  endedEarlier: ReadonlySet<StepId>,
): readonly StepGroup[] {
  const stepsToLog = plan.steps.filter(({ id, barrier }) => !barrier && !endedEarlier.has(id))
  const keepDoneStepsApart = (step: Step): string => (stepsWithWork.has(step) ? 'to do' : 'done')
  const mergesBulkActions = true
  return groupSteps(plan, stepsToLog, keepDoneStepsApart, mergesBulkActions)
}

function summarizeStepResults(endedSteps: LineProgress['ended'], seconds: number): string {
  const count = (result: StepResult): number => endedSteps.filter(step => step.result === result).length
  const idle = endedSteps.some(({ step }) => hasLateCondition(step)) ? 'skipped' : 'already done'
  if (count('already') === endedSteps.length) return idle
  return [
    formatDuration(seconds),
    ...(count('already') > 0 ? [`${count('already')} ${idle}`] : []),
    ...(count('assumed') > 0 ? [`${count('assumed')} assumed done`] : []),
  ].join(', ')
}
