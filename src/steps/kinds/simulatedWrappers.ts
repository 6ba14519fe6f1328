import type { Exit } from '../../plan/exit.ts'
import { listAcceptedExitCodes, unwrapCommand } from '../../plan/wrapped.ts'
import type { Simulator } from '../../simulator/simulation.ts'

export const simulateWrappedCommand: Simulator = (line, _host, _simulation, within) => {
  const argv = unwrapCommand(line.argv)
  if (argv.length === line.argv.length) return undefined
  const result = within?.({ ...line, argv })
  const successCodes = listAcceptedExitCodes(line.argv)
  const mapExitCode = (finished: Exit): Exit =>
    finished.code !== undefined && successCodes.includes(finished.code) ? { ...finished, code: 0 } : finished
  if (result === undefined) return undefined
  return 'finish' in result
    ? { ...result, finish: simulation => mapExitCode(result.finish(simulation)) }
    : mapExitCode(result)
}
