import type { Playbook } from './generated/schema.gen.ts'
import type { StepSpec } from './steps.ts'
import type { Topology } from './topology.ts'

/** Matches `vars` where an expression or a template may read any of its members. */
const READS_ANY_VARIABLE = /\bvars *(?:[[|),]|\}\}|-?%\})|\bin +vars\b(?!\.)/

/** Lists the variables of `--set` that nothing reads. A step file's `vars` are its own, unless it reads a host's. */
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
  const isRead = (name: string): boolean => {
    const reference = String.raw`vars\.\??${RegExp.escape(name)}\b`
    return new RegExp(reference).test(ownText) || new RegExp(String.raw`\.${reference}`).test(allText)
  }
  const names = new Set(given.map(assignment => assignment.slice(0, assignment.indexOf('='))))
  return [...names].filter(name => !isRead(name))
}
