import { Quit } from '../../adapters/terminal/exit.ts'
import { openVolumeAsClient } from '../../models/volumeUses.ts'
import type { Simulation } from '../../twin/simulation.ts'

/** Writes to a volume through its service, and returns all its rows. @throws Quit if no task serves with it */
export function addAndListRows(
  simulation: Simulation,
  volume: string,
  rows: readonly string[],
): readonly string[] {
  const files = openVolumeAsClient(simulation, volume)
  if (!files) throw new Quit('failed', `no service runs with volume ${volume}`, '`runbook status` says why')
  // A simulated archive holds ASCII only.
  for (const row of rows) files[`row-${Object.keys(files).length}`] = encodeURIComponent(row)
  return Object.entries(files).flatMap(([name, text]) =>
    name.startsWith('row-') ? decodeURIComponent(text) : [],
  )
}
