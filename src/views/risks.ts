import { formatStepNumbers, formatGroupTitle } from './groupSteps.ts'
import { groupRiskySteps } from './groupRisks.ts'
import { listPendingSteps } from './overview.ts'
import { type Paint, alignColumns } from './layout.ts'
import type { PlanReport } from './text.ts'

/** Lists the risky steps. If the table is too wide, its last column moves to a separate line. */
export function renderRiskTable(report: PlanReport, paint: Paint): readonly string[] {
  const risky = listPendingSteps(report).filter(step => step.risk !== 'none')
  if (risky.length === 0) return []
  const groups = groupRiskySteps(report, risky)
  const undoLabels = groups.map(([step]) =>
    step?.undo === undefined ? 'nothing undoes it' : 'can be undone',
  )
  const rows = groups.map(steps => [
    `  ${steps[0]?.risk ?? ''}`,
    formatStepNumbers(report, steps),
    steps.length === 1 ? (steps[0]?.id ?? '') : formatGroupTitle(steps),
  ])
  const fullTable = alignColumns(rows.map((row, i) => [...row, undoLabels[i] ?? '']))
  const fits = fullTable.every(line => line.length <= paint.columns)
  const lines = fits
    ? fullTable.map(line => [line])
    : alignColumns(rows).map((line, i) => [line, `      ${undoLabels[i] ?? ''}`])
  const painted = lines.flatMap((groupLines, i) =>
    groupLines.map(line => (groups[i]?.[0]?.risk === 'irreversible' ? paint.red(line) : paint.yellow(line))),
  )
  return ['', paint.bold(`Risks (${risky.length})`), ...painted]
}
