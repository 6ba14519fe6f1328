import { findRecipeByName } from '../../catalog/recover/index.ts'
import { getOverallState, type StatusReport } from '../../views/status.ts'

/** Suggests commands for a status report, most urgent first. Returns none if the cluster matches the playbook. */
export function suggestNextCommands(report: Omit<StatusReport, 'next'>, file: string): readonly string[] {
  const unreachableHosts = Object.keys(report.unreachable).sort()
  const withoutFlag = unreachableHosts.length === 0 ? '' : ` --without ${unreachableHosts.join(',')}`
  const commandOf = (name: string): string => `runbook recover ${name} ${file}${withoutFlag} --dry-run`
  const recipes = report.recipes ?? []
  // After a power cut, `apply` must restart the stopped services before other failures can be diagnosed.
  if (recipes.includes('power-cut')) return [`runbook apply ${file}${withoutFlag}`]
  const recoveries = recipes.map(commandOf)
  const states = report.health.map(({ state }) => state)
  // If a quorum has lost its majority, suggest the recovery commands first, because `apply` would refuse to run.
  if (states.includes('lost')) return [...recoveries, ...suggestExplainOrApply(report, file + withoutFlag)]
  const isDegraded = states.includes('degraded')
  const isBackedUp = !report.rows.some(({ item, state }) => item === 'backup' && state === 'degraded')
  const isApplyRefused = report.findings.some(({ severity }) => severity === 'error')
  const first = recipes.filter(name => isApplyRefused || findRecipeByName(name)?.beyondApply).map(commandOf)
  const commands = [
    ...first,
    ...suggestExplainOrApply(report, file + withoutFlag),
    ...(isDegraded ? recoveries.filter(command => !first.includes(command)) : []),
    ...(isDegraded || isBackedUp ? [] : [`runbook backup create ${file}`]),
  ]
  const [overdueDrill] = report.overdue ?? []
  // If the cluster is healthy and a recovery drill is overdue, suggest `runbook drill plan`, which changes nothing.
  return commands.length === 0 && overdueDrill !== undefined && getOverallState(report) === 'ok'
    ? [`runbook drill plan ${overdueDrill.file} --mode live`]
    : commands
}

function suggestExplainOrApply(report: Omit<StatusReport, 'next'>, target: string): readonly string[] {
  const errorCodes = report.findings.flatMap(({ severity, code }) => (severity === 'error' ? code : []))
  // Suggest `runbook explain` for each error. Suggesting `runbook plan` is useless, as the same errors would block it.
  if (errorCodes.length > 0) return [...new Set(errorCodes)].map(code => `runbook explain ${code}`)
  if (hasDriftOnReachableHosts(report)) return [`runbook plan ${target}`, `runbook apply ${target}`]
  return []
}

/** True if `apply` could change something. Differences on unreachable hosts do not count, since `apply` must skip those hosts. */
function hasDriftOnReachableHosts({ drift, unreachable }: Omit<StatusReport, 'next'>): boolean {
  if (Object.keys(unreachable).length === 0) return drift.length > 0
  const getHost = (stepId: string): string => /@([^:]+)/.exec(stepId)?.[1] ?? ''
  return drift.some(({ step, will }) => will === 'run' && !(getHost(step) in unreachable))
}
