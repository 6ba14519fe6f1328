import { hasLateCondition } from '../plan/actionKinds.ts'
import { isPlaybookAction } from '../plan/effects.ts'
import type { StepForecast } from '../plan/forecast.ts'
import { STORE_ERROR_PREFIX } from '../plan/progressLines.ts'
import type { HostName, Plan, Step, StepId } from '../plan/step.ts'
import type { Event, StepResult } from '../run/event.ts'
import { sanitizeOutput } from './clean.ts'
import { escapePlanForDisplay } from './escapedPlan.ts'
import { summarizeStepsAsOneLine, groupSteps, type StepGroup } from './groupSteps.ts'
import { formatDuration } from './layout.ts'
import { labelFailure } from './failure.ts'
import { groupBy } from './lists.ts'
import { isCheck } from './outline.ts'
import { listPendingSteps } from './overview.ts'
import { formatStepNumbers } from './stepLookup.ts'
import { createTurnTest } from './turns.ts'
import { PLAIN_LABELS, type StepLabels, type View } from './view.ts'
import { describeWhatStepWaitsFor, type FactDescriptions } from './waiting.ts'

/** CI systems kill jobs that print nothing, so a "still running" line is logged after this much silence. */
const FIRST_HEARTBEAT_MS = 120_000
const NEXT_HEARTBEAT_MS = 240_000

export interface ShortLogOptions {
  readonly write: (text: string) => void
  readonly subjects: FactDescriptions
  readonly labels?: StepLabels
  /** Whether each step is expected to run. Used to keep steps that had nothing to do out of the log. */
  readonly forecasts: readonly StepForecast[]
  /** Steps that ended before this run was resumed. */
  readonly endedEarlier: ReadonlySet<StepId>
  /** Path of the complete log file, which has every command and its output. */
  readonly fullLog: string
  /** True to omit the log lines for finished steps. The path of the full log is then printed only if the run does not succeed. */
  readonly isBrief?: boolean
}

interface EndedStep {
  readonly step: Step
  readonly result: StepResult
  readonly isSkipped: boolean
  readonly sinceMs: number
  readonly untilMs: number
}

interface LineProgress {
  /** The steps that are reported together on this log line, in plan order. */
  readonly steps: StepGroup['steps']
  readonly hidesNoOps: boolean
  /** The steps that have ended, and are not logged yet. */
  readonly ended: EndedStep[]
  stepsLeft: number
}

/**
 * Creates a compact log, with one line for each finished group of similar steps and one for each failed step. Times are UTC. If
 * hosts run a user-defined step one after another, each host gets its own line.
 */
