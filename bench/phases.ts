import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'

/** Says how long each phase of the only run in a runs folder took. */
export function describePhases(runs: string, beganMs: number, seconds: number): string {
  const journal = readdirSync(runs, { recursive: true, encoding: 'utf8' }).find(path =>
    path.endsWith('journal.jsonl'),
  )
  if (journal === undefined) return 'there is no journal'
  const eventsMs = readFileSync(join(runs, journal), 'utf8')
    .trimEnd()
    .split('\n')
    .map(line => Date.parse((JSON.parse(line) as { readonly at: string }).at))
  const plannedMs = statSync(join(runs, journal, '../plan.json')).mtimeMs
  const marksMs = [beganMs, plannedMs, Math.min(...eventsMs), Math.max(...eventsMs), beganMs + seconds * 1000]
  return ['start, login and plan', 'lease', 'steps', 'journal copies and release']
    .map((name, i) => `${name} ${(((marksMs[i + 1] ?? 0) - (marksMs[i] ?? 0)) / 1000).toFixed(2)} s`)
    .join('; ')
}
