import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { type Paces, computeActualToEstimateRatiosByKind, type DurationSample } from '../../plan/pace.ts'
import { measureStepDurations } from '../../run/durations.ts'
import { loadRun, listRunIds } from '../runs/runFolder.ts'

/** Number of recent runs from which step durations are estimated. */
const MAX_RUNS = 10
/** Duration estimates skip run journals above this size, because reading one would take longer than the planning itself. */
const MAX_JOURNAL_BYTES = 8 * 1024 * 1024
/** Duration estimates stop reading the journals of older runs once this many bytes have been read. */
const ENOUGH_BYTES = 512 * 1024

export function readRecentDurations(runsDir: string): Paces {
  const samples: DurationSample[] = []
  let bytes = 0
  for (const id of listRunIdsOrEmpty(runsDir).slice(-MAX_RUNS).reverse()) {
    if (bytes > ENOUGH_BYTES) break
    try {
      const journal = join(runsDir, id, 'journal.jsonl')
      const { size } = statSync(journal)
      // Skip runs that changed nothing: they have no useful durations and are slow to parse.
      if (size > MAX_JOURNAL_BYTES || !readFileSync(journal).includes('"how":"changed"')) continue
      const { plan, past } = loadRun(runsDir, id)
      samples.push(...measureStepDurations(plan, past.events))
      bytes += size
    } catch {
      continue
    }
  }
  return computeActualToEstimateRatiosByKind(samples)
}

function listRunIdsOrEmpty(runsDir: string): readonly string[] {
  try {
    return listRunIds(runsDir)
  } catch {
    return []
  }
}
