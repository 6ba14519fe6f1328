import { readdirSync } from 'node:fs'
import { loadavg } from 'node:os'
import { join } from 'node:path'
import type { Event } from '../../src/run/event.ts'
import { readJournal } from '../../src/run/journal.ts'

type Span = readonly [fromMs: number, toMs: number]

/** Pairs each event that `opens` something with the next one that `closes` the same. */
function listSpans(
  events: readonly Event[],
  opens: (event: Event) => string | false,
  closes: (event: Event) => string | false,
): readonly Span[] {
  return events.flatMap((event, at) => {
    const key = opens(event)
    if (key === false) return []
    const end = events.slice(at).find(later => closes(later) === key || later.kind === 'run-ended')
    return [[Date.parse(event.at), Date.parse((end ?? event).at)] as const]
  })
}

/** Returns the seconds of `whole` that at least one span covers. */
function measureCover(spans: readonly Span[], [fromMs, toMs]: Span): number {
  let [coveredMs, reachedMs] = [0, fromMs]
  for (const [startMs, endMs] of spans.toSorted(([left], [right]) => left - right)) {
    const nextMs = Math.max(reachedMs, Math.min(endMs, toMs))
    coveredMs += Math.max(0, nextMs - Math.max(startMs, reachedMs))
    reachedMs = nextMs
  }
  return coveredMs / 1000
}

/**
 * Says where the time of an outage went, by the journals of the runs in `directory`.
 * @param outage from the operator's first command to the first pull that works
 */
export function describeOutage(directory: string, outage: Span): string {
  const runsDir = join(directory, '.runbook/runs')
  const journals = readdirSync(runsDir, { recursive: true, encoding: 'utf8' })
    .filter(path => path.endsWith('journal.jsonl'))
    .map(path => readJournal(join(runsDir, path)).events)
  const measure = (...ends: [Parameters<typeof listSpans>[1], Parameters<typeof listSpans>[2]]): number =>
    measureCover(
      journals.flatMap(events => listSpans(events, ...ends)),
      outage,
    )
  const inCommands = measure(
    event => event.kind === 'op-started' && `${event.step} ${String(event.op)}`,
    event => event.kind === 'op-ended' && `${event.step} ${String(event.op)}`,
  )
  const inSteps = measure(
    event => event.kind === 'step-started' && event.step,
    event => (event.kind === 'step-done' || event.kind === 'step-failed') && event.step,
  )
  const inRuns = measure(
    event => event.kind === 'run-started' && event.run,
    () => false,
  )
  const whole = (outage[1] - outage[0]) / 1000
  const show = (seconds: number): string => `${seconds.toFixed(0)} s`
  return [
    `${show(whole)} from the first command to the first pull, ${(whole / inCommands).toFixed(2)} times the ${show(inCommands)} in which commands ran on hosts`,
    `${show(inSteps - inCommands)} in steps that waited or checked`,
    `${show(inRuns - inSteps)} between steps`,
    `${show(whole - inRuns)} outside of runs: looks at the hosts, plans and locks`,
    `load ${(loadavg()[0] ?? 0).toFixed(1)}`,
  ].join('\n  ')
}
