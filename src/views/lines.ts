import { factKey } from '../plan/fact.ts'
import type { Plan, Step, StepId } from '../plan/step.ts'
import type { Event, StepResult } from '../run/event.ts'
import { describeFailure } from './failure.ts'
import { abbreviateCommand, pluralize, formatDuration } from './layout.ts'
import { escapePlanForDisplay } from './escapedPlan.ts'
import type { View } from './view.ts'
import { type FactDescriptions, describeWait } from './waiting.ts'

/** A step that is silent for this long gets a heartbeat line, because CI systems kill silent jobs. */
const HEARTBEAT_MS = 30_000

const doneLabels: { readonly [how in StepResult]: string } = {
  changed: 'done',
  already: 'already so',
  assumed: 'taken as done',
}

/** Logs one plain line per event, for CI: no colours and no redrawing. Times are UTC. */
export function createLogView(
  rawPlan: Plan,
  write: (text: string) => void,
  subjects: FactDescriptions = new Map(),
): View {
  const plan = escapePlanForDisplay(rawPlan)
  const steps = new Map(plan.steps.map((step, i) => [step.id, { step, position: i + 1 }]))
  const hostWidth = Math.min(24, Math.max(4, ...plan.steps.map(step => step.host.length)))
  const digits = String(plan.steps.length).length
  const running = new Map<
    StepId,
    { readonly step: Step; readonly sinceMs: number; lastMs: number; awaited?: string; waitsFor?: string }
  >()

  const line = (at: string, host: string, text: string): void =>
    write(`${at.slice(11, 19)} ${host.padEnd(hostWidth)} ${text}\n`)
  const logStep = (event: Event, id: StepId, text: (position: string, title: string) => string): void => {
    const entry = steps.get(id)
    const position = `[${String(entry?.position ?? 0).padStart(digits)}/${plan.steps.length}]`
    line(
      event.at,
      'host' in event ? event.host : (entry?.step.host ?? ''),
      text(position, entry?.step.title ?? id),
    )
    const active = running.get(id)
    if (active) active.lastMs = Date.parse(event.at)
  }
  const took = (event: Event, id: StepId): string => {
    const active = running.get(id)
    running.delete(id)
    return active === undefined ? '' : ` (${formatDuration((Date.parse(event.at) - active.sinceMs) / 1000)})`
  }

  return {
    show(event): void {
      switch (event.kind) {
        case 'run-started':
          return line(
            event.at,
            '',
            `run ${event.run} ${event.resumed ? 'goes on' : 'begins'}: ${event.name}, ${pluralize(event.steps, 'step')}`,
          )
        case 'sent-ahead':
          return event.steps.length === 1
            ? undefined
            : line(event.at, event.host, `${pluralize(event.steps.length, 'step')} in one message`)
        case 'came-back':
          return
        case 'step-started': {
          const step = steps.get(event.step)?.step
          const now = Date.parse(event.at)
          if (step) running.set(event.step, { step, sinceMs: now, lastMs: now })
          return logStep(
            event,
            event.step,
            (position, title) =>
              `${position} ${title}${event.attempt > 1 ? `, attempt ${event.attempt}` : ''}`,
          )
        }
        case 'op-started':
          return logStep(event, event.step, () => `$ ${abbreviateCommand(event.shown)}`)
        case 'output':
          return logStep(event, event.step, () => `| ${event.line}`)
        case 'op-ended':
          return event.code === 0 ? undefined : logStep(event, event.step, () => `exit code ${event.code}`)
        case 'waiting': {
          const active = running.get(event.step)
          if (active === undefined) return
          const before = active.awaited
          active.awaited = factKey(event.for)
          active.waitsFor = describeWait(event.for, event.seen, subjects)
          // Log only when the awaited fact changes. Changes in its value are frequent and appear in the next heartbeat.
          return before === active.awaited
            ? undefined
            : logStep(event, event.step, () => active.waitsFor ?? '')
        }
        case 'answered':
          return logStep(event, event.step, () => `answered by ${event.by}`)
        case 'assumed':
          return logStep(event, event.step, () => `${event.by} says: ${event.done ? 'done' : 'not done'}`)
        case 'step-done':
          return logStep(
            event,
            event.step,
            (position, title) => `${position} ${doneLabels[event.how]}: ${title}${took(event, event.step)}`,
          )
        case 'step-failed':
          return logStep(
            event,
            event.step,
            (position, title) =>
              `${position} FAILED: ${title}${took(event, event.step)}: ${describeFailure(event.failure)}`,
          )
        case 'run-ended':
          return line(event.at, '', `run ended: ${event.outcome}`)
        default:
          // Drill events are logged separately.
          return
      }
    },
    tick(nowMs): void {
      for (const active of running.values()) {
        if (nowMs - active.lastMs < HEARTBEAT_MS) continue
        active.lastMs = nowMs
        const waiting = active.waitsFor === undefined ? '' : `, ${active.waitsFor}`
        line(
          new Date(nowMs).toISOString(),
          active.step.host,
          `still at it: ${active.step.title} (${formatDuration((nowMs - active.sinceMs) / 1000)}${waiting})`,
        )
      }
    },
    say: text => write(`${text}\n`),
    drop: () => {},
    take: () => {},
    end: () => Promise.resolve(),
  }
}
