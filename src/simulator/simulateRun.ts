import { simulateRequest } from '../run/request.ts'
import { Readable } from 'node:stream'
import type { CommandLine } from '../hosts/commandLine.ts'
import type { Fact } from '../plan/fact.ts'
import { listPlanQueries } from '../plan/refs.ts'
import type { Digest, Plan } from '../plan/step.ts'
import type { Event } from '../run/event.ts'
import { executePlan } from '../run/execute.ts'
import { applyEvents, createRunState, type Run } from '../run/fold.ts'
import { readFactsFromHosts } from '../run/observe.ts'
import { createRedact } from '../run/redact.ts'
import type { ExecuteOptions } from '../run/stepContext.ts'
import { openSessions, type Runtime } from '../run/runtime.ts'
import { createVirtualClock } from './clock.ts'
import { connectSimulator, type SimulatorOptions } from './connect.ts'
import { simulateImageCopy, createSimulatedStore } from './store.ts'
import type { Simulation, Simulator } from './simulation.ts'
import { type CallCounter, type Fault, ControllerKilled, injectFault } from './faults.ts'
import { type TimeoutFault, injectTimeout } from './timeouts.ts'
import { findSecretLeaks, wrapRedactorToCollectSecrets } from './leaks.ts'
import type { IdleState, Checkpoint } from './checkpoints.ts'

export interface SimulationSetup {
  readonly simulation: Simulation
  readonly simulators: readonly Simulator[]
  readonly facts: ReadonlyMap<string, Fact>
  readonly secret: (reference: string) => string
  readonly file: (file: string, sha256: Digest) => string
  readonly width: number
  readonly simulatorOptions?: SimulatorOptions
  /** Answers the plan's interactive questions. If absent, every question fails. */
  readonly ask?: Runtime['ask']
}

/** The result of running a plan on a copy of the simulated hosts. */
export interface SimulatedRun {
  readonly simulation: Simulation
  readonly events: readonly Event[]
  readonly run: Run
  readonly calls: CallCounter
  /** The command lines that were sent to the simulated hosts. */
  readonly argv: readonly string[]
  readonly secrets: ReadonlySet<string>
  /** The events and command lines in which a secret appeared unmasked. */
  readonly leaks: readonly string[]
}

export interface CheckpointOptions {
  /** The checkpoint to start from. If absent, the run starts from the beginning. */
  readonly from?: Checkpoint
  /** Called whenever the run and all hosts are idle. Returning true stops the run because its outcome is already known. */
  readonly atRest: (state: IdleState, at: RunPosition) => boolean
}

export interface RunPosition {
  readonly calls: number
  readonly areAllFaultsInjected: boolean
  /** 0 for the initial run, 1 for the first resume, and so on. */
  readonly part: number
}

class OutcomeAlreadyKnown extends Error {}

const REHEARSAL_RUN_ID = 'rehearsal'

/**
 * Runs a plan on simulated hosts, and resumes the run after each failure.
 * @param faults the first fault hits the initial run, the second hits the first resume, and so on
 */
export async function simulateRun(
  plan: Plan,
  setup: SimulationSetup,
  options: SimulatorOptions,
  ...faults: readonly (Fault | TimeoutFault)[]
): Promise<SimulatedRun> {
  return simulateFromCheckpoint(plan, setup, options, faults)
}

