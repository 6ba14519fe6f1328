// `status` plans with the values of the present releases, but a plain `apply` would deploy those of the playbook.
import { getOwn } from '../../plan/collections.ts'
import { listVariablesThatApplyWouldReset } from '../../procedures/apply/stacks/preservedValues.ts'
import { observeStacks } from '../../procedures/apply/stacks/observation.ts'
import type { StatusContext } from './observeCluster.ts'

/** Lists the `--set` values that keep the present releases. Returns undefined if no `--set` can. */
export function listSetFlagsToKeepDeployedValues({
  playbook,
  observation,
}: StatusContext): readonly string[] | undefined {
  const assignments = new Set<string>()
  const stacks = observeStacks(playbook.topology, observation.facts)
  for (const { written: stack, present: release } of stacks)
    for (const variable of listVariablesThatApplyWouldReset(stack, release)) {
      const setFlagsOfRelease = getOwn(release?.given ?? {}, variable)
      const otherReleases = stacks.filter(other => other.written !== stack).map(({ present }) => present)
      const valuesInOtherStacks = otherReleases.flatMap(other => Object.values(other?.variables ?? {}))
      const playbookValue = stack.variables[variable] ?? ''
      // A stack that runs with the same value of the playbook may get it from the same var, and would be released too.
      const mayOtherStackUseSamePlaybookVar = valuesInOtherStacks.includes(playbookValue)
      if (!setFlagsOfRelease || mayOtherStackUseSamePlaybookVar) return undefined
      for (const assignment of setFlagsOfRelease) assignments.add(assignment)
    }
  return [...assignments]
}

/** True if a release has other values than the playbook, or if no manager tells. */
export function couldApplyRevertDeployedValues({ playbook, observation }: StatusContext): boolean {
  const stacks = observeStacks(playbook.topology, observation.facts)
  return stacks.some(({ written: declaredStack, releases, present: deployedRelease }) => {
    const areReleasesUnknown = !releases
    if (areReleasesUnknown) return Object.keys(declaredStack.variables).length > 0
    return listVariablesThatApplyWouldReset(declaredStack, deployedRelease).length > 0
  })
}
