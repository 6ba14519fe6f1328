import type { DrillMode, Service } from '../plan/drill.ts'
import type { Digest, HostName, Json, StepId } from '../plan/step.ts'

/** Result of one phase of a disaster-recovery drill. A 'stopped' phase can be resumed. */
export type PhaseOutcome = 'done' | 'failed' | 'stopped'
export type DrillOutcome = 'done' | 'failed' | 'stopped' | 'aborted'

/** A backup that a drill restores but did not create itself. */
export interface EarlierBackup {
  readonly set: string
  /** The time at which the backup began. Absent if it is unknown. */
  readonly madeAt?: string
}

/** The verification result for one part of a restored backup. `ok` is null if the part was not checked. */
export interface Proof {
  readonly part: string
  readonly ok: boolean | null
  readonly detail: string
}

export function formatProofStatus(ok: Proof['ok']): string {
  if (ok === null) return 'NOT VERIFIED'
  return ok ? 'verified' : 'FAILED'
}

export const describeProof = ({ part, ok, detail }: Proof): string =>
  `${part}: ${formatProofStatus(ok)} (${detail})`

/** The events that a disaster-recovery drill writes to its journal. The drill report is computed from them. */
export type DrillEvent =
  | {
      readonly kind: 'drill-started'
      readonly drill: string
      readonly name: string
      readonly mode: DrillMode
      /** Digests of the drill file and the playbook at the start of the drill. */
      readonly file: Digest
      readonly playbook: Digest
      readonly by: string
      readonly resumed: boolean
    }
  /** Result of a safety check before a drill. `ok` is null if the check was skipped or inconclusive. */
  | { readonly kind: 'guard'; readonly guard: string; readonly ok: boolean | null; readonly detail: string }
  | { readonly kind: 'phase-started'; readonly phase: string; readonly title: string }
  | {
      readonly kind: 'phase-ended'
      readonly phase: string
      readonly outcome: PhaseOutcome
      readonly detail?: string
    }
  | ({ readonly kind: 'proof' } & Proof)
  /**
   * A limitation of the drill's results, which the report lists among its findings.
   * `voidsFigures` means that the test clients' results rest on an assumption, so the objectives are not evaluated.
   */
  | { readonly kind: 'caveat'; readonly detail: string; readonly voidsFigures?: true }
  | { readonly kind: 'checkpoint'; readonly phase: string; readonly name: string }
  /** One test request that a drill sent to a service. `ok` is null if the request could not be sent. */
  | {
      readonly kind: 'canary'
      readonly service: Service
      readonly seq: number
      readonly startedAt: string
      readonly ok: boolean | null
      readonly tag?: string
      readonly digest?: string
      readonly detail?: string
    }
  /** Says whether test data that a drill wrote still exists after the recovery. `there` is null if unknown. */
  | {
      readonly kind: 'found'
      readonly service: Service
      readonly tag: string
      readonly there: boolean | null
    }
  | {
      readonly kind: 'quorums'
      readonly groups: {
        readonly [name: string]: { readonly up: number; readonly members: number; readonly needs?: number }
      }
    }
  /** A disaster-recovery drill injected a fault into a host, or undid the fault. `off` means the host stays down. */
  | {
      readonly kind: 'fault'
      readonly fault: string
      readonly host: HostName
      readonly state: 'on' | 'undone'
      readonly by: 'drill' | 'stop' | 'timer'
      readonly off?: true
    }
  | { readonly kind: 'detected'; readonly by: string; readonly detail: string }
  | { readonly kind: 'declared'; readonly by: string; readonly detail: string }
  | { readonly kind: 'manual'; readonly phase: string; readonly by: string; readonly answer: Json }
  | { readonly kind: 'aborted'; readonly rule: string; readonly detail: string }
  /** Lists the steps planned for one phase of the drill, so that the journal can be understood without the plan file. */
  | {
      readonly kind: 'planned'
      readonly phase: string
      readonly plan: Digest
      readonly steps: readonly { readonly step: StepId; readonly host: HostName; readonly title: string }[]
      readonly restores?: EarlierBackup
    }
  | { readonly kind: 'drill-ended'; readonly outcome: DrillOutcome; readonly detail?: string }

const drillKinds: ReadonlySet<string> = new Set<DrillEvent['kind']>([
  'drill-started',
  'guard',
  'phase-started',
  'phase-ended',
  'proof',
  'caveat',
  'checkpoint',
  'canary',
  'found',
  'quorums',
  'fault',
  'detected',
  'declared',
  'manual',
  'aborted',
  'planned',
  'drill-ended',
])

export function isDrillEvent<T extends { readonly kind: string }>(
  event: T,
): event is Extract<T, { kind: DrillEvent['kind'] }> {
  return drillKinds.has(event.kind)
}
