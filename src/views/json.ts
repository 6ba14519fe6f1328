import { canonical } from '../plan/canonical.ts'
import { owedAfterwards } from '../plan/only.ts'
import { visibleJson } from '../plan/visible.ts'
import { margins } from '../plan/quorum.ts'
import { criticalPathOf, estimateOf, ifNeededCount, learntCount, opaqueCount } from './overview.ts'
import { counts, type PlanReport } from './text.ts'
import { unknownsOf } from './unknowns.ts'

/**
 * Renders the plan report as canonical JSON, so equal input gives identical bytes. Within one format version, fields
 * may be added but never renamed or removed.
 */
export function planDocument(report: PlanReport): string {
  const unknown = unknownsOf(report)
  const [ifNeeded, learnt] = [ifNeededCount(report), learntCount(report)]
  const { sure, may } = owedAfterwards(report.plan, report.outlooks)
  const owed = [
    ...sure.map(({ name, host }) => ({ name, host })),
    ...may.map(({ name, host }) => ({ name, host, may: true })),
  ]
  const document = canonical({
    format: 'runbook.preview/1',
    digest: report.digest,
    level: report.level,
    after: report.after,
    rehearsed: report.rehearsed,
    counts: { ...counts(report.outlooks), opaque: opaqueCount(report), ...(ifNeeded > 0 && { ifNeeded }) },
    estimate: {
      ...estimateOf(report),
      ...(learnt > 0 && { learnt }),
      criticalPath: criticalPathOf(report).map(({ step, seconds }) => ({ step: step.id, seconds })),
    },
    now: margins(report.plan.quorums, report.facts),
    outlook: report.outlooks,
    ...(unknown.length > 0 && { unknowns: unknown }),
    ...(owed.length > 0 && { owed }),
    findings: report.findings.map(({ finding, place }) => ({ ...finding, place })),
    plan: report.plan,
  })
  return `${visibleJson(document)}\n`
}
