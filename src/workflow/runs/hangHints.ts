import { quote } from '../../plan/quote.ts'
import type { Plan, Step, StepId } from '../../plan/step.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { formatDuration } from '../../views/layout.ts'
import type { View } from '../../views/view.ts'

/** A command may be hanging if it prints nothing for this long and its step has already taken longer than usual. */
const SILENT_MS = 120_000
const REPEAT_MS = 300_000

interface WatchedStep {
  readonly step: Step
  readonly startedMs: number
  lastOutputMs: number
  hintedMs?: number
  /** True while the step runs a command, which `runbook abort` can end. False while it waits or transfers a file. */
  isInCommand: boolean
}

/** Wraps a progress view so that it suggests `runbook abort` when a command seems to hang. */
export function withHangHints(view: View, plan: Plan, run: string, reattached: readonly StepId[]): View {
  const steps = new Map(plan.steps.map(step => [step.id, step]))
  const watched = new Map<StepId, WatchedStep>()
  const watch = (id: StepId, nowMs: number, isInCommand: boolean): void => {
    const step = steps.get(id)
    if (step) watched.set(id, { step, startedMs: nowMs, lastOutputMs: nowMs, isInCommand })
  }
  return {
    ...view,
    show(event) {
      view.show(event)
      if (event.kind === 'run-started') for (const id of reattached) watch(id, Date.parse(event.at), true)
      if (!('step' in event) || typeof event.step !== 'string') return
      const nowMs = Date.parse(event.at)
      if (event.kind === 'step-done' || event.kind === 'step-failed') watched.delete(event.step)
      else if (event.kind === 'step-started' && !watched.has(event.step)) watch(event.step, nowMs, false)
      const entry = watched.get(event.step)
      if (entry === undefined) return
      entry.lastOutputMs = nowMs
      if (event.kind === 'op-started') entry.isInCommand = 'exec' in (entry.step.run[event.op] ?? {})
      if (event.kind === 'op-ended' || event.kind === 'waiting') entry.isInCommand = false
    },
    tick(nowMs) {
      view.tick(nowMs)
      for (const entry of watched.values()) {
        if (!seemsToHang(entry, nowMs) || nowMs - (entry.hintedMs ?? -Infinity) < REPEAT_MS) continue
        entry.hintedMs = nowMs
        const { id, takes } = entry.step
        const took = formatDuration((nowMs - entry.startedMs) / 1000)
        const hint = `${id} has run for ${took}; ${formatDuration(takes.p50Seconds)} is usual. If it hangs, type in another terminal:`
        view.showNotice(sanitizeOutput(hint))
        view.showNotice(sanitizeOutput(`  runbook abort ${run} ${quote(id)}`))
      }
    },
  }
}

function seemsToHang({ step, startedMs, lastOutputMs, isInCommand }: WatchedStep, nowMs: number): boolean {
  const tookMs = nowMs - startedMs
  const isSilent = nowMs - lastOutputMs >= SILENT_MS && tookMs > 1.5 * step.takes.p50Seconds * 1000
  // Also detect a command that keeps printing but runs far too long, since it may be stuck in a loop.
  const isOverdue = tookMs >= Math.max(2 * step.takes.p90Seconds * 1000, REPEAT_MS)
  return isInCommand && (isSilent || isOverdue)
}
