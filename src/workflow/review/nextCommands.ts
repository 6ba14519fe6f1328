import { recipeNamed } from '../../catalog/recover/index.ts'
import { overall, type StatusReport } from '../../views/status.ts'

/** The commands that lead on from what was seen, most urgent first; none when all is as declared. Pure. */
export function nextCommands(report: Omit<StatusReport, 'next'>, file: string): readonly string[] {
  const silent = Object.keys(report.unreachable).sort()
  const gone = silent.length === 0 ? '' : ` --without ${silent.join(',')}`
  const commandOf = (name: string): string => `runbook recover ${name} ${file}${gone} --dry-run`
  const recipes = report.recipes ?? []
  // Apply starts what is stopped before it plans anything else, and no other loss can be told until then.
  if (recipes.includes('power-cut')) return [`runbook apply ${file}${gone}`]
  const recoveries = recipes.map(commandOf)
  const states = report.health.map(({ state }) => state)
  // With a majority lost apply is refused; with members lost it does what the recipe does; a balancer alone is a matter of apply.
  if (states.includes('lost')) return [...recoveries, ...others(report, file + gone)]
  const isBackedUp = !report.rows.some(({ item, state }) => item === 'backup' && state === 'degraded')
  const first = recipes.filter(name => recipeNamed(name)?.beyondApply === true).map(commandOf)
  const commands = [
    ...first,
    ...others(report, file + gone),
    ...(states.includes('degraded')
      ? recoveries.filter(command => !first.includes(command))
      : isBackedUp
        ? []
        : [`runbook backup create ${file}`]),
  ]
  const [late] = report.overdue ?? []
  // Nothing is broken on purpose while something is broken anyway; and what is typed next out of habit only shows what a drill would do.
  return commands.length === 0 && late !== undefined && overall(report) === 'ok'
    ? [`runbook drill plan ${late.file} --mode live`]
    : commands
}

function others(report: Omit<StatusReport, 'next'>, where: string): readonly string[] {
  const refusing = report.findings.filter(one => one.severity === 'error').map(one => one.code)
  // A rule that refuses would refuse the plan too: first its page.
  if (refusing.length > 0) return [...new Set(refusing)].map(code => `runbook explain ${code}`)
  if (hasWorkForApply(report)) return [`runbook plan ${where}`, `runbook apply ${where}`]
  return []
}

/** False if all drift is on silent hosts or could not be seen for their silence: `apply --without` would do nothing, and be advised again. */
function hasWorkForApply({ drift, unreachable }: Omit<StatusReport, 'next'>): boolean {
  if (Object.keys(unreachable).length === 0) return drift.length > 0
  return drift.some(
    ({ step, will }) => will === 'run' && !((/@([^:]+)/.exec(step)?.[1] ?? '') in unreachable),
  )
}
