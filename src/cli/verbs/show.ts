import type { PlanFormat } from '../../views/planFormats.ts'
import { readSaved, render } from '../../workflow/review/planFile.ts'
import { age } from '../../workflow/review/snapshot.ts'
import { exits } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'

/** Prints a saved plan in the requested format without contacting any host. Throws if the plan was tampered with. */
export async function show(
  args: { readonly plan: string; readonly format: PlanFormat },
  io: Io,
): Promise<number> {
  const saved = readSaved(args.plan, io)
  ;(io.page ?? io.out)(await render(saved, args.format, io.outPaint, args.plan))
  if (saved.seen !== undefined)
    io.err(`this plan is based on the state of the hosts ${age(saved.seen.at, io.clock.now())} ago\n`)
  return exits.ok
}
