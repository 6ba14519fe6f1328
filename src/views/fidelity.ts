import { pluralize } from './layout.ts'
import type { Fidelity } from '../run/fidelity.ts'

/**
 * Returns a line such as 'Commands run as planned: 7 of 9 (2 no longer needed)'.
 * @param unneeded the number of planned commands that did not run because their step's work turned out to be done already
 */
export function formatStepsRunVersusPlanned(fidelity: Fidelity, unneeded = 0): string {
  const { planned, asPlanned, unplanned, ifNeeded, repeated } = fidelity
  const notRun = planned - asPlanned - unneeded
  const parts = [
    ...(unneeded > 0 ? [`${unneeded} no longer needed`] : []),
    ...(notRun > 0 ? [`${notRun} not run`] : []),
    ...(unplanned.length > 0 ? [`${unplanned.length} not in the plan`] : []),
    ...(ifNeeded.spared > 0 ? [`${pluralize(ifNeeded.spared, 'conditional step')} not needed`] : []),
    ...(repeated > 0 ? [`${repeated} started again`] : []),
  ]
  return `Commands run as planned: ${asPlanned} of ${planned}${parts.length === 0 ? '' : ` (${parts.join(', ')})`}`
}
