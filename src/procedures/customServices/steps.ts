import { stepDefaults } from '../../os/steps.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { CustomService } from '../../products/customServices/declared.ts'

/** Builds a step for a service under `services:`, with default values filled in. The caller sets the dependencies (`needs`). */
export function buildServiceStep(
  { name }: CustomService,
  host: HostName,
  fields: Pick<Step, 'kind' | 'title' | 'run' | 'goal'> & Partial<Step>,
): Step {
  return {
    ...stepDefaults,
    id: `${fields.kind}@${host}:${name}`,
    section: 'Services',
    host,
    needs: [],
    withinSeconds: 10,
    takes: { p50Seconds: 2, p90Seconds: 30 },
    ...fields,
  }
}
