import { exitWithLines } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import { LOGS_SCRIPT_NAME } from '../products/logs.ts'
import type { Simulator } from '../simulator/simulation.ts'

/**
 * Simulates reading logs. Simulated programs write no logs, but tests can put lines of the form `SOURCE TIME TEXT` into
 * `shared.logs`, keyed by host and then by systemd unit or container filter.
 */
export const logsSimulator: Simulator = (line, host, { shared, clockMs }) => {
  const { name, args: [, , unit, filter] = [] } = parseScriptCall(line) ?? {}
  if (name !== LOGS_SCRIPT_NAME) return undefined
  const logs = shared['logs'] as { [host: string]: { [source: string]: string[] } } | undefined
  return exitWithLines([
    String(Math.floor(clockMs / 1000)),
    ...(logs?.[host]?.[unit || (filter ?? '')] ?? []),
  ])
}
