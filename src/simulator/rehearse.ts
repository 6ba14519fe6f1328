import { canonicalJson } from '../plan/canonical.ts'
import { checkHolds } from '../plan/check.ts'
import { factKey } from '../plan/fact.ts'
import { forecastPlan } from '../plan/forecast.ts'
import { listPlanQueries } from '../plan/refs.ts'
import { showCheck, showOp } from '../plan/show.ts'
import type { Check, Plan, StepId } from '../plan/step.ts'
import { readFactsFromHosts } from '../run/observe.ts'
import { createRedact } from '../run/redact.ts'
import { openSessions, type Runtime } from '../run/runtime.ts'
import { createVirtualClock } from './clock.ts'
import { connectSimulator } from './connect.ts'
import type { Simulation } from './simulation.ts'
import { type Fault, faultKinds, toEquivalentFaultBeforeQuery } from './faults.ts'
import { findSecretLeaks } from './leaks.ts'
import type { SimulatedRun, SimulationSetup } from './simulateRun.ts'
import { createFaultCaseRunner } from './trials.ts'

export interface Rehearsal {
  readonly calls: number
  /** Number of test cases, each with one injected fault. */
  readonly cases: number
  /** Number of cases actually simulated. The remaining cases are equivalent to a simulated case. */
  readonly played: number
  /** Test cases in which the run could not be completed by resuming. Excludes intended stops to ask the operator. */
  readonly stuck: readonly { readonly fault: Fault; readonly step: StepId; readonly why: string }[]
  /** Test cases that left the hosts in a different state than the fault-free run. */
  readonly diverged: readonly { readonly fault: Fault; readonly where: string }[]
  /** Number of cases that stopped, by design, to ask the operator about an unknown outcome. */
  readonly inDoubt: number
  /** The steps' postconditions that do not hold at the end of the fault-free run. */
  readonly unfaithful: readonly string[]
  /** Steps whose executed commands differ from the planned commands. */
  readonly unplanned: readonly string[]
  /** The places where a secret appeared unmasked: in an event, in a command line or in the plan. */
  readonly leaks: readonly string[]
}

/** Runs the plan once without faults, then once per remote call and fault kind, resuming after each fault. */
export async function rehearse(
  plan: Plan,
  setup: SimulationSetup,
  /** Selects the faults to inject. `calls` is the number of calls in the fault-free run. */
  shouldPlay: (fault: Fault, calls: number) => boolean = () => true,
  onCase?: () => void,
): Promise<Rehearsal> {
  const { faultFreeRun, simulate } = await createFaultCaseRunner(plan, setup, { guardProbes: true })
  const stuck: { fault: Fault; step: StepId; why: string }[] = []
  const diverged: { fault: Fault; where: string }[] = []
  const leaking = new Set(faultFreeRun.leaks)
  if (findSecretLeaks(faultFreeRun.secrets, [], [canonicalJson(plan)]).length > 0) leaking.add('the plan')
  let cases = 0
  let played = 0
  let inDoubt = 0
  const callCount = faultFreeRun.calls.count
  const isWanted = (fault: Fault): boolean => shouldPlay(fault, callCount)
  for (let at = 0; at < callCount; at++) {
    for (const kind of faultKinds) {
      const fault = { at, kind }
      if (!isWanted(fault)) continue
      cases += 1
      onCase?.()
      const equivalentFault = toEquivalentFaultBeforeQuery(fault, faultFreeRun.calls)
      if (equivalentFault !== fault && isWanted(equivalentFault)) continue
      played += 1
      const { end, leaks } = await simulate([fault])
      for (const leak of leaks) leaking.add(leak)
      if (end.kind === 'diverged') diverged.push({ fault, where: end.where })
      else if (end.kind === 'stuck') stuck.push({ fault, step: end.step, why: end.why })
      else if (end.kind === 'needs-operator') inDoubt += 1
    }
  }
  const counts = { calls: callCount, cases, played, stuck, diverged, inDoubt, leaks: [...leaking] }
  return { ...counts, ...(await compareWithPreview(plan, setup, faultFreeRun)) }
}

async function compareWithPreview(
  plan: Plan,
  setup: SimulationSetup,
  faultFreeRun: SimulatedRun,
): Promise<Pick<Rehearsal, 'unfaithful' | 'unplanned'>> {
  const { facts: before } = await observeSimulatedFacts(plan, setup, setup.simulation)
  const { facts: after } = await observeSimulatedFacts(plan, setup, faultFreeRun.simulation)
  const goalChecks = new Map<string, Check>()
  // Skip steps whose effect is temporary, such as draining a host. A later step reverses the effect, so their
  // postconditions do not hold at the end.
  const lasting = plan.steps.filter(
    ({ onlyFor, within, cleanup, loop }) =>
      !within && !loop && cleanup?.part !== 'rescue' && !onlyFor?.every(check => checkHolds(check, after)),
  )
  for (const step of lasting)
    for (const check of step.goal) goalChecks.set(`${factKey(check)} ${canonicalJson(check.is)}`, check)
  const unfaithful = [...goalChecks.values()].filter(check => !checkHolds(check, after)).map(showCheck)
  const forecasts = new Map(forecastPlan(plan, before).map(forecast => [forecast.step, forecast.will]))
  const unplanned = plan.steps.flatMap(({ id, run }) => {
    const ran = faultFreeRun.events.flatMap(event =>
      event.kind === 'op-started' && event.step === id ? [event.shown] : [],
    )
    // Check that the commands that ran match the plan. A step marked 'depend' is conditional, so it may also have run nothing.
    const runs = forecasts.get(id) === 'run' || (forecasts.get(id) === 'depend' && ran.length > 0)
    const planned = runs ? run.filter(op => !('await' in op || 'ask' in op)).map(showOp) : []
    if (canonicalJson(ran) === canonicalJson(planned)) return []
    return [`${id}: planned ${canonicalJson(planned)}, ran ${canonicalJson(ran)}`]
  })
  return { unfaithful, unplanned }
}

async function observeSimulatedFacts(plan: Plan, setup: SimulationSetup, simulation: Simulation) {
  const stateCopy = structuredClone(simulation)
  const clock = createVirtualClock(stateCopy.clockMs)
  const runtime: Runtime = {
    hosts: plan.hosts,
    connect: connectSimulator(stateCopy, setup.simulators, clock),
    facts: setup.facts,
    secret: setup.secret,
    file: setup.file,
    ask: () => Promise.reject(new Error('a simulated run has no operator to answer')),
    clock,
    redact: createRedact(),
  }
  return readFactsFromHosts(listPlanQueries(plan), runtime, openSessions(plan.hosts, runtime.connect))
}
