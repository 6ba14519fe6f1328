// A stack variable may have one value in the playbook and another in the deployed release, for example because of `--set`.
// This file decides which value the next deployment uses.
import { createFinding, type Finding } from '../../../findings/finding.ts'
import { getOwn } from '../../../plan/collections.ts'
import { quote } from '../../../plan/quote.ts'
import type { StackSpec } from '../../../playbook/stacks.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { filterByName, type Texts } from '../../../products/stacks/compose/spec.ts'
import { type DeclaredStack, findValidStack, internSpecVariant } from '../../../products/stacks/declared.ts'
import {
  findOverriddenValue,
  findPresentRelease,
  isOverridden,
  judgeReleasedValue,
  type Release,
  type ReleaseContent,
} from '../../../products/stacks/releases.ts'
import { isSetNow, isUnderKeep, selectUnkeptVariables } from '../../../products/stacks/variables.ts'

/** The stack's releases, newest first; null or undefined if no manager has reported them. */
type Releases = readonly Release[] | null | undefined

function listReleasedVariables(spec: StackSpec, releases: Releases, verdict: 'stays' | 'undecided') {
  return Object.entries(selectUnkeptVariables(spec))
    .filter(([name, value]) => judgeReleasedValue(releases, name, value) === verdict)
    .map(([name]) => name)
}

/**
 * Lists the overridden variables for which we cannot tell whether the override or the playbook's value is newer.
 * `runbook status` keeps their deployed values. For `runbook apply` the list is empty, because the user must decide.
 */
export function listUndecidedVariables(spec: StackSpec, releases: Releases): readonly string[] {
  return spec.keepsReleasedValues ? listReleasedVariables(spec, releases, 'undecided') : []
}

/** Lists the variables that keep their value from the current release. A value from `--set` takes precedence. */
export function listPreservedVariables(spec: StackSpec, releases?: Releases): readonly string[] {
  return [
    ...Object.keys(spec.variables).filter(name => isUnderKeep(spec, name) && !isSetNow(spec, name)),
    ...listReleasedVariables(spec, releases, 'stays'),
    ...listUndecidedVariables(spec, releases),
  ]
}

function formatFlagsOfRelease({ given }: Release, name: string): string | undefined {
  return getOwn(given, name)
    ?.map(assignment => `--set ${quote(assignment)}`)
    .join(' ')
}

export function noteReleasedValues(spec: StackSpec, releases: Releases): readonly Finding[] {
  const released = listPreservedVariables(spec, releases).filter(name => !isUnderKeep(spec, name))
  return released.map(name => {
    const [deployed, written] = [findPresentRelease(releases)?.variables[name], spec.variables[name]]
    const message = `stack ${spec.name} runs with ${name}=${deployed ?? ''}, and the playbook has ${written ?? ''}`
    const help = "the deployed value stays until you change the playbook's value or pass another with --set"
    return createFinding('RB1334', ['stacks', spec.name, 'variables', name], message, help)
  })
}

/**
 * Returns the stack's settings as they will be deployed.
 * Variables that keep their deployed value are filled in, and so are the services that `--only` selects.
 */
export function resolveStack(topology: Topology, spec: StackSpec, releases: Releases): StackSpec {
  const selected = topology.only?.stacks?.find(({ name }) => name === spec.name)?.services
  const preserved = listPreservedVariables(spec, releases)
  const preservedValues = Object.entries(findPresentRelease(releases)?.variables ?? {}).filter(
    ([name, value]) => preserved.includes(name) && value !== spec.variables[name],
  )
  if (selected === undefined && preservedValues.length === 0) return spec
  return internSpecVariant(spec, JSON.stringify([selected, preservedValues]), () => {
    const withSelection = { ...spec, ...(selected && { selected }) }
    const variables = { ...spec.variables, ...Object.fromEntries(preservedValues) }
    const withPreservedValues = { ...withSelection, variables }
    // The Compose files may have been edited so that they are invalid with a variable's deployed value. In that case, fall back
    // to the playbook's values. `checkRevertedOverrides` tells the user.
    return findValidStack(topology, withPreservedValues) ? withPreservedValues : withSelection
  })
}

