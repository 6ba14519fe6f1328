import { exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { PlanFormat } from '../../views/planFormats.ts'
import { type PlanDetailFlags, loadSavedPlan, renderPlan } from '../../workflow/plans/planFile.ts'
import { formatAge } from '../../workflow/plans/snapshot.ts'

/** Prints a saved plan in the requested format without contacting any host. Throws if the plan was tampered with. */
export async function show(
  args: PlanDetailFlags & { readonly plan: string; readonly format: PlanFormat },
  io: Io,
): Promise<number> {
  const savedPlan = loadSavedPlan(args.plan, io)
  const print = io.page ?? io.out
  print(await renderPlan(savedPlan, args.format, io.outPaint, { ...args, savedFileName: args.plan }))
  if (savedPlan.seen !== undefined)
    io.err(
      `this plan was made from the state that the hosts had ${formatAge(savedPlan.seen.at, io.clock.now())} ago\n`,
    )
  return exits.ok
}
