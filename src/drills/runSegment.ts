import type { Io } from '../adapters/terminal/io.ts'
import { localUserName } from '../hosts/login/localUser.ts'
import { isRepairPhase, type Phase } from '../plan/drill.ts'
import { listPlanQueries } from '../plan/refs.ts'
import type { HostName, Plan } from '../plan/step.ts'
import { buildCanaries, buildClientCanary, buildUrlCanary } from '../procedures/faults/canaries.ts'
import type { DrillOutcome } from '../run/drillEvent.ts'
import type { Event } from '../run/event.ts'
import { executePlan } from '../run/execute.ts'
import { createRedact } from '../run/redact.ts'
import type { Store } from '../run/store.ts'
import { openSessions, type Sessions, type Runtime } from '../run/runtime.ts'
import { createVirtualClock } from '../simulator/clock.ts'
import { connectSimulator } from '../simulator/connect.ts'
import type { Simulation } from '../simulator/simulation.ts'
import { createSimulatedStore } from '../simulator/store.ts'
import { createSimulatedHosts, createSimulationSetup } from '../workflow/plans/rehearsal.ts'
import type { Connection } from '../workflow/observe/hostSessions.ts'
import type { ValidPlaybook } from '../workflow/observe/load.ts'
import { applyCommand } from '../workflow/planning/planFor.ts'
import { type Answers, getAnswer } from './answers.ts'
import { explainWhyEffectIsUnknown, withAssumedSteps, wouldFindNothingBroken } from './assumptions.ts'
import type { DrillContext, PhasePlan } from './engine/context.ts'
import { runDrill } from './engine/runDrill.ts'
import { listQuorumsToMonitor } from './file/quorums.ts'
import type { ValidDrill } from './load.ts'
import { forecastLosses } from './losses.ts'
import {
  buildPhasePlan,
  buildStagePlan,
  buildUndoFaultsPlan,
  openBackupsOfDrill,
  planFromHosts,
} from './phasePlan.ts'
import type { LocalSources } from './procedures.ts'
import { findNextStage } from './repairStages.ts'
import { createSparePhaseRunner } from './spare.ts'
import { createBareSimulation } from '../os/bareHost.ts'

/** Input for one uninterrupted stretch of a drill, from its start or resume point until it ends or stops. */
export interface DrillSegment extends Pick<
  DrillContext,
  'id' | 'past' | 'emit' | 'signal' | 'allVoters' | 'continued' | 'judgeLosses' | 'pullTagsOf'
> {
  readonly validDrill: ValidDrill
  readonly answers: Answers
  readonly io: Io
  /**
   * Secrets and files for the user's recovery playbooks, by phase id. Undefined in a simulated drill, which uses fake secrets.
   */
  readonly localSources?: ReadonlyMap<string, LocalSources>
  /** Returns the saved plan of a phase that has already started. */
  readonly readPhasePlan: (phase: string) => Plan | undefined
  readonly savePhasePlan: (phase: string, planned: PhasePlan) => void
}

/** Interval between cluster health checks. Each check queries every member. */
const WATCH_SECONDS = { simulated: 15, real: 10 } as const
const MAX_SLEEP_MS = { simulated: 3_600_000, real: 1_000 } as const
const MAX_PARALLEL_STEPS = 10

