import { readFileSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { means } from '../../findings/finding.ts'
import { createBareSimulation } from '../../os/bareHost.ts'
import { getProperty } from '../../os/text.ts'
import { decodeIfDigestMatches } from '../../plan/encoding.ts'
import { listStepsThatMayRun } from '../../plan/forecast.ts'
import { isIpAddress, isSameIp } from '../../plan/ip.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import type { RehearsalResult } from '../../plan/rehearsed.ts'
import type { FactSource } from '../../plan/saved.ts'
import type { Check, Digest, Json, Plan, Step } from '../../plan/step.ts'
import { stepIdWithoutHost } from '../../plan/stepId.ts'
import { products } from '../../procedures/catalog/products.ts'
import { simulators } from '../../procedures/catalog/simulators.ts'
import { createRedact } from '../../run/redact.ts'
import { openSessions, type Runtime } from '../../run/runtime.ts'
import { replaceDisk } from '../../simulated/faults/damage.ts'
import { getSimulatedDtr } from '../../simulated/state/dtr.ts'
import { generateRandomFaultPairs, simulateFaultCases } from '../../simulator/cases.ts'
import { createVirtualClock } from '../../simulator/clock.ts'
import { connectSimulator } from '../../simulator/connect.ts'
import { type Fault, faultKinds } from '../../simulator/faults.ts'
import { simulateRun, type SimulationSetup } from '../../simulator/simulateRun.ts'
import { rehearse } from '../../simulator/rehearse.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { UndisturbedRunError } from '../../simulator/trials.ts'
import { describeFailure, getFailureOutputTail } from '../../views/failure.ts'
import { indexFactDefinitions } from '../observe/connect.ts'
import { excludeHosts } from '../observe/excludeHosts.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { type Observation, observeHosts } from '../observe/observation.ts'
import { simulateCustomCommands } from './customCommands.ts'
import { findExpectedEvidence } from '../../plan/questions.ts'
import { joinFirstNames, mapValues } from '../../plan/collections.ts'

/** The date on simulated hosts. It is fixed so that plans and rehearsals are reproducible. */
const SIMULATED_DATE_MS = Date.UTC(2026, 0, 1)
/** How long a simulated cluster needs to notice that a machine is gone. */
const NOTICE_LOSS_MS = 120_000
const MAX_PARALLEL_STEPS = 10

export interface SimulatedHosts {
  readonly from: string
  readonly simulation: Simulation
  /** Checks that the simulation cannot evaluate and assumes to pass. They come from the playbook given with `--after`. */
  readonly assumed?: readonly Check[]
}

export interface FaultSampling {
  /** Maximum number of failures to inject; 0 means all. */
  readonly most: number
  /** Number of extra test cases with two failures, where the second failure hits the resumed run. */
  readonly pairs?: number
  readonly seed: number
  /** Progress callback, called with the number of finished cases and the total. */
  readonly tell?: (finished: number, total: number) => void
}

const PROGRESS_INTERVAL_MS = 10_000

export function createRehearsalProgressPrinter(io: Pick<Io, 'err'>): NonNullable<FaultSampling['tell']> {
  let lastPrintMs = performance.now()
  return (finished, total) => {
    if (performance.now() - lastPrintMs < PROGRESS_INTERVAL_MS) return
    lastPrintMs = performance.now()
    io.err(`rehearsing: ${finished} of ${total} injected failures tested\n`)
  }
}

/** Creates simulated hosts that are freshly installed or, if an earlier playbook is given, have that playbook applied. */
export async function createSimulatedHosts(
  playbook: ValidPlaybook,
  earlierPlaybook?: ValidPlaybook,
): Promise<SimulatedHosts> {
  const bareSimulation = { ...createBareSimulation(playbook.topology), clockMs: SIMULATED_DATE_MS }
  if (earlierPlaybook === undefined) return { from: 'bare hosts', simulation: bareSimulation }
  const earlierSimulation = { ...createBareSimulation(earlierPlaybook.topology), clockMs: SIMULATED_DATE_MS }
  const simulation = { ...earlierSimulation, hosts: { ...bareSimulation.hosts, ...earlierSimulation.hosts } }
  const mayStacksRelyOnHandMadeNodeLabels = earlierPlaybook.topology.stacks !== undefined
  if (mayStacksRelyOnHandMadeNodeLabels) simulation.shared['hasUnknownLabels'] = true
  const { plan } = await planAgainstSimulatedHosts(earlierPlaybook, simulation)
  const applied = await applyEarlierPlaybook(earlierPlaybook, plan, simulation)
  // Add an image to the simulated registry, so that the preview of moving the images has something to move.
  if (playbook.topology.dtr?.moveImages) getSimulatedDtr(applied.simulation)?.repositories.push('admin/app')
  for (const { name, address } of Object.values(playbook.topology.hosts)) {
    const before = earlierPlaybook.topology.hosts[name]?.address ?? address
    if (!isIpAddress(before) || !isIpAddress(address) || isSameIp(before, address)) continue
    replaceDisk(applied.simulation, name, bareSimulation.hosts[name])
    applied.simulation.clockMs += NOTICE_LOSS_MS
  }
  return { from: `what ${earlierPlaybook.file} leaves`, ...applied }
}

/**
 * Applies an earlier playbook to simulated hosts. A user-defined step that fails there is skipped and assumed to have
 * succeeded, because it probably depends on something that is not simulated.
 */
async function applyEarlierPlaybook(
  playbook: ValidPlaybook,
  plan: Plan,
  bare: Simulation,
): Promise<Omit<SimulatedHosts, 'from'>> {
  const skipped = new Set<string>()
  const isSkipped = (step: Step): boolean => skipped.has(stepIdWithoutHost(step))
  const unsimulatedIds = new Set(simulateCustomCommands(plan, simulators, bare).taken)
  for (let simulation = bare; ;) {
    const steps = plan.steps.map(step =>
      isSkipped(step) ? { ...step, requires: [], goal: [], run: [] } : step,
    )
    const { setup } = addCustomCommandSimulator(plan, createSimulationSetup(playbook, simulation))
    const ended = await simulateRun({ ...plan, steps }, setup, {})
    simulation = ended.simulation
    // Delete the records of finished commands from the simulated hosts, so that the next run does not reuse their results.
    for (const host of Object.values(simulation.hosts)) host.jobs = {}
    if (ended.run.outcome === 'done') {
      const assumedSteps = plan.steps.filter(step => isSkipped(step) || unsimulatedIds.has(step.id))
      return { simulation, assumed: assumedSteps.flatMap(({ goal }) => goal) }
    }
    const failureOf = (step: Step) => ended.run.steps.get(step.id)?.failure
    const failed = plan.steps.filter(step => failureOf(step) !== undefined)
    const fatal = failed.find(step => !comesFromPlaybook(step) || isSkipped(step))
    const failure = fatal && failureOf(fatal)
    if (fatal !== undefined || failed.length === 0) {
      const reason = failure
        ? [
            `step "${fatal.title}" failed: ${describeFailure(failure)}`,
            ...getFailureOutputTail(failure),
          ].join('\n')
        : `the run ${ended.run.outcome ?? 'did not end'}`
      const help =
        'plan without --after, or against a snapshot of the real hosts: runbook inspect, then --snapshot'
      throw new CommandError(
        'refused',
        `${playbook.file} could not be applied to simulated hosts: ${reason}`,
        help,
      )
    }
    for (const step of failed) skipped.add(stepIdWithoutHost(step))
  }
}

export function createSimulatedPlanningEnvironment(playbook: ValidPlaybook, simulation: Simulation): Runtime {
  const setup = createSimulationSetup(playbook, simulation)
  const clock = createVirtualClock(simulation.clockMs)
  const connect = connectSimulator(structuredClone(simulation), setup.simulators, clock)
  const ask = (): Promise<never> => Promise.reject(new Error('planning must not prompt the operator'))
  const hosts = { ...playbook.topology.hosts, ...playbook.topology.leaving }
  return { ...setup, hosts, connect, clock, ask, redact: createRedact() }
}

export async function planAgainstSimulatedHosts(
  playbook: ValidPlaybook,
  simulation: Simulation,
): Promise<Observation> {
  const { topology, without } = playbook
  const runtime = createSimulatedPlanningEnvironment(playbook, simulation)
  const sessions = openSessions(runtime.hosts, runtime.connect)
  const observation = await observeHosts(topology, playbook.digest, products, runtime, sessions, { without })
  const findings = observation.findings.filter(finding => !means(finding, 'realHostsOnly'))
  return excludeHosts({ ...observation, findings }, without)
}

/**
 * Runs the plan on simulated hosts: once normally, then once for each injected failure.
 * @throws CommandError if the plan does not match these hosts, or if the normal run fails
 */
export async function rehearsePlan(
  playbook: ValidPlaybook,
  planned: Observation & { readonly level: FactSource },
  { from, simulation }: SimulatedHosts,
  sampling: FaultSampling,
): Promise<RehearsalResult> {
  const outsiders = Object.entries(planned.plan.hosts).filter(([name]) => !playbook.topology.hosts[name])
  const topology =
    outsiders.length > 0
      ? { ...playbook.topology, leaving: Object.fromEntries(outsiders) }
      : playbook.topology
  const simulated = await planAgainstSimulatedHosts({ ...playbook, topology }, simulation)
  const { plan } = simulated
  const [simulatedIds, realIds] = [listPendingStepIds(simulated), listPendingStepIds(planned)]
  const extraIds = simulatedIds.filter(id => !realIds.includes(id))
  const missingIds = realIds.filter(id => !simulatedIds.includes(id))
  // An offline plan assumes empty hosts, so tolerate its steps that are already done on the simulated hosts.
  // Any other difference from the simulated plan is an error.
  const held = planned.level === 'offline' && extraIds.length === 0 ? missingIds.length : 0
  if (held === 0 && extraIds.length + missingIds.length > 0)
    throw new CommandError(
      'refused',
      `this plan cannot be rehearsed from ${from}: on the simulated hosts, ${describeStepDifference(extraIds, missingIds)}`,
      'name the playbook that was last applied to these hosts: --after OLD.yml',
    )
  const { setup, taken } = addCustomCommandSimulator(plan, createSimulationSetup(playbook, simulation))
  try {
    const pairs = sampling.pairs ?? 0
    const isDrawn = createFaultSampler(sampling.most === 0 ? undefined : sampling.most, sampling.seed)
    let total = 0
    let finished = 0
    const wanted = (fault: Fault, calls: number): boolean => {
      const faults = calls * faultKinds.length
      total = (sampling.most === 0 ? faults : Math.min(faults, sampling.most)) + pairs
      return isDrawn(fault, calls)
    }
    const reportProgress = (): void => sampling.tell?.(++finished, total)
    const result = await rehearse(plan, setup, wanted, reportProgress)
    const { calls } = result
    const drawPairs: Parameters<typeof simulateFaultCases>[2] = all =>
      generateRandomFaultPairs(all, pairs, createSeededRandom(sampling.seed))
    const pairResult =
      pairs === 0 ? undefined : await simulateFaultCases(plan, setup, drawPairs, reportProgress)
    const describeFault = ({ at: call, kind }: Fault): string => `${kind} at call ${call + 1} of ${calls}`
    return {
      from,
      ...(held > 0 && { held }),
      ...(taken > 0 && { taken }),
      calls,
      faults: calls * faultKinds.length,
      injected: result.cases,
      ...(pairResult && { pairs }),
      ...((result.cases < calls * faultKinds.length || pairResult) && { seed: sampling.seed }),
      inDoubt: result.inDoubt + (pairResult?.inDoubt ?? 0),
      stuck: [
        ...result.stuck.map(
          failure => `${describeFault(failure.fault)}: stuck at ${failure.step}: ${failure.why}`,
        ),
        ...(pairResult?.stuck ?? []),
      ],
      diverged: [
        ...result.diverged.map(
          failure => `${describeFault(failure.fault)}: ended elsewhere: ${failure.where}`,
        ),
        ...(pairResult?.diverged ?? []),
      ],
      wrong: [
        ...result.unfaithful.map(problem => `expected result not seen: ${problem}`),
        ...result.unplanned.map(problem => `not as planned: ${problem}`),
        ...[...new Set([...result.leaks, ...(pairResult?.leaks ?? [])])].map(
          place => `a secret is in ${place}`,
        ),
      ],
    }
  } catch (error) {
    if (!(error instanceof UndisturbedRunError)) throw error
    throw new CommandError('refused', `the rehearsal failed: ${error.message}`, 'nothing was changed')
  }
}

function listPendingStepIds({ plan, facts }: Observation): readonly string[] {
  return listStepsThatMayRun(plan, facts).map(({ id }) => id)
}

function describeStepDifference(extraSteps: readonly string[], missingSteps: readonly string[]): string {
  return [
    ...(extraSteps.length === 0 ? [] : [`${joinFirstNames(extraSteps, 3)} would run too`]),
    ...(missingSteps.length === 0 ? [] : [`${joinFirstNames(missingSteps, 3)} would not run`]),
  ].join(', and ')
}

export function createSimulationSetup(
  { folder, secret }: ValidPlaybook,
  simulation: Simulation,
): SimulationSetup {
  return {
    simulation,
    simulators,
    facts: indexFactDefinitions(products),
    // The fake secret contains characters that need escaping, so that leaks of an escaped form are detected too.
    secret: secret ?? (reference => `pretended "&<'$/+ secret of ${reference}`),
    file: (file, sha256) => readFileIfChecksumMatches(isAbsolute(file) ? file : join(folder, file), sha256),
    width: MAX_PARALLEL_STEPS,
    ask: (_, answer) => Promise.resolve({ by: 'the rehearsal', answer: pickAffirmativeAnswer(answer) }),
  }
}

export function addCustomCommandSimulator(plan: Plan, setup: SimulationSetup) {
  const { taken, simulator } = simulateCustomCommands(plan, setup.simulators, setup.simulation)
  return { setup: { ...setup, simulators: [simulator, ...setup.simulators] }, taken: taken.length }
}

function readFileIfChecksumMatches(path: string, sha256: Digest): string {
  const text = decodeIfDigestMatches(readFileSync(path), sha256)
  if (text !== undefined) return text
  throw new CommandError(
    'stale',
    `the file ${path} was changed while the plan was being rehearsed`,
    'run the same command again',
  )
}

const MADE_UP_EVIDENCE = { string: 'example', integer: 1, number: 1, boolean: true } as const

function pickAffirmativeAnswer(schema: Json): Json {
  const evidence = findExpectedEvidence(schema)
  if (evidence) return { ...mapValues(evidence, type => MADE_UP_EVIDENCE[type]), by: 'the rehearsal' }
  const choices = getProperty(schema, 'enum')
  if (Array.isArray(choices)) return (choices as readonly Json[])[0] ?? 'yes'
  return getProperty(schema, 'type') === 'boolean' ? true : 'yes'
}

/** Returns a filter that picks up to `maxCount` faults to inject, or all if undefined. The same seed picks the same faults. */
export function createFaultSampler(
  maxCount: number | undefined,
  seed: number,
): (fault: Fault, callCount: number) => boolean {
  let sampledIndexes: ReadonlySet<number> | undefined
  return ({ at: callIndex, kind }, callCount) => {
    if (maxCount === undefined) return true
    sampledIndexes ??= sampleIntegers(callCount * faultKinds.length, maxCount, seed)
    return sampledIndexes.has(callIndex * faultKinds.length + faultKinds.indexOf(kind))
  }
}

/** Returns up to `maxCount` distinct random integers below `limit`. The same seed gives the same integers. */
export function sampleIntegers(limit: number, maxCount: number, seed: number): ReadonlySet<number> {
  const shuffled = Array.from({ length: limit }, (_, i) => i)
  const random = createSeededRandom(seed)
  for (let i = shuffled.length - 1; i > 0; i--) {
    const j = Math.floor(random() * (i + 1))
    ;[shuffled[i], shuffled[j]] = [shuffled[j] ?? 0, shuffled[i] ?? 0]
  }
  return new Set(shuffled.slice(0, maxCount))
}

/** Returns a seeded random generator for [0, 1). The algorithm is Mulberry32 by Tommy Ettinger, public domain. */
export function createSeededRandom(seed: number): () => number {
  let state = seed
  return () => {
    state = (state + 0x6d2b79f5) | 0
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4294967296
  }
}
