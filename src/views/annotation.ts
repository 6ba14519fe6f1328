import { rateRisk } from '../plan/risk.ts'
import * as overview from './overview.ts'
import { escapeReportForDisplay } from './escapedPlan.ts'
import { compareSeverity } from './lists.ts'
import type { PlanReport } from './planReport.ts'

export interface Annotation {
  /** A finding code such as 'RB0312', or a risk type such as 'risk.irreversible'. */
  readonly code: string
  readonly severity: 'error' | 'warning' | 'note'
  readonly message: string
  readonly help?: string
  readonly file: string
  readonly line: number
  readonly column: number
  readonly step?: string
}

/** The position of each host in the playbook, as `file:line:column`. */
export interface HostLocations {
  readonly [host: string]: string
}

/** Lists findings and risks, most severe first. Items without a location point to line 1 of the playbook. */
export function buildAnnotations(
  rawReport: PlanReport,
  playbook: string,
  places: HostLocations,
): readonly Annotation[] {
  const report = escapeReportForDisplay(rawReport)
  const findings = report.findings.map(({ finding, place }): Annotation => {
    const placeOfHost = finding.host === undefined ? undefined : places[finding.host]
    const location = parseSourceLocation(place ?? placeOfHost, playbook)
    const { code, severity, message, help } = finding
    return { code, severity, message, ...(help !== undefined && { help }), ...location }
  })
  const risks = overview.buildRiskRows(report).map((row): Annotation => {
    // Annotate a risky step as a warning at most, because a risk is not a mistake in the playbook.
    const severity = row.severity === 'note' ? 'note' : 'warning'
    const risk = rateRisk(row.step, report.describer)
    const riskType = risk === 'none' ? 'margin' : risk
    return {
      code: row.step.opaque ? 'risk.opaque' : `risk.${riskType}`,
      severity,
      message: `step ${row.number} ${row.step.id} (${row.step.title}): ${row.reason}`,
      help: row.guard,
      ...parseSourceLocation(places[row.step.host], playbook),
      step: row.step.id,
    }
  })
  return [...findings, ...risks].sort(compareSeverity)
}

function parseSourceLocation(place: string | undefined, playbook: string) {
  const [, file, line, column] = /^(.*):(\d+):(\d+)$/.exec(place ?? '') ?? []
  if (file === undefined) return { file: playbook, line: 1, column: 1 }
  return { file, line: Math.max(1, Number(line)), column: Math.max(1, Number(column)) }
}