export async function runDrillSegment(
  job: DrillSegment,
  runtime: Runtime,
  sessions: Sessions,
  time: 'real' | 'simulated' = 'real',
): Promise<DrillOutcome> {
  const { validDrill, id, io, readPhasePlan, savePhasePlan } = job
  const { drill, playbook, identity, spare } = validDrill
  const { from, url } = drill.canaries
  const attemptsByPhase = new Map<string, Set<string>>()
  const connection =
    time === 'simulated'
      ? withSimulatedStore(spare ?? playbook, { runtime, sessions })
      : { runtime, sessions }
  const isSimulated = time === 'simulated' || io.simulation !== undefined
  const planPhase = async (phase: Phase): Promise<PhasePlan> => {
    const procedure = validDrill.procedureByPhase?.get(phase.id)
    if (!procedure) return buildPhasePlan(playbook, drill, id, phase, connection, io)
    const ofProcedure = { ...connection, runtime: chooseRuntime(job, phase, runtime) }
    return planFromHosts(procedure, phase, `the procedure ${procedure.file}`, applyCommand, ofProcedure, io)
  }
  const planStage = async (phase: Phase, lost: readonly HostName[], isFirstStage: boolean) => {
    const attempts = attemptsByPhase.getOrInsertComputed(phase.id, () => new Set<string>())
    const search = { drillId: id, lost, isFirstStage, attempts }
    const found = await findNextStage(playbook, search, connection, io)
    return found && buildStagePlan(found.stage, found.context, phase, id)
  }
  const resumeOrBuildPlan = async (phase: Phase, name: string): Promise<PhasePlan | undefined> => {
    const savedPlan = readPhasePlan(name)
    const hasStarted = job.past.some(event => event.kind === 'run-started' && event.run === `${id}.${name}`)
    // A drill phase that has already started continues with its saved plan, even if the hosts have changed since.
    if (hasStarted && savedPlan !== undefined) {
      const observed = { facts: new Map(), refs: listPlanQueries(savedPlan) }
      return {
        plan: savedPlan,
        observed,
        faults: phase.kind === 'fault' ? (await planPhase(phase)).faults : [],
      }
    }
    const isFirstStage = name === phase.id
    if (isSimulated && wouldFindNothingBroken(phase, drill)) return undefined
    const planned = await (isRepairPhase(phase)
      ? planStage(phase, phase.hosts, isFirstStage)
      : planPhase(phase))
    return planned && isSimulated ? withAssumedSteps(planned, phase, playbook.topology) : planned
  }
  return runDrill({
    ...job,
    drill,
    identity,
    by: localUserName(),
    runtime,
    sessions,
    canaries: buildCanaries(playbook.topology, from),
    urlCanary: url === undefined ? undefined : buildUrlCanary(url, from, playbook.topology.stacks),
    clientCanary: buildClientCanary(playbook.topology, drill.canaries),
    quorums: listQuorumsToMonitor(playbook.topology),
    ...(spare && {
      canaries: undefined,
      quorums: [],
      runSparePhase: createSparePhaseRunner(job, spare, connection),
    }),
    whyEffectIsUnknown: isSimulated ? explainWhyEffectIsUnknown(drill, playbook.topology) : undefined,
    width: MAX_PARALLEL_STEPS,
    watchSeconds: WATCH_SECONDS[time],
    maxSleepMs: MAX_SLEEP_MS[time],
    planOf: async (phase, name) => {
      const planned = await resumeOrBuildPlan(phase, name)
      if (planned) savePhasePlan(name, planned)
      return planned && { ...planned, runtime: chooseRuntime(job, phase, runtime) }
    },
    undoPlan: faults => buildUndoFaultsPlan(playbook, faults, 'drill'),
    answer: phase => getAnswer(phase, drill, job.answers, io),
    isBusinessHours: () => (drill.mode === 'rehearse' ? null : isBusinessHours(new Date(io.clock.now()))),
  })
}

/** Returns the runtime for a phase. A user's recovery playbook gets its own secrets, files and prompt answers. */
function chooseRuntime(
  { validDrill, localSources, answers }: DrillSegment,
  phase: Phase,
  runtime: Runtime,
): Runtime {
  const procedure = validDrill.procedureByPhase?.get(phase.id)
  if (!procedure) return runtime
  const { secret, file } = createSimulationSetup(procedure, createBareSimulation(procedure.topology))
  const isRehearsal = validDrill.drill.mode === 'rehearse'
  const given = answers.get(phase.id) ?? (isRehearsal ? { by: 'the rehearsal', answer: true } : undefined)
  const ask: Runtime['ask'] = given
    ? () =>
        Promise.resolve({ by: given.by, answer: (given.answer === true || given.answer === 'yes') && 'yes' })
    : runtime.ask
  return { ...runtime, ...(isRehearsal ? { secret, file } : localSources?.get(phase.id)), ask }
}

