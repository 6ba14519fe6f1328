import type { Canaries, CanaryRequest, ClientCanary, Drill, DrillIdentity, Phase } from '../../plan/drill.ts'
import type { Facts } from '../../plan/fact.ts'
import type { FactRef, HostName, Json, Plan, Quorum, StepId } from '../../plan/step.ts'
import type { DrillEvent, EarlierBackup, PhaseOutcome } from '../../run/drillEvent.ts'
import type { ActiveFault, DrillState } from './state.ts'
import type { DrillMonitor, GroupCounts } from './watch.ts'
import type { Event } from '../../run/event.ts'
import { monotonicMs, type Sessions, type Runtime } from '../../run/runtime.ts'

export interface PhasePlan {
  readonly plan: Plan
  readonly observed: { readonly facts: Facts; readonly refs: readonly FactRef[] }
  readonly faults: readonly { readonly step: StepId; readonly fault: string; readonly host: HostName }[]
  readonly restores?: EarlierBackup
  /**
   * Set if the phase runs a user's recovery playbook, which has its own secrets, files and prompt answers. Replaces the runtime
   * of the cluster's playbook for this phase.
   */
  readonly runtime?: Runtime
  /** In a simulation: a warning that lists the steps which could not be simulated and are assumed to succeed. */
  readonly assumption?: Extract<DrillEvent, { kind: 'caveat' }>
}

export type GuardResult = readonly [ok: boolean | null, detail: string]

export interface Answer {
  readonly by: string
  readonly answer: Json
  readonly afterSeconds?: number
}

/** Thrown when a phase needs an answer from a person and gets none. */
export class Unanswered extends Error {
  override readonly name = 'Unanswered'
}

export interface DrillContext {
  readonly id: string
  readonly drill: Drill
  readonly identity: DrillIdentity
  readonly by: string
  readonly runtime: Runtime
  readonly sessions: Sessions
  /** Builds the test requests that the drill sends to the image registry. Undefined if the cluster has no registry. */
  readonly canaries: Canaries | undefined
  readonly urlCanary: CanaryRequest | undefined
  readonly clientCanary?: ClientCanary | undefined
  readonly quorums: readonly Quorum[]
  /**
   * The member counts of each quorum before the drill. Unlike `quorums`, these counts include voting members that are
   * not listed in the playbook.
   */
  readonly allVoters?: GroupCounts | undefined
  /** Set if the drill runs on simulated hosts that cannot predict how the faults affect clients. Explains why they cannot. */
  readonly whyEffectIsUnknown?: string | undefined
  readonly past: readonly Event[]
  readonly emit: (event: Event) => void
  /** Stops the drill immediately, without undoing the faults that it injected. */
  readonly signal: AbortSignal
  readonly width: number
  /**
   * Set when an interrupted drill is resumed. Lists the hosts that no other run has locked in the meantime, and that therefore
   * still remember which of the drill's commands they have run.
   */
  readonly continued?: ReadonlySet<HostName>
  /**
   * Builds the plan for a drill phase. A repair phase runs several plans ("stages") in turn: `name` identifies the stage, and the
   * result is undefined once nothing is left to repair.
   * @throws Error if no plan can be made, for example if the recovery does not fit the state of the hosts
   */
  readonly planOf: (phase: Phase, name: string) => Promise<PhasePlan | undefined>
  /**
   * Checks that a backup can restore the data that the fault phase `phase` will destroy. Checks all fault phases if `phase` is
   * omitted. A simulated drill does not provide this function.
   */
  readonly judgeLosses?: (donePhases: ReadonlySet<string>, phase?: Phase) => Promise<readonly GuardResult[]>
  /**
   * Verifies a restore by pulling the image tags that the backup lists, and returns a summary. A simulated drill does
   * not provide this function.
   * @throws PhaseEnd if tags are missing
   */
  readonly pullTagsOf?: (backupName: string) => Promise<string>
  /** Runs one phase of a drill that restores a backup on spare hosts. @throws PhaseEnd if the phase fails */
  readonly runSparePhase?: (phase: Phase, context: PhaseContext) => Promise<void>
  readonly undoPlan: (faults: readonly ActiveFault[]) => Plan
  /** @throws Unanswered */
  readonly answer: (phase: Phase) => Promise<Answer>
  readonly isBusinessHours: () => boolean | null
  readonly watchSeconds: number
  /** Longest sleep between two checks for a stop request. Short on real hosts, long in a simulation. */
  readonly maxSleepMs: number
}

/** Thrown when a drill phase fails or is stopped. */
export class PhaseEnd extends Error {
  readonly outcome: Exclude<PhaseOutcome, 'done'>
  constructor(outcome: Exclude<PhaseOutcome, 'done'>, message: string) {
    super(message)
    this.outcome = outcome
  }
}

export interface PhaseContext {
  readonly setup: DrillContext
  readonly events: readonly Event[]
  readonly record: (event: DrillEvent) => void
  readonly emit: (event: Event) => void
  readonly state: () => DrillState
  readonly signal: AbortSignal
  readonly monitor: DrillMonitor
}

const POLL_MS = 1_000

/** Waits until the condition holds, and returns false on timeout. @throws PhaseEnd if the drill is stopped meanwhile */
export async function pollUntil(
  condition: () => boolean,
  timeoutSeconds: number,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<boolean> {
  const endMs = monotonicMs(runtime.clock) + timeoutSeconds * 1000
  for (;;) {
    if (condition()) return true
    if (monotonicMs(runtime.clock) >= endMs) return false
    await sleepUnlessStopped(POLL_MS, runtime, signal)
  }
}

export async function sleepUnlessStopped(
  ms: number,
  runtime: Runtime,
  signal: AbortSignal,
  maxSleepMs: number = POLL_MS,
): Promise<void> {
  const endMs = monotonicMs(runtime.clock) + ms
  for (;;) {
    if (signal.aborted) throw new PhaseEnd('stopped', 'the drill was stopped')
    const remainingMs = endMs - monotonicMs(runtime.clock)
    if (remainingMs <= 0) return
    await runtime.clock.sleep(Math.min(remainingMs, maxSleepMs))
  }
}
