import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { exits } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { findPackageRoot } from '../../workflow/terminal/package.ts'

/** Prints one of the JSON schemas that ship with runbook. */
export function schema(args: { readonly what: string }, io: Io): number {
  io.out(readFileSync(join(findPackageRoot(), 'schemas', `${args.what}.schema.json`), 'utf8'))
  return exits.ok
}
