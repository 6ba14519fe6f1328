import { pluralize } from './layout.ts'
import type { Fidelity } from '../run/fidelity.ts'

export function formatStepsRunVersusPlanned({
  planned,
  asPlanned,
  unplanned,
  ifNeeded,
  repeated,
}: Fidelity): string {
  const parts = [
    ...(planned > asPlanned ? [`${planned - asPlanned} not run`] : []),
    ...(unplanned.length > 0 ? [`${unplanned.length} not in the plan`] : []),
    ...(ifNeeded.spared > 0 ? [`${pluralize(ifNeeded.spared, 'conditional step')} not needed`] : []),
    ...(repeated > 0 ? [`${repeated} started again`] : []),
  ]
  return `Commands run as planned: ${asPlanned} of ${planned}${parts.length === 0 ? '' : ` (${parts.join(', ')})`}`
}
