import { canonicalJson } from '../plan/canonical.ts'
import type { Plan } from '../plan/step.ts'
import { type Fault, faultKinds } from './faults.ts'
import type { TimeoutFault } from './timeouts.ts'
import { findSecretLeaks } from './leaks.ts'
import type { SimulationSetup } from './simulateRun.ts'
import type { Rehearsal } from './rehearse.ts'
import { type FaultCase, createFaultCaseRunner } from './trials.ts'

const allFaultKinds = [...faultKinds, 'timed-out'] as const

/** Formats faults as, for example, 'exit-1 at call 3, then timed-out at call 0 of the resume'. */
export const describeFaults = (faults: FaultCase): string =>
  faults.map(({ kind, at }, i) => `${kind} at call ${at}${i === 0 ? '' : ' of the resume'}`).join(', then ')

export const buildTimeoutCases = (callCount: number): readonly FaultCase[] =>
  Array.from({ length: callCount }, (_, at) => [{ at, kind: 'timed-out' as const }])

/** Generates random test cases with two faults each: one during the run, and one during its resume. */
export function generateRandomFaultPairs(
  callCount: number,
  count: number,
  random: () => number,
): readonly FaultCase[] {
  const randomBelow = (limit: number): number => Math.floor(random() * limit)
  const drawFault = (from: number): Fault | TimeoutFault => ({
    at: randomBelow(callCount - from),
    kind: allFaultKinds[randomBelow(allFaultKinds.length)] ?? 'exit-1',
  })
  return Array.from({ length: count }, () => {
    const first = drawFault(0)
    return [first, drawFault(first.at)]
  })
}

export interface CaseSummary extends Pick<Rehearsal, 'calls' | 'cases' | 'inDoubt' | 'leaks'> {
  readonly stuck: readonly string[]
  readonly diverged: readonly string[]
}

/** Simulates the plan once for each set of faults that `selectCases` returns, and summarizes the outcomes. */
export async function simulateFaultCases(
  plan: Plan,
  setup: SimulationSetup,
  selectCases: (callCount: number) => readonly FaultCase[],
  onCase?: () => void,
): Promise<CaseSummary> {
  const { faultFreeRun, simulate } = await createFaultCaseRunner(plan, setup, {})
  const { calls, secrets } = faultFreeRun
  const cases = selectCases(calls.count)
  const [stuck, diverged]: [string[], string[]] = [[], []]
  const leaking = new Set(findSecretLeaks(secrets, [], [canonicalJson(plan)]).map(() => 'the plan'))
  let inDoubt = 0
  for (const faults of cases) {
    onCase?.()
    const { end, leaks } = await simulate(faults)
    for (const leak of leaks) leaking.add(leak)
    if (end.kind === 'diverged') diverged.push(`${describeFaults(faults)}: ended elsewhere: ${end.where}`)
    else if (end.kind === 'stuck') stuck.push(`${describeFaults(faults)}: stuck at ${end.step}: ${end.why}`)
    else if (end.kind === 'needs-operator') inDoubt += 1
  }
  return { calls: calls.count, cases: cases.length, inDoubt, stuck, diverged, leaks: [...leaking] }
}
