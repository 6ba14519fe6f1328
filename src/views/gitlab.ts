import { listPendingSteps } from './overview.ts'
import { classifyAsCreateUpdateOrDelete } from '../plan/action.ts'
import type { PlanReport } from './planReport.ts'

/** Renders the `artifacts:reports:terraform` file, from which GitLab shows change counts in a merge request. */
export function renderChangeCountsForGitlab(report: PlanReport): string {
  const counts = { create: 0, update: 0, delete: 0 }
  for (const step of listPendingSteps(report)) counts[classifyAsCreateUpdateOrDelete(step, report.facts)] += 1
  return `${JSON.stringify(counts)}\n`
}
