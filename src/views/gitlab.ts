import { countActions } from './overview.ts'
import type { PlanReport } from './text.ts'

/** Renders the `artifacts:reports:terraform` file, from which GitLab shows change counts in a merge request. */
export function renderPlanGitlab(report: PlanReport): string {
  const { create, update, delete: remove } = countActions(report)
  return `${JSON.stringify({ create, update, delete: remove })}\n`
}
