import { hasLateCondition } from '../plan/actionKinds.ts'
import { factKey } from '../plan/fact.ts'
import type { Plan, Step, StepId } from '../plan/step.ts'
import type { Event, StepResult } from '../run/event.ts'
import { describeFailure, labelEnding, labelFailure } from './failure.ts'
import { collapseMultilineArguments, pluralize, formatDuration } from './layout.ts'
import { escapePlanForDisplay } from './escapedPlan.ts'
import { getStepNumber } from './stepLookup.ts'
import { PLAIN_LABELS, type View } from './view.ts'
import { type FactDescriptions, describeWhatStepWaitsFor, formatScalar } from './waiting.ts'

/** A step that is silent for this long gets a heartbeat line, because CI systems kill silent jobs. */
const HEARTBEAT_MS = 30_000

const doneLabels: { readonly [how in StepResult]: string } = {
  changed: 'done',
  already: 'already done',
  assumed: 'assumed done',
}

/** Logs one plain line per event, for CI: no colours and no redrawing. Times are UTC. */
export function createLogView(
  rawPlan: Plan,
  write: (text: string) => void,
  subjects: FactDescriptions = new Map(),
  labels = PLAIN_LABELS,
): View {
  const plan = escapePlanForDisplay(rawPlan)
  const steps = new Map(plan.steps.map(step => [step.id, step]))
  const hostWidth = Math.min(24, Math.max(4, ...plan.steps.map(step => step.host.length)))
  const digits = String(plan.steps.length).length
  const running = new Map<
    StepId,
    { readonly step: Step; readonly sinceMs: number; lastMs: number; awaited?: string; waitsFor?: string }
  >()

  const writeLine = (at: string, host: string, text: string): void =>
    write(`${at.slice(11, 19)} ${host.padEnd(hostWidth)} ${text}\n`)
  const getTitle = (id: StepId): string => {
    const step = steps.get(id)
    return step ? labels.getTitle(step) : id
  }
  const getCounter = (id: StepId): string =>
    `[${String(getStepNumber({ plan, numbered: labels.numbered }, id)).padStart(digits)}/${plan.steps.length}]`
  const logEvent = (event: Event, text: string): void => {
    if (!('step' in event)) return writeLine(event.at, '', text)
    writeLine(event.at, 'host' in event ? event.host : (steps.get(event.step)?.host ?? ''), text)
    const active = running.get(event.step)
    if (active) active.lastMs = Date.parse(event.at)
  }
  const logEnd = (event: Event & { readonly step: StepId }, outcome: string, reason = ''): void => {
    const active = running.get(event.step)
    running.delete(event.step)
    const took = active ? ` (${formatDuration((Date.parse(event.at) - active.sinceMs) / 1000)})` : ''
    logEvent(event, `${getCounter(event.step)} ${outcome}: ${getTitle(event.step)}${took}${reason}`)
  }

  return {
    show(event): void {
      switch (event.kind) {
        case 'sent-ahead':
          if (event.steps.length === 1) return
          return writeLine(
            event.at,
            event.host,
            `${pluralize(event.steps.length, 'step')} sent to the host as one batch`,
          )
        case 'step-started': {
          const step = steps.get(event.step)
          const now = Date.parse(event.at)
          if (step) running.set(event.step, { step, sinceMs: now, lastMs: now })
          const attempt = event.attempt > 1 ? `, attempt ${event.attempt}` : ''
          return logEvent(event, `${getCounter(event.step)} ${getTitle(event.step)}${attempt}`)
        }
        case 'waiting': {
          const active = running.get(event.step)
          if (active === undefined) return
          const before = active.awaited
          active.awaited = factKey(event.for)
          active.waitsFor = describeWhatStepWaitsFor(event.for, event.seen, subjects)
          // Do not log a 'waiting' event if the step is still waiting for the same condition as before.
          return before === active.awaited ? undefined : logEvent(event, active.waitsFor)
        }
        case 'step-done':
          if (
            event.lacks ||
            event.skipped ||
            (event.how === 'already' && hasLateCondition(steps.get(event.step)))
          )
            return logEnd(event, 'skipped')
          return logEnd(event, doneLabels[event.how])
        case 'step-failed':
          return logEnd(event, labelFailure(event.failure), `: ${describeFailure(event.failure)}`)
        default: {
          const text = formatRunEventAsLogLine(event)
          if (text !== undefined) logEvent(event, text)
        }
      }
    },
    tick(nowMs): void {
      for (const active of running.values()) {
        if (nowMs - active.lastMs < HEARTBEAT_MS) continue
        active.lastMs = nowMs
        const waiting = active.waitsFor === undefined ? '' : `, ${active.waitsFor}`
        const text = `still running: ${labels.getTitle(active.step)} (${formatDuration((nowMs - active.sinceMs) / 1000)}${waiting})`
        writeLine(new Date(nowMs).toISOString(), active.step.host, text)
      }
    },
    showNotice: text => write(`${text}\n`),
    suspend: () => {},
    resume: () => {},
    end: () => Promise.resolve(),
  }
}

function formatRunEventAsLogLine(event: Event): string | undefined {
  if (event.kind === 'run-started')
    return `run ${event.run} ${event.resumed ? 'resumes' : 'begins'}: ${event.name}, ${pluralize(event.steps, 'step')}`
  if (event.kind === 'run-ended') return `run ended: ${labelEnding([event])}`
  if (event.kind === 'cleanup-started') return `cleaning up: ${pluralize(event.steps.length, 'step')}`
  if (event.kind === 'op-started') return `$ ${collapseMultilineArguments(event.shown)}`
  if (event.kind === 'output') return `| ${event.line}`
  if (event.kind === 'op-ended' && event.code !== 0) return `exit code ${event.code}`
  if (event.kind === 'answered') return `answered by ${event.by}: ${formatScalar(event.answer)}`
  if (event.kind === 'assumed') return `${event.by} marked the step as ${event.done ? 'done' : 'not done'}`
  return undefined
}
