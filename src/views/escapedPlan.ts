import { escapeStringsDeep, escapeToOneLine } from '../plan/visible.ts'
import type { PlanSelection, Plan, Step, StepId } from '../plan/step.ts'
import { withStepNumbers } from './outline.ts'
import type { PlanReport } from './planReport.ts'

/**
 * Returns a display-only copy of a plan, with invisible characters escaped in its titles, names and reasons.
 * Commands and files are not escaped here, but when they are formatted.
 */
export function escapePlanForDisplay(plan: Plan): Plan {
  return {
    ...plan,
    name: escapeToOneLine(plan.name),
    ...(plan.inventory !== undefined && { inventory: escapeToOneLine(plan.inventory) }),
    hosts: escapeStringsDeep(plan.hosts),
    quorums: plan.quorums.map(quorum =>
      quorum.mayBreak === undefined ? quorum : { ...quorum, mayBreak: escapeStringsDeep(quorum.mayBreak) },
    ),
    steps: plan.steps.map(escapeStepLabels),
    ...(plan.only && { only: escapeSelectedNamesForDisplay(plan.only) }),
  }
}

/** Escapes control characters in the names given to `--only`. Host names stay unchanged, as they are used for lookups. */
function escapeSelectedNamesForDisplay(selection: PlanSelection): PlanSelection {
  const { chosen: selectedNames, hosts, follow: deferredHandlers, leftOut } = selection
  return {
    chosen: selectedNames.map(escapeToOneLine),
    hosts,
    follow: deferredHandlers.map(handler => ({ ...handler, name: escapeToOneLine(handler.name) })),
    ...(leftOut && { leftOut: { ...leftOut, steps: leftOut.steps.map(escapeToOneLine) } }),
  }
}

function escapeStepLabels(step: Step): Step {
  const [title, section] = [escapeToOneLine(step.title), escapeToOneLine(step.section)]
  return title === step.title && section === step.section ? step : { ...step, title, section }
}

/** Caches the escaped copy of each report. The copy must keep its identity, because other caches use it as their key. */
const escapedReports = new WeakMap<PlanReport, PlanReport>()

/** Prepares a report for display, by escaping its texts and numbering its steps. */
export function escapeReportForDisplay(report: PlanReport): PlanReport {
  return escapedReports.getOrInsertComputed(report, () => withStepNumbers(escapeReport(report)))
}

/** Lists the steps in the order of their numbers. A run stores this list, so that a resume shows the same numbers. */
export const listNumberedSteps = (report: PlanReport): readonly StepId[] =>
  escapeReportForDisplay(report).numbered ?? []

function escapeReport(report: PlanReport): PlanReport {
  const { after, edit, rehearsed, overview } = report
  return {
    ...report,
    plan: escapePlanForDisplay(report.plan),
    findings: escapeStringsDeep(report.findings),
    ...(edit !== undefined && { edit: escapeToOneLine(edit) }),
    ...(after !== undefined && { after: escapeToOneLine(after) }),
    ...(rehearsed !== undefined && { rehearsed: escapeStringsDeep(rehearsed) }),
    ...(overview !== undefined && { overview: escapeStringsDeep(overview) }),
  }
}
