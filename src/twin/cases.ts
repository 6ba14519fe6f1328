import { canonical } from '../plan/canonical.ts'
import type { Plan } from '../plan/step.ts'
import { type Fault, faultKinds } from './faults.ts'
import type { Late } from './late.ts'
import { leaks } from './leaks.ts'
import type { Stage } from './play.ts'
import type { Rehearsal } from './rehearse.ts'
import { type Case, createTrials } from './trials.ts'

const kinds = [...faultKinds, 'timed-out'] as const

/** Formats faults as, for example, 'exit-1 at call 3, then timed-out at call 0 of the resume'. */
export const inWords = (faults: Case): string =>
  faults
    .map(({ kind, at }, i) => `${kind} at call ${String(at)}${i === 0 ? '' : ' of the resume'}`)
    .join(', then ')

export const lateCases = (calls: number): readonly Case[] =>
  Array.from({ length: calls }, (_, at) => [{ at, kind: 'timed-out' as const }])

/**
 * Draws `count` random cases with two faults each: one in the run and one in its resume.
 * @param random returns numbers from 0 up to, but excluding, 1
 */
export function pairCases(calls: number, count: number, random: () => number): readonly Case[] {
  const randomBelow = (limit: number): number => Math.floor(random() * limit)
  const drawFault = (from: number): Fault | Late => ({
    at: randomBelow(calls - from),
    kind: kinds[randomBelow(kinds.length)] ?? 'exit-1',
  })
  return Array.from({ length: count }, () => {
    const first = drawFault(0)
    return [first, drawFault(first.at)]
  })
}

export interface Further extends Pick<Rehearsal, 'calls' | 'cases' | 'inDoubt' | 'leaks'> {
  readonly stuck: readonly string[]
  readonly diverged: readonly string[]
}

/** Plays the fault cases that `selectCases` returns, given the number of calls in a fault-free run. */
export async function playAll(
  plan: Plan,
  stage: Stage,
  selectCases: (calls: number) => readonly Case[],
  onCase?: () => void,
): Promise<Further> {
  const { whole, play } = await createTrials(plan, stage, {})
  const cases = selectCases(whole.calls.count)
  const [stuck, diverged]: [string[], string[]] = [[], []]
  const leaking = new Set(leaks(whole.secrets, [], [canonical(plan)]).map(() => 'the plan'))
  let inDoubt = 0
  for (const faults of cases) {
    onCase?.()
    const { end, leaks } = await play(faults)
    for (const leak of leaks) leaking.add(leak)
    if (end.came === 'elsewhere') diverged.push(`${inWords(faults)}: ended elsewhere: ${end.where}`)
    else if (end.came === 'nowhere') stuck.push(`${inWords(faults)}: stuck at ${end.step}: ${end.why}`)
    else if (end.came === 'to doubt') inDoubt += 1
  }
  return { calls: whole.calls.count, cases: cases.length, inDoubt, stuck, diverged, leaks: [...leaking] }
}
