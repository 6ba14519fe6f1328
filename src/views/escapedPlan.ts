import { escapeStringsDeep, escapeToOneLine } from '../plan/visible.ts'
import type { PlanSelection, Plan, Step } from '../plan/step.ts'
import type { PlanReport } from './text.ts'

/**
 * Escapes invisible characters in a plan's titles, names and reasons. Commands and files are escaped later, when they
 * are formatted. The result is for display only and must never be executed.
 */
export function escapePlanForDisplay(plan: Plan): Plan {
  return {
    ...plan,
    name: escapeToOneLine(plan.name),
    hosts: escapeStringsDeep(plan.hosts),
    quorums: plan.quorums.map(quorum =>
      quorum.mayBreak === undefined ? quorum : { ...quorum, mayBreak: escapeStringsDeep(quorum.mayBreak) },
    ),
    steps: plan.steps.map(escapeStepLabels),
    ...(plan.only && { only: escapeSelection(plan.only) }),
  }
}

/** Escapes the displayed names of an `--only` selection. Its other fields are lookup keys and must stay unchanged. */
function escapeSelection({ chosen, hosts, follow }: PlanSelection): PlanSelection {
  return {
    chosen: chosen.map(escapeToOneLine),
    hosts,
    follow: follow.map(handler => ({ ...handler, name: escapeToOneLine(handler.name) })),
  }
}

function escapeStepLabels(step: Step): Step {
  const [title, section] = [escapeToOneLine(step.title), escapeToOneLine(step.section)]
  return title === step.title && section === step.section ? step : { ...step, title, section }
}

export function escapeReportForDisplay(report: PlanReport): PlanReport {
  const { after, rehearsed } = report
  return {
    ...report,
    plan: escapePlanForDisplay(report.plan),
    findings: escapeStringsDeep(report.findings),
    ...(after !== undefined && { after: escapeToOneLine(after) }),
    ...(rehearsed !== undefined && { rehearsed: escapeStringsDeep(rehearsed) }),
  }
}
