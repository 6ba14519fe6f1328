import { setFlagsFromString } from 'node:v8'
import { keptFor, piecesIn } from './pieces.ts'
import type * as startModule from './start.ts'

/** The file name of the chunk that contains start.ts. Defined by scripts/build.mjs. */
declare const START: string

const [, , verb] = process.argv
// V8 makes ready for programs that run for long on many processors, which costs a plan two fifths of its processor time. Here only what is
// used far more often is compiled to the utmost; the part of the heap for what is new stays small, which also takes some 15 MiB less; and one thread
// tidies it up. A later Node may not know these flags, and would complain of them on standard error.
const major = Number.parseInt(process.versions.node)
if (major <= 25)
  for (const flag of [
    major < 22 ? '--interrupt-budget=1350000' : '--invocation-count-for-turbofan=30000',
    '--semi-space-growth-factor=1',
    '--no-parallel-scavenge',
  ])
    setFlagsFromString(flag)

const { load, keep } = piecesIn(import.meta.dirname, keptFor(verb, process.env))
const { start } = load(START) as typeof startModule
// If the event loop drains before the command has returned an exit code, report a failure.
process.once('beforeExit', () => (process.exitCode ??= 1))
void start(process.argv.slice(2)).then(code => {
  process.exitCode = code
  if (code === 0) keep()
})
