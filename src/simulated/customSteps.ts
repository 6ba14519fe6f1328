import { simulateExternalHaproxy } from '../steps/kinds/haproxyDrain.ts'
import { STEP_KINDS } from '../steps/kinds/kindTable.ts'
import { simulateMarkerCommands } from '../steps/kinds/markerFacts.ts'
import { simulateFileCommands } from '../steps/kinds/paths.ts'
import { simulatePlanNotes } from '../steps/kinds/planRemarks.ts'
import { simulateRestart } from '../steps/kinds/restart.ts'
import { simulateUserCommand } from '../steps/kinds/simulatedShell.ts'
import { simulateWrappedCommand } from '../steps/kinds/simulatedWrappers.ts'
import { simulateUndo } from '../steps/kinds/undoRecord.ts'
import { simulateValidatedWrite } from '../steps/kinds/validatedWrite.ts'
import type { Simulator } from '../simulator/simulation.ts'
import { simulateNetwork } from './network.ts'

const simulators: readonly Simulator[] = [
  ...[simulateMarkerCommands, simulateRestart, simulateExternalHaproxy, simulateWrappedCommand],
  ...[simulateNetwork, simulateFileCommands, simulateValidatedWrite, simulateUndo, simulatePlanNotes],
  ...Object.values(STEP_KINDS).flatMap(({ simulate }) => simulate ?? []),
  // The catch-all simulator for user-written commands must come last.
  simulateUserCommand,
]

export const simulatePlaybookCommand: Simulator = (line, host, simulation, within) => {
  for (const simulate of simulators) {
    const exit = simulate(line, host, simulation, within)
    if (exit !== undefined) return exit
  }
  return undefined
}
