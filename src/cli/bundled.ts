import { codeCachePath, createChunkLoader } from './codeCache.ts'
import type * as startModule from './start.ts'

/** The file name of the chunk that contains start.ts. Defined by scripts/build.mjs. */
declare const START: string

const [, , verb] = process.argv
const { load, keep } = createChunkLoader(import.meta.dirname, codeCachePath(verb, process.env))
const { start } = load(START) as typeof startModule
// If the event loop drains before the command has returned an exit code, report a failure.
process.once('beforeExit', () => (process.exitCode ??= 1))
void start(process.argv.slice(2)).then(code => {
  process.exitCode = code
  if (code === 0) keep()
})
