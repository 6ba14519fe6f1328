import { join } from 'node:path'
import { createProcessIo } from '../../../src/cli/processIo.ts'
import { readAnswers } from '../../../src/drills/answers.ts'
import { type DrillSegment, runDrillSegment } from '../../../src/drills/runSegment.ts'
import { loadValidDrill, type ValidDrill } from '../../../src/drills/load.ts'
import type { Drill } from '../../../src/plan/drill.ts'
import type { Event } from '../../../src/run/event.ts'
import { createRedact } from '../../../src/run/redact.ts'
import { openSessions, type Runtime } from '../../../src/run/runtime.ts'
import { createVirtualClock } from '../../../src/simulator/clock.ts'
import { connectSimulator } from '../../../src/simulator/connect.ts'
import type { Simulation } from '../../../src/simulator/simulation.ts'
import { createSimulatedStore } from '../../../src/simulator/store.ts'
import { createSimulatedHosts, createSimulationSetup } from '../../../src/workflow/plans/rehearsal.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { installOnce } from '../../support/installOnce.ts'

export const drills = join(findPackageRoot(), 'playbooks', 'drills')
export const io = { ...createProcessIo(false, true), cwd: drills, err: (): void => undefined }
const answers = readAnswers('answers/rehearsal.yml', io)

/**
 * Carries a drill out on pretended hosts.
 * @param meddle called with every event once it is on record
 * @param more what is not as in a first part that nothing disturbs; `simulation`: hosts as an earlier part left them
 */
export async function rehearse(
  file: string,
  meddle?: (event: Event, simulation: Simulation) => void,
  change: (drill: Drill) => Drill = drill => drill,
  { simulation: left, ...more }: Partial<DrillSegment> & { readonly simulation?: Simulation } = {},
): Promise<{
  readonly of: ValidDrill
  readonly events: readonly Event[]
  readonly outcome: string
  readonly simulation: Simulation
}> {
  const loaded = await loadValidDrill(file, io)
  const of = { ...loaded, drill: change({ ...loaded.drill, mode: 'rehearse' as const }) }
  const { playbook } = of
  const install = async () => (await createSimulatedHosts(playbook, playbook)).simulation
  const simulation = left ?? (await installOnce(playbook.path, install))
  const setup = createSimulationSetup(playbook, simulation)
  const clock = createVirtualClock(simulation.clockMs)
  const connect = connectSimulator(simulation, setup.simulators, clock)
  const { hosts } = playbook.topology
  const ask = (): Promise<never> => Promise.reject(new Error('nobody answers'))
  const { facts, secret, file: text } = setup
  const redact = createRedact()
  const openStore = () => createSimulatedStore(simulation)
  const runtime: Runtime = { hosts, connect, facts, secret, file: text, ask, clock, redact, openStore }
  const events: Event[] = []
  const outcome = await runDrillSegment(
    {
      ...{ validDrill: of, id: 'drill', answers, past: [], signal: new AbortController().signal, io },
      emit: event => {
        events.push(event)
        meddle?.(event, simulation)
      },
      readPhasePlan: () => undefined,
      savePhasePlan: () => undefined,
      ...more,
    },
    runtime,
    openSessions(hosts, connect),
    'simulated',
  )
  return { of, events, outcome, simulation }
}
