import { exitWithLines } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import { LOGS_SCRIPT_NAME } from '../products/logs.ts'
import type { Simulator } from '../simulator/simulation.ts'

/** Simulated programs log nothing. `shared.logs` has rows as `SOURCE TIME TEXT` by host and by unit or filter. */
export const logsSimulator: Simulator = (line, host, { shared, clockMs }) => {
  const { name, args: [, , unit, filter] = [] } = parseScriptCall(line) ?? {}
  if (name !== LOGS_SCRIPT_NAME) return undefined
  const logs = shared['logs'] as { [host: string]: { [source: string]: string[] } } | undefined
  return exitWithLines([
    String(Math.floor(clockMs / 1000)),
    ...(logs?.[host]?.[unit || (filter ?? '')] ?? []),
  ])
}