function withSimulatedStore(playbook: ValidPlaybook, connection: Connection): Connection {
  if (!playbook.topology.backup) return connection
  return { ...connection, backupStore: openBackupsOfDrill(playbook, connection).store }
}

function isBusinessHours(now: Date): boolean {
  return now.getDay() >= 1 && now.getDay() <= 5 && now.getHours() >= 9 && now.getHours() < 17
}

export function createSimulatedRuntime(
  playbook: ValidPlaybook,
  simulation: Simulation,
  clock = createVirtualClock(simulation.clockMs),
): Runtime {
  const { simulators, facts, secret, file } = createSimulationSetup(playbook, simulation)
  const connect = connectSimulator(simulation, simulators, clock)
  const ask = (question: string): Promise<never> =>
    Promise.reject(new Error(`cannot prompt during a simulation: ${question}`))
  const openStore = (): Store => createSimulatedStore(simulation)
  const { hosts } = playbook.topology
  return { hosts, connect, facts, secret, file, ask, clock, redact: createRedact(), openStore }
}

/** Creates simulated hosts with the playbook applied. Also makes a backup if the drill expects that a backup already exists. */
export async function simulateClusterBeforeDrill(
  { playbook, drill }: ValidDrill,
  io: Io,
): Promise<Simulation> {
  const { simulation } = await createSimulatedHosts(playbook, playbook)
  const needsEarlierBackup =
    drill.spare !== undefined ||
    forecastLosses(drill, playbook.topology).some(({ backupPhase }) => !backupPhase)
  if (!needsEarlierBackup || !playbook.topology.backup) return simulation
  const runtime = createSimulatedRuntime(playbook, simulation)
  const sessions = openSessions(runtime.hosts, runtime.connect)
  const runId = 'before-the-drill'
  const phase = { kind: 'backup', id: 'backup', title: '' } as const
  // Ignore errors from planning this backup. The drill's recovery will later report that it found no backup.
  const planned = await buildPhasePlan(
    playbook,
    drill,
    runId,
    phase,
    withSimulatedStore(playbook, { runtime, sessions }),
    io,
  ).catch(() => undefined)
  const options = {
    runId,
    width: MAX_PARALLEL_STEPS,
    signal: new AbortController().signal,
    emit: () => undefined,
  }
  if (planned) await executePlan(planned.plan, runtime, { ...options, observed: planned.observed })
  return simulation
}

/** Returns empty simulated hosts that share only the backups with the original cluster. */
function simulateSpareHosts({ topology }: ValidPlaybook, { clockMs, shared }: Simulation): Simulation {
  const backups = Object.entries(shared).filter(([key]) => key === 'store' || key.startsWith('restic '))
  return { ...createBareSimulation(topology), clockMs, shared: Object.fromEntries(backups) }
}

/** Runs a drill on simulated hosts that match the playbook. Needs no real hosts or secrets. */
export async function rehearseDrill(segment: DrillSegment): Promise<DrillOutcome> {
  const { playbook, spare } = segment.validDrill
  const cluster = await simulateClusterBeforeDrill(segment.validDrill, segment.io)
  const simulation = spare ? simulateSpareHosts(spare, cluster) : cluster
  const clock = createVirtualClock(simulation.clockMs)
  const runtime = createSimulatedRuntime(spare ?? playbook, simulation, clock)
  const { io } = segment
  // While a prompt waits for the user, run the simulated clock at real speed. Otherwise the clock would jump ahead, and the drill
  // would be aborted for exceeding its time limit.
  const question: Io['question'] = text => clock.paceDuring(io.question(text), io.clock)
  // The simulator always starts on the same day, but the journal must say when the rehearsal took place.
  const offsetMs = Math.round(io.clock.now() - clock.now())
  const shift = (time: string): string => new Date(Date.parse(time) + offsetMs).toISOString()
  const emit = (event: Event): void =>
    segment.emit({
      ...event,
      at: shift(event.at),
      ...(event.kind === 'canary' && { startedAt: shift(event.startedAt) }),
    })
  const rehearsal = { ...segment, emit, io: { ...io, question } }
  return runDrillSegment(rehearsal, runtime, openSessions(runtime.hosts, runtime.connect), 'simulated')
}
