import { constants } from 'node:os'

/**
 * Terminates the process with the signal. The kernel ignores unhandled signals for PID 1 in a container, so PID 1 exits
 * explicitly. See https://docs.docker.com/engine/containers/run/.
 */
function exitBySignal(signal: 'SIGINT' | 'SIGTERM'): void {
  if (process.pid === 1) process.exit(128 + constants.signals[signal])
  process.kill(process.pid, signal)
}

/** Makes Ctrl-C and SIGTERM work when runbook is PID 1 in a container. */
export function handleSignalsAsPid1(): void {
  if (process.pid === 1) process.on('SIGINT', exitUnlessHandled).on('SIGTERM', exitUnlessHandled)
}

export function hasOtherSignalHandler(
  signal: NodeJS.Signals,
  ownHandler?: (signal: 'SIGINT') => void,
): boolean {
  return process.listeners(signal).some(listener => listener !== ownHandler && listener !== exitUnlessHandled)
}

function exitUnlessHandled(signal: NodeJS.Signals): void {
  if (signal !== 'SIGINT' && signal !== 'SIGTERM') return
  if (!hasOtherSignalHandler(signal, exitUnlessHandled)) exitBySignal(signal)
}

type ExitHandler = (signal?: NodeJS.Signals) => void

const exitHandlers = new Set<ExitHandler>()

/**
 * Runs `cleanUp` when the process exits. If SIGINT or SIGTERM ends the process, `cleanUp` receives the signal's name. Returns a
 * function that unregisters `cleanUp`.
 */
export function cleanUpAtExit(cleanUp: ExitHandler): () => void {
  if (exitHandlers.size === 0)
    process.on('exit', runExitHandlers).on('SIGINT', cleanUpOnSignal).on('SIGTERM', cleanUpOnSignal)
  exitHandlers.add(cleanUp)
  return () => {
    exitHandlers.delete(cleanUp)
    if (exitHandlers.size === 0)
      process.off('exit', runExitHandlers).off('SIGINT', cleanUpOnSignal).off('SIGTERM', cleanUpOnSignal)
  }
}

function runExitHandlers(): void {
  for (const handler of exitHandlers) handler()
}

/**
 * Cleans up when a signal arrives, because Node emits no 'exit' event if a signal kills the process.
 * Does nothing if other code handles the signal.
 */
function cleanUpOnSignal(signal: 'SIGINT' | 'SIGTERM'): void {
  if (hasOtherSignalHandler(signal, cleanUpOnSignal)) return
  for (const handler of exitHandlers) handler(signal)
  process.off(signal, cleanUpOnSignal)
  exitBySignal(signal)
}

/**
 * Call this when Ctrl-C has killed a child process that was started synchronously. Node would deliver our own SIGINT only after
 * all synchronous code has finished, so this function runs the exit handlers and exits right away.
 */
export function exitIfCtrlCIsUnhandled(): void {
  if (exitHandlers.size > 0) cleanUpOnSignal('SIGINT')
}
