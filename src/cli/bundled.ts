import { createRequire } from 'node:module'
import { isSea } from 'node:sea'
import { compileFunction } from 'node:vm'
import { ASKPASS_FLAG, ASKPASS_SCRIPT } from '../hosts/login/askpassScript.ts'
import { codeCachePath, createChunkLoader } from './codeCache.ts'
import type * as startModule from './start.ts'

/** The file name of the chunk that contains start.ts. Defined by scripts/build.mjs. */
declare const START: string

function runCommandLine(argv: readonly string[]): void {
  const { load, keep } = createChunkLoader(import.meta.dirname, codeCachePath(argv[0], process.env))
  const { start } = load(START) as typeof startModule
  // If the event loop drains before the command has returned an exit code, report a failure.
  process.once('beforeExit', () => (process.exitCode ??= 1))
  void start(argv).then(code => {
    process.exitCode = code
    if (code === 0) keep()
  })
}

function runAskpass(): void {
  process.argv.splice(2, 1)
  const run = compileFunction(ASKPASS_SCRIPT, ['require']) as (require: unknown) => void
  run(createRequire(process.execPath))
}

if (isSea() && process.argv[2] === ASKPASS_FLAG) runAskpass()
else runCommandLine(process.argv.slice(2))
