import { setImmediate as nextTurn } from 'node:timers/promises'
import { Interrupted, openChangeLog } from '../adapters/terminal/changeLog.ts'
import { exits } from '../adapters/terminal/exit.ts'
import { printInterruption, printStopBySignal } from '../adapters/terminal/signals.ts'
import { cleanUpAtExit } from '../hosts/signals.ts'
import { quote } from '../plan/quote.ts'

/**
 * Runs a command and, if the user interrupts it, prints what it has changed and what to do next. This covers the time outside
 * plans and drills, which handle signals themselves.
 */
export async function reportingInterruption(
  argv: readonly string[],
  runCommand: () => Promise<number>,
): Promise<number> {
  const closeLog = openChangeLog(['runbook', ...argv.map(quote)].join(' '))
  const stopWatching = cleanUpAtExit(signal => signal && printStopBySignal(signal))
  try {
    return await runCommand()
  } catch (error) {
    if (error instanceof Interrupted) {
      printInterruption(error.message)
      return exits[error.exit]
    }
    // Ctrl-C also kills child processes such as git, so this error may just be a side effect of SIGINT. Wait two turns of the
    // event loop, within which Node delivers the signal, so that we report the interruption instead of the error.
    await nextTurn()
    await nextTurn()
    throw error
  } finally {
    stopWatching()
    closeLog()
  }
}
