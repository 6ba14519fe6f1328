// Validates the faults and recovery actions in a drill file, and converts them to the form that the drill engine runs.
import { parseDurationSeconds } from '../../plan/duration.ts'
import type { Code } from '../../findings/registry.ts'
import type { FaultSpec, ProcedureCall } from '../../plan/drill.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { HostName } from '../../plan/step.ts'
import type { DrillFile, Fault, Hosts } from '../../playbook/generated/drill.gen.ts'
import type { Path } from '../../playbook/placed.ts'

type Recovery = NonNullable<NonNullable<DrillFile['phases']>[number]['recover']>
export type ReportFinding = (code: Code, path: Path, message: string, help: string) => void
export type SelectHosts = (selector: Hosts | undefined, path: Path) => readonly HostName[]

export function resolveFault(
  fault: Fault,
  path: Path,
  hostsOf: SelectHosts,
  report: ReportFinding,
): FaultSpec {
  if (fault.do === 'partition' && fault.from === undefined)
    report(
      'RB0959',
      path,
      "a partition has two sides, and 'from' is missing",
      'name the hosts of the other side under `from`',
    )
  checkCommandKeys(fault, path, report)
  const hosts = hostsOf(fault.on, [...path, 'on'])
  return {
    do: fault.do,
    hosts,
    peers: hostsOf(fault.from, [...path, 'from']).filter(host => !hosts.includes(host)),
    undoAfterSeconds: parseDurationSeconds(fault.undoAfter ?? '2h'),
    ...(fault.do === 'stop-containers' && { match: fault.match ?? 'dtr-' }),
    ...(fault.do === 'stop-service' && { unit: fault.unit ?? 'docker-registry' }),
    ...(fault.do === 'lose-service' && { service: fault.service ?? '' }),
    ...(fault.do === 'fill-disk' && { path: fault.path ?? '/var', leaveMb: fault.leaveMb ?? 50 }),
    ...(fault.do === 'slow-storage' && { byMilliseconds: fault.byMs ?? 500 }),
    ...(fault.do === 'command' && { run: fault.run ?? '', undo: fault.undo ?? '' }),
    ...(fault.do === 'skew-clock' && { bySeconds: parseDurationSeconds(fault.by ?? '10m') }),
  }
}

function checkCommandKeys(fault: Fault, path: Path, report: ReportFinding): void {
  const help =
    "write `do: command`, with the command that causes the fault under 'run', and the command that ends it under 'undo'"
  for (const key of ['run', 'undo'] as const) {
    if (fault.do === 'command' && !fault[key]?.trim())
      report('RB0123', path, `the fault has no '${key}'`, help)
    if (fault.do !== 'command' && fault[key] !== undefined)
      report('RB0124', [...path, key], `the fault '${fault.do}' takes no '${key}'`, help)
  }
}

export function resolveRecovery(
  { recipe, procedure, with: values }: Recovery,
  path: Path,
  recipes: readonly string[],
  report: ReportFinding,
): { readonly recipe: string; readonly procedure?: ProcedureCall } {
  const help = 'write either `recipe: repair`, or `procedure: FILE` with its values under `with`'
  if (recipe === undefined && procedure === undefined)
    report('RB0123', path, "the phase has neither 'recipe' nor 'procedure'", help)
  if (recipe === undefined) {
    const set = Object.entries(values ?? {}).map(
      ([name, value]) => `${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
    )
    return { recipe: 'procedure', ...(procedure !== undefined && { procedure: { file: procedure, set } }) }
  }
  if (procedure !== undefined || values !== undefined)
    report('RB0124', [...path, 'recipe'], "a phase with 'recipe' takes neither 'procedure' nor 'with'", help)
  if (!recipes.includes(recipe))
    report(
      'RB0955',
      [...path, 'recipe'],
      `there is no recipe '${recipe}'`,
      suggestName(recipe, recipes, 'recipes'),
    )
  return { recipe }
}
