import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import {
  listAcceptedExitCodes,
  NOT_REGISTERED,
  READ_OUTPUT_SCRIPT_NAME,
  REGISTER_SCRIPT_NAME,
  unwrapCommand,
} from '../../plan/wrapped.ts'
import type { Simulator } from '../../simulator/simulation.ts'

export const simulateWrappedCommand: Simulator = (line, host, simulation, within) => {
  const getOutputKey = (scriptName: string): string =>
    `output ${host} ${line.argv[line.argv.indexOf(scriptName) + 1]}`
  if (line.argv[3] === READ_OUTPUT_SCRIPT_NAME) {
    const output = simulation.shared[getOutputKey(READ_OUTPUT_SCRIPT_NAME)]
    return typeof output === 'string'
      ? exit(0, output)
      : exit(1, '', `${NOT_REGISTERED} it: its step was skipped, or the simulator cannot run that command\n`)
  }
  const argv = unwrapCommand(line.argv)
  if (argv.length === line.argv.length) return undefined
  const result = within?.({ ...line, argv })
  const successCodes = listAcceptedExitCodes(line.argv)
  const mapExitCode = (finished: Exit): Exit =>
    finished.code !== undefined && successCodes.includes(finished.code) ? { ...finished, code: 0 } : finished
  if (result === undefined) return undefined
  if (line.argv.includes(REGISTER_SCRIPT_NAME) && 'stdout' in result) {
    const exited = mapExitCode({ ...result, stdout: '' })
    simulation.shared[getOutputKey(REGISTER_SCRIPT_NAME)] = exited.code === 0 ? result.stdout : null
    return exited
  }
  return 'finish' in result
    ? { ...result, finish: atExit => mapExitCode(result.finish(atExit)) }
    : mapExitCode(result)
}
