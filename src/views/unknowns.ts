import { type RuntimeValue, findRuntimeValues } from '../plan/unknowns.ts'
import { type Style, alignColumns, wrapText } from './layout.ts'
import type { PlanReport } from './planReport.ts'
import { getStepNumber } from './stepLookup.ts'

/** Lists the values that are only known at run time, each with the step that produces it. */
export function listRuntimeValues({ plan, forecasts }: PlanReport): readonly RuntimeValue[] {
  return findRuntimeValues(plan, forecasts)
}

export function describeWhenKnown(report: PlanReport, { step, when }: RuntimeValue): string {
  const number = getStepNumber(report, step)
  return when === 'after' ? `after step ${number}` : `while step ${number} runs`
}

/** Names a value that is looked up at run time, for example 'docker.jointoken@m1 token'. */
export function formatRuntimeValueName({ fact, host, pick }: RuntimeValue): string {
  return `${fact}@${host} ${pick}`
}

export function renderRuntimeValues(report: PlanReport, style: Style): readonly string[] {
  const values = listRuntimeValues(report)
  if (values.length === 0) return []
  const rows = values.map(value => [
    `  ${formatRuntimeValueName(value)}`,
    describeWhenKnown(report, value),
    value.step,
  ])
  const lines = alignColumns(rows)
  const shown = lines.every(line => line.length <= style.columns)
    ? lines
    : rows.flatMap(row => wrapText(row.join('  '), style.columns, '    '))
  const heading = `Values known only at run time (${values.length}): read just before use, never stored`
  return [...wrapText(heading, style.columns, '  ').map(style.bold), ...shown]
}
