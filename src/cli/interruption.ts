import { setImmediate as nextTurn } from 'node:timers/promises'
import { Interrupted, openChangeLog } from '../adapters/terminal/changeLog.ts'
import { exits } from '../adapters/terminal/exit.ts'
import { printInterruption, printStopBySignal } from '../adapters/terminal/signals.ts'
import { cleanUpAtExit } from '../hosts/signals.ts'
import { quote } from '../plan/quote.ts'

/**
 * Runs a command that can change hosts. Whenever a signal or a cancelled prompt ends it, it prints what it has changed and
 * what to do next. While a run or a drill handles the signals itself, its summary does that.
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
    // Ctrl-C also kills a child process, such as git. The signal is the real cause, and Node delivers it within two turns.
    await nextTurn()
    await nextTurn()
    throw error
  } finally {
    stopWatching()
    closeLog()
  }
}
