import { createRequire } from 'node:module'
import { isSea } from 'node:sea'
import { compileFunction } from 'node:vm'
import { ASKPASS_FLAG, ASKPASS_SCRIPT } from '../hosts/login/askpassScript.ts'
import { getV8CodeCachePath, createChunkLoader } from './codeCache.ts'
import type * as startModule from './start.ts'

/** File name of the bundled JavaScript chunk that contains start.ts. The build script defines this constant. */
declare const START: string

function loadAndRunCli(argv: readonly string[]): void {
  const chunkLoader = createChunkLoader(import.meta.dirname, getV8CodeCachePath(argv[0], process.env))
  const { endProcess, start } = chunkLoader.load(START) as typeof startModule
  // If the event loop drains before the command has returned an exit code, report a failure.
  process.once('beforeExit', () => (process.exitCode ??= 1))
  void start(argv).then(code => {
    endProcess(code)
    if (code === 0) chunkLoader.saveCache()
  })
}

function runSshPasswordHelper(): void {
  process.argv.splice(process.argv.indexOf(ASKPASS_FLAG, 2), 1)
  const runScript = compileFunction(ASKPASS_SCRIPT, ['require']) as (require: unknown) => void
  runScript(createRequire(process.execPath))
}

if (isSea() && process.argv[2] === ASKPASS_FLAG) runSshPasswordHelper()
else loadAndRunCli(process.argv.slice(2))
