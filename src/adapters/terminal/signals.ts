import { closeSync } from 'node:fs'
import { escapeForDisplay } from '../../plan/visible.ts'
import { maskKnownSecrets } from '../../run/redact.ts'
import { describeSignal, renderInterruption } from './changeLog.ts'
import { exitCodeOfRun } from './exit.ts'

export interface Interrupt extends Disposable {
  /** Aborted by the first signal, after which no new step starts. */
  readonly signal: AbortSignal
  stoppedBy(): NodeJS.Signals | undefined
}

/** A wrapper such as `timeout` passes on a signal that the whole process group got, so one Ctrl-C arrives twice. */
const SAME_SIGNAL_MS = 200

/**
 * Calls `onFirst` for the first SIGINT or SIGTERM, to stop gracefully, and `onSecond` for the next, to exit at once.
 * SIGHUP is ignored, so that a lost terminal does not stop a run.
 */
export function handleInterrupts(
  onFirst: (signal: NodeJS.Signals) => void,
  onSecond: (signal: NodeJS.Signals) => void,
): Interrupt {
  const controller = new AbortController()
  let received: NodeJS.Signals | undefined
  let receivedMs = 0
  const stop = (signal: NodeJS.Signals): void => {
    if (signal === received && performance.now() - receivedMs < SAME_SIGNAL_MS) return
    if (received !== undefined) return onSecond(signal)
    received = signal
    receivedMs = performance.now()
    onFirst(signal)
    controller.abort()
  }
  process.on('SIGINT', stop).on('SIGTERM', stop).on('SIGHUP', closeStreamsAtExit)
  return {
    signal: controller.signal,
    stoppedBy: () => received,
    [Symbol.dispose]: () =>
      void process.off('SIGINT', stop).off('SIGTERM', stop).off('SIGHUP', closeStreamsAtExit),
  }
}

/** Simulates Ctrl-C, for cases where a prompt has consumed the real one. */
export function emitSigint(): void {
  process.emit('SIGINT', 'SIGINT')
}

/** Prints the message for an interrupted command: the reason, the changes made so far, and the command to run next. */
export function printInterruption(reason: string): void {
  process.stderr.write(escapeForDisplay(maskKnownSecrets(renderInterruption(reason))))
}

export function printStopBySignal(signal: NodeJS.Signals): void {
  // Leave raw mode ourselves. Once a signal has had a listener, Node no longer restores the terminal when that signal kills it.
  if (process.stdin.isTTY && process.stdin.isRaw) process.stdin.setRawMode(false)
  // Start a new line, because the cursor is still behind the echoed ^C or an unanswered prompt.
  if (process.stderr.isTTY) process.stderr.write('\n')
  printInterruption(`stopped by ${describeSignal(signal)}`)
}

/** Ends the process without waiting for anything, as after a second Ctrl-C. */
export function reportAndExitNow(signal: NodeJS.Signals): never {
  printStopBySignal(signal)
  return exitNow(exitCodeOfRun('stopped', signal))
}

export function exitNow(code: number): never {
  process.exit(code)
}

/** Closes the standard streams at exit. Otherwise Node crashes when it tries to restore a terminal that is gone. */
function closeStreamsAtExit(): void {
  process.off('exit', closeStreams).once('exit', closeStreams)
}

function closeStreams(): void {
  for (const descriptor of [0, 1, 2]) {
    try {
      closeSync(descriptor)
    } catch {
      // Already closed.
    }
  }
}
