// Decides between a variable's value in the playbook and its value in the present release.
import { createFinding, type Finding } from '../../../findings/finding.ts'
import { getOwn } from '../../../plan/collections.ts'
import { quote } from '../../../plan/quote.ts'
import type { StackSpec } from '../../../playbook/stacks.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { filterByName } from '../../../products/stacks/compose/spec.ts'
import { type DeclaredStack, findValidStack, internSpecVariant } from '../../../products/stacks/declared.ts'
import { isRollback, type Release, type ReleaseContent } from '../../../products/stacks/releases.ts'

/** Only `status` and repairs count these, since to them a value from `--set` or from a rollback is no drift. */
function listToleratedOverrides(spec: StackSpec, release: Release | undefined): readonly string[] {
  const { keepsReleasedValues: toleratesOverrides } = spec
  if (!toleratesOverrides || !release) return []
  const overridesAllVariables = isRollback(release)
  return Object.keys({ ...(overridesAllVariables ? release.variables : getSetFlagsByVariable(release)) })
}

const getSetFlagsByVariable = (source: StackSpec | Release | undefined) => source?.given ?? {}

const wouldGetPlaybookValue = (spec: StackSpec, name: string): boolean =>
  Object.hasOwn(spec.variables, name) && !Object.hasOwn(getSetFlagsByVariable(spec), name)

/** Lists the variables for which the present release's value counts. A value from `--set` comes first. */
export function listPreservedVariables(spec: StackSpec, currentRelease?: Release): readonly string[] {
  const toProtect = [...(spec.keep?.variables ?? []), ...listToleratedOverrides(spec, currentRelease)]
  return toProtect.filter(name => wouldGetPlaybookValue(spec, name))
}

/** Lists the variables whose values `status` takes as they are, and that an `apply` would take back. */
export function listVariablesThatApplyWouldReset(
  spec: StackSpec,
  currentRelease: Release | undefined,
): readonly string[] {
  return listToleratedOverrides(spec, currentRelease).filter(name => {
    const differsFromPlaybook = currentRelease?.variables[name] !== spec.variables[name]
    const isProtectedFromReset = spec.keep?.variables?.includes(name)
    return wouldGetPlaybookValue(spec, name) && differsFromPlaybook && !isProtectedFromReset
  })
}

export function noteReleasedValues(spec: StackSpec, present: Release | undefined): readonly Finding[] {
  return listVariablesThatApplyWouldReset(spec, present).map(name => {
    const [deployed, written] = [present?.variables[name], spec.variables[name]]
    const message = `stack ${spec.name} runs with ${name}=${deployed ?? ''}, and the playbook has ${written ?? ''}`
    return createFinding('RB1334', ['stacks', spec.name, 'variables', name], message)
  })
}

/** Returns the stack as a plan deploys it: with the kept values of the present release, and the selection of `--only`. */
export function resolveStack(topology: Topology, spec: StackSpec, present: Release | undefined): StackSpec {
  const selected = topology.only?.stacks?.find(({ name }) => name === spec.name)?.services
  const preservedValues = Object.entries(present?.variables ?? {}).filter(
    ([name, value]) => listPreservedVariables(spec, present).includes(name) && value !== spec.variables[name],
  )
  if (selected === undefined && preservedValues.length === 0) return spec
  return internSpecVariant(spec, JSON.stringify([selected, preservedValues]), () => {
    const withSelection = { ...spec, ...(selected && { selected }) }
    const variables = { ...spec.variables, ...Object.fromEntries(preservedValues) }
    const withPreservedValues = { ...withSelection, variables }
    // The Compose files may have changed so that they refuse a kept value. The plan then names the step back.
    return findValidStack(topology, withPreservedValues) ? withPreservedValues : withSelection
  })
}

/** Returns the values that a release records. Those that it does not change are carried over from the present release. */
export function collectVariablesOfNewRelease(
  spec: StackSpec,
  { variables: valuesBeingDeployed }: DeclaredStack,
  currentRelease: Release | undefined,
): Pick<ReleaseContent, 'variables' | 'given'> {
  const isStillInPlaybook = (name: string): boolean => Object.hasOwn(spec.variables, name)
  const previousValues = filterByName(currentRelease?.variables ?? {}, isStillInPlaybook)
  const variables = { ...previousValues, ...valuesBeingDeployed }
  const keepsPreviousValue = (name: string): boolean =>
    !Object.hasOwn(valuesBeingDeployed, name) || listPreservedVariables(spec, currentRelease).includes(name)
  const [oldFlags, newFlags] = [getSetFlagsByVariable(currentRelease), getSetFlagsByVariable(spec)]
  const flagsThatSetValues = Object.keys(variables).flatMap(name => {
    const flags = getOwn(keepsPreviousValue(name) ? oldFlags : newFlags, name)
    return flags ? [[name, flags] as const] : []
  })
  return { variables, given: Object.fromEntries(flagsThatSetValues) }
}

/** Warns of each value that the present release got by `--set`, and that a deployment without it would take back. */
export function checkRevertedOverrides(
  spec: StackSpec,
  declared: DeclaredStack,
  present: Release | undefined,
): readonly Finding[] {
  if (present === undefined) return []
  return Object.entries(present.given).flatMap(([name, assignments]) => {
    const deployed = getOwn(present.variables, name)
    const wanted = getOwn(declared.variables, name)
    const isSetAgain = Object.hasOwn(getSetFlagsByVariable(spec), name)
    if (wanted === undefined || wanted === deployed || isSetAgain) return []
    const message = `${name} of stack ${spec.name} goes from ${deployed ?? ''} back to the playbook's ${wanted}: release ${present.number} has it by --set (${present.operator}, ${present.at})`
    const flags = assignments.map(assignment => `--set ${quote(assignment)}`).join(' ')
    const help = `to keep it, add ${flags}, or write keep: { variables: [${name}] } under the stack`
    return createFinding('RB1329', ['stacks', spec.name, 'variables', name], message, help)
  })
}
