import { comparePlans, arePlansEqual } from '../../plan/difference.ts'
import { renderPlanDiffJson, renderPlanDiffMarkdown, renderPlanDiffText } from '../../views/difference.ts'
import { exits } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { loadSavedPlan } from '../../workflow/review/planFile.ts'

interface DiffArgs {
  readonly before: string
  readonly after: string
  readonly format: 'text' | 'md' | 'json'
  readonly detailedExitcode: boolean
}

/** Prints the differences between two saved plans, matching steps by id. */
export function planDiff(args: DiffArgs, io: Io): number {
  const diff = comparePlans(loadSavedPlan(args.before, io).plan, loadSavedPlan(args.after, io).plan)
  const { format } = args
  io.out(
    format === 'json'
      ? renderPlanDiffJson(diff)
      : format === 'md'
        ? renderPlanDiffMarkdown(diff)
        : renderPlanDiffText(diff, io.outPaint),
  )
  return args.detailedExitcode && !arePlansEqual(diff) ? exits.changes : exits.ok
}
