import { loadRun } from '../../src/workflow/runs/runFolder.ts'
import { replayJournal } from '../../src/workflow/runs/openCommands.ts'
import type { Event } from '../../src/run/event.ts'
import { measureCriticalPath } from '../../src/views/criticalPath.ts'

/** The time that one kind of step contributed to a run. */
export interface Part {
  /** The kind of step, such as 'dtr.join'. */
  readonly what: string
  /** Seconds spent running commands on hosts. */
  readonly commands: number
  /** Seconds spent waiting for conditions and gathering facts. */
  readonly waits: number
}

/**
 * Breaks down the duration of the folder's only run. Counts only steps on the critical path, so the parts add up to the
 * total.
 */
export function criticalPathParts(runs: string, beganMs: number, endedMs: number): readonly Part[] {
  const kept = loadRun(runs, undefined)
  const { events } = kept.past
  const spent = measureCriticalPath(kept.plan, replayJournal(kept), (endedMs - beganMs) / 1000)
  const last = events.at(-1)
  if (!spent || !last) return []
  const commands = commandSeconds(events)
  const parts = new Map<string, Part>()
  for (const { step, seconds } of spent.path) {
    const before = parts.get(step.kind) ?? { commands: 0, waits: 0 }
    const ran = commands.get(step.id) ?? 0
    parts.set(step.kind, {
      what: step.kind,
      commands: before.commands + ran,
      waits: before.waits + seconds - ran,
    })
  }
  const only = (what: string, waits: number): Part => ({ what, commands: 0, waits })
  const later = [
    ...parts.values(),
    only('looks between steps', spent.betweenSeconds),
    only('copies, giving back, end', (endedMs - Date.parse(last.at)) / 1000),
  ]
  const before = later.reduce(
    (left, { commands, waits }) => left - commands - waits,
    (endedMs - beganMs) / 1000,
  )
  return [only('start, way in, look, plan, lease', before), ...later]
}

function commandSeconds(events: readonly Event[]): ReadonlyMap<string, number> {
  const begun = new Map<string, number>()
  const seconds = new Map<string, number>()
  for (const event of events) {
    if (event.kind === 'op-started') begun.set(event.step, Date.parse(event.at))
    if (event.kind !== 'op-ended') continue
    const ran = (Date.parse(event.at) - (begun.get(event.step) ?? Date.parse(event.at))) / 1000
    seconds.set(event.step, (seconds.get(event.step) ?? 0) + ran)
  }
  return seconds
}
