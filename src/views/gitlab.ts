import { actions } from './overview.ts'
import type { PlanReport } from './text.ts'

/** Renders the `artifacts:reports:terraform` file, from which GitLab shows change counts in a merge request. */
export function planGitlab(report: PlanReport): string {
  const { create, update, delete: remove } = actions(report)
  return `${JSON.stringify({ create, update, delete: remove })}\n`
}
