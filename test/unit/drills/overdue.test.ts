import { expect, it } from 'vitest'
import { countDaysSinceLastCompletedDrill } from '../../../src/drills/overdue.ts'
import type { DrillReport } from '../../../src/drills/report/report.ts'

const buildReport = (outcome: DrillReport['outcome'], endedAt: string) =>
  ({ name: 'lb-loss', mode: 'live', outcome, endedAt }) as DrillReport

it.each(['failed', 'stopped', 'aborted', 'not ended'] as const)(
  'does not count a drill as done whose outcome is: %s',
  outcome => {
    const reports = [buildReport('done', '2026-01-01'), buildReport(outcome, '2026-01-30')]
    expect(countDaysSinceLastCompletedDrill('lb-loss', reports, ['live'], Date.parse('2026-01-31'))).toBe(30)
  },
)
