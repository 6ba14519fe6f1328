/** Finds values that a user has given, and that do not reach the steps for which they seem to be meant. */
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
    const help = `use \${{ vars.${name} }} in a step, or pass it to a step file under 'with'`
    return createFinding(
      'RB0227',
      ['vars'],
      `--set ${name} would change nothing, since nothing reads it`,
      help,
    )
  })
  return [...checkDefaultsOfStepFiles(topology), ...unread]
}

/** Reports each default of a step file that is used although its caller has another value of that name. */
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
      !Object.hasOwn(uses.with, name) &&
      listOuterValues(name, spec).some(
        value => JSON.stringify(value ?? fallback) !== JSON.stringify(fallback),
      )
    const findings = Object.entries(uses.vars)
      .filter(isAmbiguous)
      .map(([name]) => {
        const message = `${uses.file} would use its own default for '${name}', although '${name}' has another value here`
        const help = `add with: { ${name}: '\${{ vars.${name} }}' }, or write the value that the file is to use there`
        return createFinding('RB0227', [...path, 'uses'], message, help)
      })
    const valuesOfFile: NamedValues = { ...uses.vars, ...uses.with }
    return [...findings, ...checkUses(steps, path, name => [getOwn(valuesOfFile, name)])]
  })
}
