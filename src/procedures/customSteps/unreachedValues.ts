/** Reports variables that the user has set, but that have no effect on the steps, such as a `--set` that no step reads. */
import { createFinding, type Finding } from '../../findings/finding.ts'
import { getOwn } from '../../plan/collections.ts'
import type { Json } from '../../plan/step.ts'
import type { NamedValues } from '../../plan/valuesByFile.ts'
import type { Path } from '../../playbook/placed.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'

type ListValues = (name: string, spec: StepSpec) => readonly (Json | undefined)[]

export function checkValuesReachSteps(topology: Topology): readonly Finding[] {
  const unread = (topology.unreadSetNames ?? []).map(name => {
    const help = `use \${{ vars.${name} }} in a step, or pass it to a step file with 'inherit: true' or under 'with'`
    return createFinding(
      'RB0227',
      ['vars'],
      `--set ${name} would change nothing, since nothing reads it`,
      help,
    )
  })
  return [...checkDefaultsOfStepFiles(topology), ...unread]
}

/**
 * Reports a playbook variable that does not reach a file included with `uses`.
 * The file has its own default for that variable, and would silently ignore the playbook's value.
 */
function checkDefaultsOfStepFiles({ steps = [], vars = {}, hostVars = {} }: Topology): readonly Finding[] {
  const listPlaybookValues: ListValues = (name, { hosts }) =>
    hosts.map(host => getOwn(hostVars[host] ?? {}, name) ?? getOwn(vars, name))
  return checkUses(steps, [], listPlaybookValues)
}

function checkUses(
  specs: readonly StepSpec[],
  parent: Path,
  listOuterValues: ListValues,
): readonly Finding[] {
  return specs.flatMap((spec, i) => {
    const { uses, steps = [], cleanup } = spec
    const path = [...parent, cleanup?.part ?? 'steps', cleanup?.index ?? i]
    if (uses === undefined) return checkUses(steps, path, listOuterValues)
    const isAmbiguous = ([name, fallback]: [string, Json]): boolean =>
      !uses.inherits &&
      !Object.hasOwn(uses.with, name) &&
      listOuterValues(name, spec).some(
        value => JSON.stringify(value ?? fallback) !== JSON.stringify(fallback),
      )
    const findings = Object.entries(uses.vars)
      .filter(isAmbiguous)
      .map(([name]) => {
        const message = `${uses.file} would use its own default for '${name}', although '${name}' has another value here`
        const help = `add 'inherit: true' to pass your values on, or give '${name}' its value under 'with'`
        return createFinding('RB0227', [...path, 'uses'], message, help)
      })
    const valuesOfFile: NamedValues = { ...uses.vars, ...uses.with }
    const listValuesInFile: ListValues = (name, inner) => {
      const isInherited = uses.inherits && !Object.hasOwn(uses.with, name)
      const outerValues = isInherited ? listOuterValues(name, inner) : [undefined]
      return outerValues.map(value => value ?? getOwn(valuesOfFile, name))
    }
    return [...findings, ...checkUses(steps, path, listValuesInFile)]
  })
}
