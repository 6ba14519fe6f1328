import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { type Paces, pacesOf, type Sample } from '../../plan/pace.ts'
import { durations } from '../../run/durations.ts'
import { keptRun, runIds } from '../runs/runFolder.ts'

/** Number of recent runs from which step durations are estimated. */
const RUNS = 10

/** Larger journals are skipped, because reading them would take longer than planning. */
const MOST_BYTES = 8 * 1024 * 1024

/** Older runs are ignored once this many journal bytes have been read. */
const ENOUGH_BYTES = 512 * 1024

/** Returns the step durations of the most recent stored runs. Unreadable runs are skipped. */
export function keptDurations(runsDir: string): Paces {
  const samples: Sample[] = []
  let bytes = 0
  for (const id of idsIn(runsDir).slice(-RUNS).reverse()) {
    if (bytes > ENOUGH_BYTES) break
    try {
      const journal = join(runsDir, id, 'journal.jsonl')
      const { size } = statSync(journal)
      // Skip runs that changed nothing: they have no useful durations and are slow to parse.
      if (size > MOST_BYTES || !readFileSync(journal).includes('"how":"changed"')) continue
      const { plan, past } = keptRun(runsDir, id)
      samples.push(...durations(plan, past.events))
      bytes += size
    } catch {
      continue
    }
  }
  return pacesOf(samples)
}

function idsIn(runsDir: string): readonly string[] {
  try {
    return runIds(runsDir)
  } catch {
    return []
  }
}
