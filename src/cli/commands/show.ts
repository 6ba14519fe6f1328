import { resolve } from 'node:path'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { PlanFormat } from '../../views/planFormats.ts'
import {
  type PlanDetailFlags,
  loadSavedPlan,
  redirectResult,
  renderPlan,
} from '../../workflow/plans/planFile.ts'
import { formatAge } from '../../workflow/plans/snapshot.ts'

/** Prints a saved plan in the requested format without contacting any host. Throws if the plan was tampered with. */
export async function show(
  args: PlanDetailFlags & { readonly plan: string; readonly format: PlanFormat; readonly out?: string },
  io: Io,
): Promise<number> {
  const savedPlan = loadSavedPlan(args.plan, io)
  if (args.out !== undefined && resolve(io.cwd, args.out) === resolve(io.cwd, args.plan))
    throw new CommandError('usage', `--out would overwrite the saved plan ${args.plan}`, 'name another file')
  const { out, page = out, outStyle } = redirectResult(args.out, io)
  page(await renderPlan(savedPlan, args.format, outStyle, { ...args, folds: true, savedFileName: args.plan }))
  if (savedPlan.seen !== undefined)
    io.err(
      `this plan was made from the state that the hosts had ${formatAge(savedPlan.seen.at, io.clock.now())} ago\n`,
    )
  return exits.ok
}
