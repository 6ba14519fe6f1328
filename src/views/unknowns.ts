import { type Unknown, unknowns } from '../plan/unknowns.ts'
import { type Paint, table, wrap } from './layout.ts'
import { placeOf } from './places.ts'
import type { PlanReport } from './text.ts'

/** Lists the values that are only known at run time, each with the step that produces it. */
export function unknownsOf({ plan, outlooks }: PlanReport): readonly Unknown[] {
  return unknowns(plan, outlooks)
}

export function whenKnown({ plan }: PlanReport, { step, when }: Unknown): string {
  const number = placeOf(plan, step)
  return when === 'after' ? `after step ${number}` : `while step ${number} runs`
}

/** Returns a name such as `docker.jointoken@m1 token`, which commands show as `fact://…/token`. */
export function nameOf({ fact, host, pick }: Unknown): string {
  return `${fact}@${host} ${pick}`
}

export function unknownLines(report: PlanReport, paint: Paint): readonly string[] {
  const values = unknownsOf(report)
  if (values.length === 0) return []
  const rows = values.map(unknown => [`  ${nameOf(unknown)}`, whenKnown(report, unknown), unknown.step])
  const lines = table(rows)
  const shown = lines.every(line => line.length <= paint.columns)
    ? lines
    : rows.flatMap(row => wrap(row.join('  '), paint.columns, '    '))
  return [
    '',
    ...wrap(
      `Known only later (${values.length}): asked just before use, and never stored`,
      paint.columns,
      '  ',
    ).map(paint.bold),
    ...shown,
  ]
}
