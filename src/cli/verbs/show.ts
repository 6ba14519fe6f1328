import type { PlanFormat } from '../../views/planFormats.ts'
import { type PlanDetailFlags, loadSavedPlan, renderPlan } from '../../workflow/review/planFile.ts'
import { formatAge } from '../../workflow/review/snapshot.ts'
import { exits } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'

/** Prints a saved plan in the requested format without contacting any host. Throws if the plan was tampered with. */
export async function show(
  args: PlanDetailFlags & { readonly plan: string; readonly format: PlanFormat },
  io: Io,
): Promise<number> {
  const saved = loadSavedPlan(args.plan, io)
  ;(io.page ?? io.out)(
    await renderPlan(saved, args.format, io.outPaint, { ...args, savedFileName: args.plan }),
  )
  if (saved.seen !== undefined)
    io.err(
      `this plan was made from the state that the hosts had ${formatAge(saved.seen.at, io.clock.now())} ago\n`,
    )
  return exits.ok
}
