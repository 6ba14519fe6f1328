import { constants } from 'node:os'

/**
 * Terminates the process with the signal. The kernel ignores unhandled signals for PID 1 in a container, so PID 1 exits
 * explicitly. See https://docs.docker.com/engine/containers/run/.
 */
export function exitBySignal(signal: 'SIGINT' | 'SIGTERM'): void {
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