type RecordedValues = Pick<ReleaseContent, 'variables' | 'given' | 'overridden'>

function pickDefined<Value>(names: readonly string[], find: (name: string) => Value | undefined) {
  const entries = names.map(name => [name, find(name)] as const)
  return Object.fromEntries(entries.filter((entry): entry is [string, Value] => entry[1] !== undefined))
}

const recordOverridden = (overridden: Texts) => (Object.keys(overridden).length > 0 ? { overridden } : {})

/**
 * Returns the variable values to store with a new release.
 * Variables that the release does not change keep their values from the current release.
 * @param written the stack as written in the playbook, before any deployed values are filled in
 */
export function collectVariablesOfNewRelease(
  written: StackSpec,
  { variables: valuesBeingDeployed }: DeclaredStack,
  releases: Releases,
): RecordedValues {
  const present = findPresentRelease(releases)
  const previousValues = filterByName(present?.variables ?? {}, name =>
    Object.hasOwn(written.variables, name),
  )
  const variables = { ...previousValues, ...valuesBeingDeployed }
  const preserved = listPreservedVariables(written, releases)
  const staying = listReleasedVariables(written, releases, 'stays')
  const isCarriedOver = (name: string): boolean =>
    !Object.hasOwn(valuesBeingDeployed, name) || preserved.includes(name)
  const names = Object.keys(variables)
  const given = pickDefined(names, name =>
    getOwn((isCarriedOver(name) ? present : written)?.given ?? {}, name),
  )
  const overridden = pickDefined(names, name => {
    if (!isCarriedOver(name)) return getOwn(written.ownValues ?? {}, name)
    return staying.includes(name) ? written.variables[name] : findOverriddenValue(present, name)
  })
  return { variables, given, ...recordOverridden(overridden) }
}

/**
 * Returns the variable values to save with a rollback to `release`. They count as overrides of the playbook's current values.
 * If a repair just redeploys the current release, that release's overrides stay as they are.
 */
export function collectVariablesOfReturn(spec: StackSpec, release: Release): RecordedValues {
  const { variables, given } = release
  const ownValues = filterByName({ ...spec.variables, ...spec.ownValues }, name =>
    Object.hasOwn(variables, name),
  )
  const isRepeat = spec.release === release.number
  return { variables, given, ...recordOverridden(isRepeat ? (release.overridden ?? {}) : ownValues) }
}

/**
 * Reports an error if the deployment would reset an overridden variable, such as one given with `--set`, to the playbook's value.
 * That is allowed if we know that the playbook's value was edited after the override.
 */
export function checkRevertedOverrides(
  written: StackSpec,
  declared: DeclaredStack,
  releases: Releases,
): readonly Finding[] {
  const present = findPresentRelease(releases)
  if (present === undefined) return []
  return Object.entries(declared.variables).flatMap(([name, wanted]) => {
    const deployed = getOwn(present.variables, name) ?? wanted
    if (wanted === deployed || isSetNow(written, name) || !isOverridden(present, name)) return []
    const verdict = judgeReleasedValue(releases, name, wanted)
    if (verdict === 'edited') return []
    const why =
      verdict === 'stays'
        ? 'the Compose files are not valid with that value'
        : 'that release does not record whether the playbook was edited since'
    const message = `release ${present.number} of stack ${written.name} has ${name}=${deployed} (${present.operator}, ${present.at}), and the playbook has ${wanted}; ${why}`
    const flags = formatFlagsOfRelease(present, name)
    const help = `to keep ${deployed}, write it into the playbook${flags ? `, or add ${flags}` : ''}. To deploy ${wanted}, give it with --set, or accept RB1329 for one apply`
    return createFinding('RB1329', ['stacks', written.name, 'variables', name], message, help)
  })
}
