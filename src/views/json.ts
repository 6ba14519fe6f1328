import { canonicalJson } from '../plan/canonical.ts'
import { listPendingHandlers } from '../plan/only.ts'
import { escapeInvisibleInJson } from '../plan/visible.ts'
import { computeQuorumMargins } from '../plan/quorum.ts'
import {
  getPlanCriticalPath,
  estimatePlanDuration,
  countStepsWithHistory,
  listPendingSteps,
} from './overview.ts'
import type { PlanReport } from './planReport.ts'
import { countStepsByForecast } from './text.ts'
import { listRuntimeValues } from './unknowns.ts'

/**
 * Renders the plan report as canonical JSON, so equal input gives identical bytes. Within one format version, fields
 * may be added but never renamed or removed.
 */
export function renderPlanJson(report: PlanReport): string {
  const unknown = listRuntimeValues(report)
  const ifNeeded = report.forecasts.filter(forecast => forecast.after !== undefined).length
  const learnt = countStepsWithHistory(report)
  const { sure, may } = listPendingHandlers(report.plan, report.forecasts)
  const owed = [
    ...sure.map(({ name, host }) => ({ name, host })),
    ...may.map(({ name, host }) => ({ name, host, may: true })),
  ]
  const document = canonicalJson({
    format: 'runbook.preview/1',
    digest: report.digest,
    level: report.level,
    after: report.after,
    rehearsed: report.rehearsed,
    counts: {
      ...countStepsByForecast(report.forecasts),
      opaque: listPendingSteps(report).filter(step => step.opaque === true).length,
      ...(ifNeeded > 0 && { ifNeeded }),
    },
    estimate: {
      ...estimatePlanDuration(report),
      ...(learnt > 0 && { learnt }),
      criticalPath: getPlanCriticalPath(report).map(({ step, seconds }) => ({ step: step.id, seconds })),
    },
    now: computeQuorumMargins(report.plan.quorums, report.facts),
    outlook: report.forecasts,
    ...(unknown.length > 0 && { unknowns: unknown }),
    ...(owed.length > 0 && { owed }),
    findings: report.findings.map(({ finding, place }) => ({ ...finding, place })),
    plan: report.plan,
  })
  return `${escapeInvisibleInJson(document)}\n`
}
