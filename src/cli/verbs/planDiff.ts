import { difference, isSame } from '../../plan/difference.ts'
import { differenceJson, differenceMarkdown, differenceText } from '../../views/difference.ts'
import { exits } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { readSaved } from '../../workflow/review/planFile.ts'

interface DiffArgs {
  readonly before: string
  readonly after: string
  readonly format: 'text' | 'md' | 'json'
  readonly detailedExitcode: boolean
}

/** Prints the differences between two saved plans, matching steps by id. */
export function planDiff(args: DiffArgs, io: Io): number {
  const diff = difference(readSaved(args.before, io).plan, readSaved(args.after, io).plan)
  const { format } = args
  io.out(
    format === 'json'
      ? differenceJson(diff)
      : format === 'md'
        ? differenceMarkdown(diff)
        : differenceText(diff, io.outPaint),
  )
  return args.detailedExitcode && !isSame(diff) ? exits.changes : exits.ok
}
