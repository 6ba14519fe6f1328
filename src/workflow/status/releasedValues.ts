import { observeStacks } from '../../procedures/apply/stacks/observation.ts'
import { listUndecidedVariables } from '../../procedures/apply/stacks/preservedValues.ts'
import type { StatusContext } from './observeCluster.ts'

/**
 * True if a stack was deployed with another variable value than the playbook has, and we cannot tell which value is newer.
 * `runbook apply` then makes the user choose. `runbook status` assumes the deployed value.
 */
export function hasUndecidedValues({ playbook, observation }: StatusContext): boolean {
  return observeStacks(playbook.topology, observation.facts).some(
    ({ written, releases }) => listUndecidedVariables(written, releases).length > 0,
  )
}

/** True if a stack has variables, and no swarm manager can report which values it was deployed with. */
export function areReleasedValuesUnknown({ playbook, observation }: StatusContext): boolean {
  return observeStacks(playbook.topology, observation.facts).some(
    ({ written, releases }) => !releases && Object.keys(written.variables).length > 0,
  )
}
