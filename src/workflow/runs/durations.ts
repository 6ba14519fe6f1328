import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { type Paces, computeActualToEstimateRatiosByKind, type DurationSample } from '../../plan/pace.ts'
import { undefinedOnError } from '../../plan/undefinedOnError.ts'
import { measureStepDurations } from '../../run/durations.ts'
import { loadRun, listRunIds } from './runFolder.ts'

const MAX_SAMPLED_RUNS = 10
/** Duration estimates skip run journals above this size, because reading one would take longer than the planning itself. */
const MAX_JOURNAL_BYTES = 8 * 1024 * 1024
/** Duration estimates stop reading the journals of older runs once this many bytes have been read. */
const ENOUGH_BYTES = 512 * 1024
const CHANGED_STEP_MARKER = '"how":"changed"'

export function readRecentDurations(runsDir: string): Paces {
  const samples: DurationSample[] = []
  let bytes = 0
  for (const id of (undefinedOnError(() => listRunIds(runsDir)) ?? []).slice(-MAX_SAMPLED_RUNS).reverse()) {
    if (bytes > ENOUGH_BYTES) break
    try {
      const journal = join(runsDir, id, 'journal.jsonl')
      const { size } = statSync(journal)
      // A run that changed nothing has no useful durations.
      if (size > MAX_JOURNAL_BYTES || !readFileSync(journal).includes(CHANGED_STEP_MARKER)) continue
      const { plan, past } = loadRun(runsDir, id)
      samples.push(...measureStepDurations(plan, past.events))
      bytes += size
    } catch {
      continue
    }
  }
  return computeActualToEstimateRatiosByKind(samples)
}
