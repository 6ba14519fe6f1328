import { visibleInside, visibleLine } from '../plan/visible.ts'
import type { Only, Plan, Step } from '../plan/step.ts'
import type { PlanReport } from './text.ts'

/**
 * Escapes invisible characters in a plan's titles, names and reasons. Commands and files are escaped later, when they
 * are formatted. The result is for display only and must never be executed.
 */
export function seenPlan(plan: Plan): Plan {
  return {
    ...plan,
    name: visibleLine(plan.name),
    hosts: visibleInside(plan.hosts),
    quorums: plan.quorums.map(quorum =>
      quorum.mayBreak === undefined ? quorum : { ...quorum, mayBreak: visibleInside(quorum.mayBreak) },
    ),
    steps: plan.steps.map(seenStep),
    ...(plan.only && { only: seenOnly(plan.only) }),
  }
}

/** Escapes only the display names, because the other fields are used to look up steps. */
function seenOnly({ chosen, hosts, follow }: Only): Only {
  return {
    chosen: chosen.map(visibleLine),
    hosts,
    follow: follow.map(follower => ({ ...follower, name: visibleLine(follower.name) })),
  }
}

function seenStep(step: Step): Step {
  const [title, section] = [visibleLine(step.title), visibleLine(step.section)]
  return title === step.title && section === step.section ? step : { ...step, title, section }
}

export function seenReport(report: PlanReport): PlanReport {
  const { after, rehearsed } = report
  return {
    ...report,
    plan: seenPlan(report.plan),
    findings: visibleInside(report.findings),
    ...(after !== undefined && { after: visibleLine(after) }),
    ...(rehearsed !== undefined && { rehearsed: visibleInside(rehearsed) }),
  }
}
