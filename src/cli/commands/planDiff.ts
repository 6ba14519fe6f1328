import { exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { comparePlans, arePlansEqual } from '../../plan/difference.ts'
import { renderPlanDiffJson, renderPlanDiffMarkdown, renderPlanDiffText } from '../../views/difference.ts'
import { loadSavedPlan } from '../../workflow/plans/planFile.ts'

interface DiffArgs {
  readonly before: string
  readonly after: string
  readonly format: 'text' | 'md' | 'json'
  readonly detailedExitcode: boolean
}

export function planDiff(args: DiffArgs, io: Io): number {
  const diff = comparePlans(loadSavedPlan(args.before, io).plan, loadSavedPlan(args.after, io).plan)
  const renderers = { json: renderPlanDiffJson, md: renderPlanDiffMarkdown, text: renderPlanDiffText }
  io.out(renderers[args.format](diff, io.outStyle))
  return args.detailedExitcode && !arePlansEqual(diff) ? exits.changes : exits.ok
}
