import { findRecipeByName } from '../../procedures/recover/recipes.ts'
import { getOverallState, type StatusReport } from '../../views/status.ts'

/** Codes of the errors that an upgrade of UCP or DTR needs a recent backup. */
const UPGRADE_BACKUP_CODES = ['RB0830', 'RB0882']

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
  const errors = report.findings.filter(({ severity }) => severity === 'error')
  // If only a backup is missing for an upgrade, `apply` repairs the rest afterwards. But a backup needs all managers.
  const needsOnlyBackup = errors.length > 0 && errors.every(({ code }) => UPGRADE_BACKUP_CODES.includes(code))
  const mustPrecedeApply = (name: string): boolean =>
    findRecipeByName(name)?.beyondApply ??
    (needsOnlyBackup ? name.endsWith('manager-loss') : errors.length > 0)
  const first = recipes.filter(mustPrecedeApply).map(commandOf)
  const backup = `runbook backup create ${file}`
  const commands = [
    ...first,
    ...(needsOnlyBackup && isDegraded && !isBackedUp ? [backup] : []),
    ...suggestExplainOrApply(report, file + withoutFlag),
    ...(isDegraded ? recoveries.filter(command => !first.includes(command)) : []),
    ...(isDegraded || isBackedUp ? [] : [backup]),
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
