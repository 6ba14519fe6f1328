import { createRequire } from 'node:module'
import { isSea } from 'node:sea'
import { compileFunction } from 'node:vm'
import { exits } from '../adapters/terminal/exit.ts'
import { ASKPASS_FLAG, ASKPASS_SCRIPT } from '../hosts/login/askpassScript.ts'
import { compareVersions } from '../plan/version.ts'
import { getV8CodeCachePath, createChunkLoader } from './codeCache.ts'
import type * as startModule from './start.ts'

/** File name of the bundled JavaScript chunk that contains start.ts. The build script defines this constant. */
declare const START: string
/** The oldest supported version of Node.js, which the build script takes from package.json. */
declare const OLDEST_NODE: string

/** An older Node.js lacks functions that runbook calls, so a run could crash halfway through. */
function refuseOldNode(): void {
  process.stderr.write(
    `runbook needs Node.js ${OLDEST_NODE} or newer, but ${process.execPath} is ${process.versions.node}. Nothing was changed.\nUpgrade Node.js, or use runbook's single executable, which contains it.\n`,
  )
  process.exitCode = exits.usage
}

function loadAndRunCli(argv: readonly string[]): void {
  const chunkLoader = createChunkLoader(import.meta.dirname, getV8CodeCachePath(argv[0], process.env))
  const { endProcess, start } = chunkLoader.load(START) as typeof startModule
  // If the event loop drains before the command has returned an exit code, report a failure.
  process.once('beforeExit', () => (process.exitCode ??= 1))
  void start(argv).then(code => {
    endProcess(code)
    // Do not create a cache file for a mistyped command.
    if (code !== exits.usage) chunkLoader.saveCache()
  })
}

function runSshPasswordHelper(): void {
  process.argv.splice(process.argv.indexOf(ASKPASS_FLAG, 2), 1)
  const runScript = compileFunction(ASKPASS_SCRIPT, ['require']) as (require: unknown) => void
  runScript(createRequire(process.execPath))
}

if (isSea() && process.argv[2] === ASKPASS_FLAG) runSshPasswordHelper()
else if (compareVersions(process.versions.node, OLDEST_NODE) < 0) refuseOldNode()
else loadAndRunCli(process.argv.slice(2))
