import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { type Paces, computeActualToEstimateRatiosByKind, type DurationSample } from '../../plan/pace.ts'
import { measureStepDurations } from '../../run/durations.ts'
import { loadRun, listRunIds } from './runFolder.ts'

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
      const { size } = statSync(journalOf(runsDir, id))
      const measured = measureRun(runsDir, id, size)
      if (measured === undefined) continue
      samples.push(...measured)
      bytes += size
    } catch {
      continue
    }
  }
  return computeActualToEstimateRatiosByKind(samples)
}

const journalOf = (runsDir: string, id: string): string => join(runsDir, id, 'journal.jsonl')

/** Returns undefined for a run that is too large, or that changed nothing and so has no useful durations. */
function measureRun(
  runsDir: string,
  id: string,
  journalBytes: number,
): readonly DurationSample[] | undefined {
  if (journalBytes > MAX_JOURNAL_BYTES || !readFileSync(journalOf(runsDir, id)).includes('"how":"changed"'))
    return undefined
  const { plan, past } = loadRun(runsDir, id)
  return measureStepDurations(plan, past.events)
}

function listRunIdsOrEmpty(runsDir: string): readonly string[] {
  try {
    return listRunIds(runsDir)
  } catch {
    return []
  }
}
