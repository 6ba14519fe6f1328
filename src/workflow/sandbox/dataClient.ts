import { CommandError } from '../../adapters/terminal/exit.ts'
import { openVolumeThroughItsService } from '../../simulated/volumeUses.ts'
import type { Simulation } from '../../simulator/simulation.ts'

function openSimulatedDatabase(simulation: Simulation, volume: string) {
  const files = openVolumeThroughItsService(simulation, volume)
  if (!files)
    throw new CommandError('failed', `no service runs with volume ${volume}`, '`runbook status` says why')
  return files
}

/** Writes rows to the simulated database in a volume. The rows are encoded, since a simulated archive can hold only ASCII. */
export function addRows(simulation: Simulation, volume: string, rows: readonly string[]): void {
  const files = openSimulatedDatabase(simulation, volume)
  for (const row of rows) files[`row-${Object.keys(files).length}`] = encodeURIComponent(row)
}

export function listRows(simulation: Simulation, volume: string): readonly string[] {
  const databaseFiles = Object.entries(openSimulatedDatabase(simulation, volume))
  const oneFilePerRow = databaseFiles.filter(([fileName]) => fileName.startsWith('row-'))
  return oneFilePerRow.map(([, encodedRow]) => decodeURIComponent(encodedRow))
}
