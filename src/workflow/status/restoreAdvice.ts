import type { StatusReport } from '../../views/status.ts'
import { prependOrReplaceFinding, type Restorable } from '../survey/restorable.ts'

/** Recovery procedures that must be done before DTR can be restored into the swarm. */
const SWARM_REPAIRS = ['ucp-locked', 'ucp-quorum-loss', 'site-rejoin']

/** If a backup of the lost data exists, changes the status report to suggest a restore instead of a reinstall. */
export function adviseRestore(report: StatusReport, restorable: Restorable | undefined): StatusReport {
  if (restorable === undefined) return report
  const { next, recipe } = restorable
  const { code, severity, message, help } = restorable.finding
  const finding = { code, severity, message, ...(help && { help }) }
  const findings = prependOrReplaceFinding(report.findings, finding)
  if (next === undefined) return { ...report, findings }
  const first =
    recipe === 'dtr-total-loss' ? (report.recipes ?? []).filter(name => SWARM_REPAIRS.includes(name)) : []
  const { recipes: _, ...rest } = report
  return {
    ...rest,
    findings,
    health: report.health.map(product =>
      product.state === 'absent' && product.recipe !== undefined
        ? { ...product, recipe: `do not install it anew (${code}): \`${next}\`` }
        : product,
    ),
    ...(recipe && { recipes: [...first, recipe] }),
    next: [...report.next.filter(command => first.some(name => command.includes(` ${name} `))), next],
  }
}