export function createShortLogView(rawPlan: Plan, options: ShortLogOptions): View {
  const plan = escapePlanForDisplay(rawPlan)
  const { write, subjects, fullLog, isBrief, labels = PLAIN_LABELS } = options
  const progressByStep = assignStepsToSharedLogLines(plan, options)
  const running = new Map<StepId, { readonly step: Step; readonly sinceMs: number; waitsFor?: string }>()
  const heldLines = new Set<LineProgress>()
  const changedHosts = new Set<HostName>()
  let quiet = { sinceMs: Infinity, limitMs: FIRST_HEARTBEAT_MS }

  const log = (at: string, text: string, limitMs = FIRST_HEARTBEAT_MS): void => {
    quiet = { sinceMs: Date.parse(at), limitMs }
    write(`${at.slice(11, 19)} ${text}\n`)
  }
  const logSteps = (at: string, steps: readonly Step[], outcome: string): void => {
    const titled = steps.map(step => (step.loop ? { ...step, title: labels.getTitle(step) } : step))
    // In a loop, each host has its own items. Print hosts on the same line only if their items match.
    for (const alike of groupBy(titled, ({ loop, title, host }) =>
      loop ? title.replace(` on ${host}`, '') : '',
    )) {
      const { title, hosts } = summarizeStepsAsOneLine(plan, alike)
      const numbers = formatStepNumbers({ plan, numbered: labels.numbered }, alike)
      log(at, `${numbers.padEnd(5)} ${title} [${hosts}] ${outcome}`)
    }
  }
  const flushGroup = (at: string, progress: LineProgress): void => {
    heldLines.delete(progress)
    const ended = progress.ended.splice(0)
    for (const alike of groupBy(ended, ({ step, result }) => (hasLateCondition(step) ? result : ''))) {
      const endedSteps = new Set(alike.map(({ step }) => step))
      const inPlanOrder = progress.steps.filter(step => endedSteps.has(step))
      logSteps(at, inPlanOrder, summarizeStepResults(alike))
    }
  }
  /**
   * Prints older buffered lines about these hosts, so that each host's steps are logged in order. A line is normally buffered
   * until all its steps have ended.
   */
  const flushEarlierLines = (at: string, progress: LineProgress, hosts: ReadonlySet<HostName>): void => {
    for (const held of heldLines) {
      if (held === progress) return
      if (held.ended.some(({ step }) => hosts.has(step.host))) flushInOrder(at, held)
    }
  }
  const flushInOrder = (at: string, progress: LineProgress): void => {
    const customSteps = progress.ended.filter(({ step }) => isPlaybookAction(step))
    flushEarlierLines(at, progress, new Set(customSteps.map(({ step }) => step.host)))
    flushGroup(at, progress)
  }
  const endStep = (event: Extract<Event, { kind: 'step-done' | 'step-failed' }>): void => {
    const tracked = progressByStep.get(event.step)
    const untilMs = Date.parse(event.at)
    const sinceMs = running.get(event.step)?.sinceMs ?? untilMs
    running.delete(event.step)
    if (tracked === undefined || isBrief) return
    const { step, progress } = tracked
    progress.stepsLeft -= 1
    if (event.kind === 'step-failed') {
      flushEarlierLines(event.at, progress, new Set([step.host]))
      flushInOrder(event.at, progress)
      logSteps(
        event.at,
        [step],
        `${labelFailure(event.failure)} after ${formatDuration((untilMs - sinceMs) / 1000)}`,
      )
      return
    }
    const checksChange = isWaitFor(step) && changedHosts.has(step.host)
    if (event.how !== 'already' && !isCheck(step)) changedHosts.add(step.host)
    if (event.how !== 'already' || !progress.hidesNoOps || checksChange) {
      progress.ended.push({
        step,
        result: event.how,
        isSkipped: event.lacks !== undefined || event.skipped === true,
        sinceMs,
        untilMs,
      })
      heldLines.add(progress)
    }
    if (progress.stepsLeft <= 0) flushInOrder(event.at, progress)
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
        `still running: ${labels.getTitle(oldest.step)} (${formatDuration((nowMs - oldest.sinceMs) / 1000)}${waiting})${others}`,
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

const isWaitFor = ({ kind }: Step): boolean => kind === 'step.waitFor'

function assignStepsToSharedLogLines(plan: Plan, { forecasts, endedEarlier }: ShortLogOptions) {
  const stepsWithWork = new Set(listPendingSteps({ plan, forecasts }))
  const progressByStep = new Map<StepId, { readonly step: Step; readonly progress: LineProgress }>()
  const doHostsTakeTurns = createTurnTest(plan)
  for (const group of groupStepsIntoLogLines(plan, stepsWithWork, endedEarlier)) {
    const [first] = group.steps
    const runsOnlyAfterFailure = first.cleanup?.part === 'rescue'
    const hidesNoOps = !stepsWithWork.has(first) || isCheck(first) || runsOnlyAfterFailure
    const isRolling = isPlaybookAction(first) && doHostsTakeTurns(group.steps)
    const lines = isRolling ? group.steps.map(step => [step] as const) : [group.steps]
    for (const steps of lines) {
      const progress: LineProgress = { steps, hidesNoOps, ended: [], stepsLeft: steps.length }
      for (const step of steps) progressByStep.set(step.id, { step, progress })
    }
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

function summarizeStepResults(endedSteps: readonly EndedStep[]): string {
  const count = (result: StepResult): number => endedSteps.filter(step => step.result === result).length
  const unchanged = endedSteps.every(({ step }) => isWaitFor(step)) ? 'passed' : 'already done'
  const idle = endedSteps.some(({ step, isSkipped }) => isSkipped || hasLateCondition(step))
    ? 'skipped'
    : unchanged
  if (count('already') === endedSteps.length) return idle
  const firstMs = Math.min(...endedSteps.map(({ sinceMs }) => sinceMs))
  const lastMs = Math.max(...endedSteps.map(({ untilMs }) => untilMs))
  return [
    formatDuration((lastMs - firstMs) / 1000),
    ...(count('already') > 0 ? [`${count('already')} ${idle}`] : []),
    ...(count('assumed') > 0 ? [`${count('assumed')} assumed done`] : []),
  ].join(', ')
}
