import { exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { readShippedFile } from '../../adapters/terminal/package.ts'

export function schema(args: { readonly what: string }, io: Io): number {
  io.out(readShippedFile(`schemas/${args.what}.schema.json`).toString())
  return exits.ok
}
