import type { StepForecast } from '../plan/preview.ts'
import { wrapText } from './layout.ts'

/** Explains the `?` marker in a plan, listing only the meanings that occur in this plan. */
export function renderLegend(outlooks: readonly StepForecast[], width: number): readonly string[] {
  const uncertain = outlooks.filter(({ will }) => will === 'depend')
  const ifNeeded = uncertain.filter(({ after }) => after !== undefined).length
  const ifDue = uncertain.filter(({ because }) => because !== undefined).length
  const ifChanged = uncertain.filter(
    outlook => outlook.changedBy !== undefined && outlook.because === undefined,
  ).length
  const lines = [
    ...(uncertain.length > ifNeeded + ifChanged + ifDue
      ? ['may run: what it would change could not be seen; it is asked again just before.']
      : []),
    ...(ifChanged > 0
      ? [
          'only if it no longer holds: it holds now, and an earlier step may change that; it is asked again just before.',
        ]
      : []),
    ...(ifDue > 0
      ? ['only if a step changes something: it follows that change, and nothing is done without one.']
      : []),
    ...(ifNeeded > 0
      ? [
          'only if still needed: what is missing may come true by itself by then; it is asked again just before, and nothing is done where it has.',
        ]
      : []),
  ]
  return lines.length === 0 ? [] : ['', ...lines.flatMap(line => wrapText(`? = ${line}`, width))]
}
