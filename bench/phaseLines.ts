import type { Phases } from './phases.ts'
import type { Run } from './runs.ts'
import { markdownRow, type Spread, computeSpread } from './statistics.ts'

export function renderPhaseTable(runs: readonly Run[]): readonly string[] {
  const own = runs.filter(run => run.phases !== undefined && run.wrong === undefined)
  if (own.length === 0) return []
  const groups = new Map<string, Run[]>()
  for (const run of own) {
    const key = `${run.workload} | ${run.tool} | ${run.roundTripMs}`
    groups.set(key, [...(groups.get(key) ?? []), run])
  }
  const median = (some: readonly Run[], of: (phases: Phases) => number): Spread | undefined =>
    computeSpread(some.flatMap(({ phases }) => (phases === undefined ? [] : [of(phases)])))
  const cell = (seen: Spread | undefined, digits = 2): string =>
    seen === undefined ? '' : seen.median.toFixed(digits)
  return [
    '## Where the seconds of ours go',
    '',
    markdownRow([
      'workload',
      'tool',
      'RTT',
      'start, way in, look, plan',
      'lease',
      'steps',
      'copies, giving back, end',
      'messages',
      'ops',
    ]),
    markdownRow(Array<string>(9).fill('---')),
    ...[...groups].map(([key, some]) =>
      markdownRow([
        ...key.split(' | '),
        cell(median(some, one => one.before)),
        cell(median(some, one => one.lease)),
        cell(median(some, one => one.steps)),
        cell(median(some, one => one.after)),
        cell(
          median(some, one => one.messages),
          0,
        ),
        cell(
          median(some, one => one.ops),
          0,
        ),
      ]),
    ),
    '',
  ]
}

/** Lists the phases of the runs on one line, longest first. */
export function summarizePhases(runs: readonly Run[]): string {
  const parts: readonly (readonly [string, (phases: Phases) => number])[] = [
    ['start, way in, look and plan', phases => phases.before],
    ['lease', phases => phases.lease],
    ['steps', phases => phases.steps],
    ['copies, giving back, end', phases => phases.after],
  ]
  return parts
    .flatMap(([name, of]) => {
      const seen = computeSpread(runs.flatMap(({ phases }) => (phases === undefined ? [] : [of(phases)])))
      return seen === undefined ? [] : [{ name, seconds: seen.median }]
    })
    .sort((a, b) => b.seconds - a.seconds)
    .map(({ name, seconds }) => `${name} ${seconds.toFixed(2)} s`)
    .join(', ')
}