/** Like `simulateRun`, but can start and stop at checkpoints. `events` and `argv` cover only the simulated portion. */
export async function simulateFromCheckpoint(
  plan: Plan,
  setup: SimulationSetup,
  simulatorOptions: SimulatorOptions,
  faults: readonly (Fault | TimeoutFault)[],
  checkpoints?: CheckpointOptions,
): Promise<SimulatedRun & Pick<RunPosition, 'part'>> {
  const from = checkpoints?.from
  const simulation = from ? (JSON.parse(from.simulation) as Simulation) : structuredClone(setup.simulation)
  const clock = createVirtualClock(from?.nowMs ?? simulation.clockMs)
  const receivedCommands = new Set<CommandLine>()
  const connectOptions: SimulatorOptions = {
    ...setup.simulatorOptions,
    ...simulatorOptions,
    heard: (host, line, how) => {
      receivedCommands.add(line)
      simulatorOptions.heard?.(host, line, how)
    },
  }
  const connect = connectSimulator(simulation, setup.simulators, clock, connectOptions)
  const { redact, secrets } = wrapRedactorToCollectSecrets(createRedact())
  for (const secret of from?.secrets ?? []) redact.add(secret)
  const runtime: Runtime = {
    hosts: plan.hosts,
    connect,
    facts: setup.facts,
    secret: reference => {
      const value = setup.secret(reference)
      redact.add(value)
      return value
    },
    file: setup.file,
    ask: setup.ask ?? (question => Promise.reject(new Error(`nobody is there to answer: ${question}`))),
    clock,
    redact,
    openStore: () => createSimulatedStore(simulation),
    async saveDownload(host, path, bytes) {
      await createSimulatedStore(simulation).put(`downloads/${host}${path}`, bytes)
      return host + path
    },
    copyImages: simulateImageCopy,
    sendRequest: simulateRequest,
    stream: ({ sha256 }) => Readable.from([Buffer.from(`sha256:${sha256}`)]),
  }
  const events: Event[] = []
  const refs = from?.asked ?? listPlanQueries(plan)
  let run: Run | undefined
  const executeRunOrResume = async (calls: CallCounter, part: number): Promise<Run> => {
    const fault = faults[part]
    const faultyConnect =
      fault?.kind === 'timed-out' ? injectTimeout(connect, calls, fault) : injectFault(connect, calls, fault)
    const reportCheckpoint = (progress: Pick<IdleState, 'run' | 'knowledge'>): void => {
      if (checkpoints === undefined || clock.sleepers() > 0) return
      const areAllFaultsInjected =
        part >= faults.length - 1 && (fault === undefined || calls.count > fault.at)
      const at = { calls: calls.count, areAllFaultsInjected, part }
      if (!checkpoints.atRest({ simulation, nowMs: clock.now(), secrets, ...progress }, at)) return
      run = progress.run
      throw new OutcomeAlreadyKnown()
    }
    // Take a checkpoint before resuming, but only if no host is still running a command.
    if (checkpoints !== undefined && part > 0 && clock.sleepers() === 0) {
      // Wait one tick, so that calls sent just before the simulated crash still reach the hosts.
      await new Promise(resolve => setImmediate(resolve))
      reportCheckpoint({ run: replayEvents(plan, events, from?.run) })
    }
    const observed =
      part === 0 && from
        ? from.observed
        : { refs, ...(await readFactsFromHosts(refs, runtime, openSessions(plan.hosts, connect))) }
    const options: ExecuteOptions = {
      runId: REHEARSAL_RUN_ID,
      ...(from && { before: from.run }),
      past: [...events],
      observed,
      width: setup.width,
      signal: new AbortController().signal,
      emit: event => {
        if (calls.dead) throw new ControllerKilled()
        events.push(event)
      },
      ...(checkpoints && { atRest: (run, cache) => reportCheckpoint({ run, knowledge: cache }) }),
    }
    return executePlan(plan, { ...runtime, connect: faultyConnect }, options)
  }
  const createCallCounter = (): CallCounter => ({ count: 0, probes: new Set(), dead: false })
  const calls = { ...createCallCounter(), count: from?.calls ?? 0 }
  let part = 0
  for (; ; part++) {
    run = undefined
    let isOutcomeKnown = false
    try {
      run = await executeRunOrResume(part === 0 ? calls : createCallCounter(), part)
    } catch (error) {
      isOutcomeKnown = error instanceof OutcomeAlreadyKnown
      if (!isOutcomeKnown && !(error instanceof ControllerKilled)) throw error
    }
    // Consistency check: rebuilding the run from its logged events must give the same step states as the run itself.
    if (run && serializeSteps(run) !== serializeSteps(replayEvents(plan, events, from?.run)))
      throw new Error("internal error: a simulated run's journal does not match the states of its steps")
    if (isOutcomeKnown || run?.outcome === 'done' || part === faults.length) break
  }
  if (!run) throw new Error('internal error: a simulated run was killed, although no failure was injected')
  const argv = [...receivedCommands].map(line => line.argv.join(' '))
  const leaks = findSecretLeaks(secrets, events, argv)
  return { simulation, events, run, calls, argv, secrets, leaks, part }
}

function replayEvents(plan: Plan, events: readonly Event[], initialState?: Run): Run {
  const [firstEvent] = events
  const planDigest = firstEvent?.kind === 'run-started' ? firstEvent.plan : ''
  return applyEvents(initialState ?? createRunState(REHEARSAL_RUN_ID, plan, planDigest), events)
}

const serializeSteps = ({ steps }: Run): string => JSON.stringify([...steps])
