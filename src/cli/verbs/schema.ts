import { exits } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { readShippedFile } from '../../workflow/terminal/package.ts'

export function schema(args: { readonly what: string }, io: Io): number {
  io.out(readShippedFile(`schemas/${args.what}.schema.json`).toString())
  return exits.ok
}
