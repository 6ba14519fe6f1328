import type { Playbook } from './generated/schema.gen.ts'
import type { StepSpec } from './steps.ts'
import type { Topology } from './topology.ts'

/** Matches uses of `vars` as a whole, such as `vars[name]` or `x in vars`, where we cannot tell which variables are read. */
const READS_ANY_VARIABLE = /\bvars *(?:[[|),]|\}\}|-?%\})|\bin +vars\b(?!\.)/

/**
 * Lists the variables passed with `--set` that the playbook never uses.
 * `vars.NAME` in an included step file is not a use, because it refers to that file's own parameter.
 */
export function listUnreadSetNames(
  playbook: Playbook,
  topology: Topology,
  given: readonly string[],
): readonly string[] {
  if (given.length === 0) return []
  const { vars = {}, hostVars = {}, steps } = topology
  const withoutStepFiles = (_: string, value: unknown): unknown =>
    (value as Partial<StepSpec> | null)?.uses ? undefined : value
  const ownText = JSON.stringify([playbook, vars, hostVars]) + JSON.stringify([steps], withoutStepFiles)
  const allText = JSON.stringify([steps, topology.services, topology.facts])
  if (READS_ANY_VARIABLE.test(ownText)) return []
  const inherited = new Set(listInheritedNames(steps ?? []))
  const isRead = (name: string): boolean => {
    // A declared input always counts as used, because its only purpose may be to appear in the run's report.
    if (inherited.has(name) || Object.hasOwn(playbook.inputs ?? {}, name)) return true
    const reference = String.raw`vars\.\??${RegExp.escape(name)}\b`
    return new RegExp(reference).test(ownText) || new RegExp(String.raw`\.${reference}`).test(allText)
  }
  const names = new Set(given.map(assignment => assignment.slice(0, assignment.indexOf('='))))
  return [...names].filter(name => !isRead(name))
}

/** Lists the playbook variables that included step files receive through `inherit: true`. */
function listInheritedNames(specs: readonly StepSpec[]): readonly string[] {
  return specs.flatMap(({ uses, steps = [] }) => {
    if (uses === undefined) return listInheritedNames(steps)
    const names = uses.inherits ? [...Object.keys(uses.vars), ...listInheritedNames(steps)] : []
    return names.filter(name => !Object.hasOwn(uses.with, name))
  })
}
