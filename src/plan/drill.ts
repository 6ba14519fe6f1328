import type { Exit } from './exit.ts'
import type { Command, Digest, HostName } from './step.ts'
import type { AnswerType } from './answers.ts'

/**
 * How realistic a drill is:
 * - tabletop: people decide and take notes, and no host is contacted.
 * - readiness: hosts are only checked for whether the drill could start.
 * - rehearse: the drill runs on simulated hosts.
 * - isolated: the drill runs on spare hosts. A stored drill with this mode but no spare hosts ran on the real cluster.
 * - live: the drill runs on the real cluster.
 */
export const drillModes = ['tabletop', 'readiness', 'rehearse', 'isolated', 'live'] as const
export type DrillMode = (typeof drillModes)[number]

/** True if a drill in this mode contacts no host. */
export const isSimulatedMode = (mode: DrillMode): boolean => mode === 'rehearse' || mode === 'tabletop'

/**
 * What a drill can test with repeated requests to measure availability: a registry ('pull', 'push', 'metadata'), an application
 * ('url'), or a service under `services:` ('read', 'write').
 */
export const drillServices = ['pull', 'push', 'metadata', 'url', 'read', 'write'] as const
export type Service = (typeof drillServices)[number]

/**
 * Returns how many test requests must succeed in a row for a service to count as recovered. Writes are tested less often than
 * reads, so one successful write is enough.
 */
export function countSuccessesNeeded(service: Service, goodRun: number): number {
  return ['pull', 'url', 'read'].includes(service) ? goodRun : 1
}

export const faultKinds = [
  'stop-containers',
  'stop-engine',
  'stop-balancer',
  'stop-service',
  'partition',
  'fill-disk',
  'cut-storage',
  'slow-storage',
  'break-health-check',
  'expire-certificate',
  'skew-clock',
  'lose-data',
  'lose-images',
  'lose-service',
  'command',
] as const
export type FaultKind = (typeof faultKinds)[number]

export interface FaultSpec {
  readonly do: FaultKind
  readonly hosts: readonly HostName[]
  /** For the 'partition' fault, which cuts the network: the hosts that become unreachable. */
  readonly peers: readonly HostName[]
  /** A timer on the host undoes the injected fault after this time, even if runbook has crashed. */
  readonly undoAfterSeconds: number
  /** For the 'stop-containers' fault: the name prefix of the containers to stop. */
  readonly match?: string
  /** For 'stop-service': the systemd unit. */
  readonly unit?: string
  /** For 'lose-service': the declared service. */
  readonly service?: string
  /** For the 'fill-disk' fault: a folder on the file system that is filled until `leaveMb` megabytes remain. */
  readonly path?: string
  readonly leaveMb?: number
  /** For the 'slow-storage' fault: the delay added to each network packet. */
  readonly byMilliseconds?: number
  /** For the 'skew-clock' fault: how far the host's clock is set forward. */
  readonly bySeconds?: number
  /** For the 'command' fault: the user's shell commands that inject and undo it. */
  readonly run?: string
  readonly undo?: string
}

/** A user-written playbook that a phase of a drill runs, such as a recovery procedure. */
export interface ProcedureCall {
  /** The path as written, relative to the drill's file. */
  readonly file: string
  /** Values for the variables of the called playbook, as 'NAME=VALUE'. */
  readonly set: readonly string[]
}

/** Records which user-written playbook a drill phase ran, and with which variable values. */
export interface ProcedureRecord extends ProcedureCall {
  readonly phase: string
  readonly digest: Digest
}

interface PhaseHead {
  /** The name of the drill phase. Defaults to its kind with a counter, such as 'fault-2'. */
  readonly id: string
  readonly title: string
  /** Name of a checkpoint after the phase, at which the team confirms that the drill continues. */
  readonly checkpoint?: string
  /** The time that the written recovery plan allows for this phase. */
  readonly plannedSeconds?: number
}

export type Phase = PhaseHead &
  (
    | { readonly kind: 'fault'; readonly faults: readonly FaultSpec[] }
    /** The phases of a drill that restores a backup onto spare hosts. */
    | { readonly kind: 'read' | 'claim' | 'restore' | 'compare' | 'wipe' }
    | {
        readonly kind: 'check'
        readonly host: HostName
        readonly run: string
        readonly timeoutSeconds: number
      }
    /** This drill phase takes a backup, which a later phase restores. */
    | { readonly kind: 'backup' }
    /** Waits until the outage is detected, either by the drill's own checks ('monitor') or by a person ('human'). */
    | {
        readonly kind: 'detect'
        readonly by: 'human' | 'monitor'
        readonly prompt: string
        readonly timeoutSeconds: number
      }
    | {
        readonly kind: 'declare'
        readonly prompt: string
        readonly approve: readonly string[]
        readonly pointOfNoReturn: boolean
      }
    | {
        readonly kind: 'recover' | 'failback'
        /** The name of a built-in recovery procedure, or 'procedure' if the phase runs the user's playbook in the next field. */
        readonly recipe: string
        readonly procedure?: ProcedureCall
        readonly hosts: readonly HostName[]
        /** True if the faults are undone before the recovery, as when a host is switched on again. */
        readonly undoFaults: boolean
      }
    | {
        readonly kind: 'verify'
        readonly withinSeconds: number
        readonly soakSeconds: number
        /** When a cluster counts as recovered: with as many members up as before the drill, or with a majority. */
        readonly groups: 'full' | 'majority'
      }
    | {
        readonly kind: 'manual'
        readonly prompt: string
        readonly assignee?: string
        readonly expect: { readonly [name: string]: AnswerType }
        /** The phase passes only if the person's answer contains these values. */
        readonly passesWith?: { readonly [name: string]: number | boolean }
      }
  )

/** A condition that aborts a drill once it has lasted `forSeconds`: too few cluster members up, or failing test requests. */
export interface AbortRule {
  readonly quorum?: string
  readonly below?: number
  readonly canary?: Service
  readonly forSeconds: number
}

export type Requirement = 'quorums-full' | 'canaries-good' | 'on-call-acked' | 'business-hours'

/** A weakness that an earlier drill revealed. */
export interface Shortcoming {
  readonly what: string
  readonly owner: string
  /** YYYY-MM-DD */
  readonly due: string
}

/** Optional records that business-continuity standards require of a drill, copied from the drill file. */
export interface DrillRecords {
  readonly analysis?: string
  readonly suppliers?: readonly string[]
  readonly shortcomings?: readonly Shortcoming[]
}

export function pickDrillComplianceFields({ analysis, suppliers, shortcomings }: DrillRecords): DrillRecords {
  return {
    ...(analysis !== undefined && { analysis }),
    ...(suppliers !== undefined && { suppliers }),
    ...(shortcomings !== undefined && { shortcomings }),
  }
}

/** A validated drill, with host names resolved, times in seconds and defaults applied. */
export interface Drill extends DrillRecords {
  readonly name: string
  readonly title: string
  readonly owner?: string
  /** The drill is overdue if its last complete run is older than this. */
  readonly cadenceDays?: number
  /** Ids of the compliance requirements (controls) for which the drill report is evidence. */
  readonly controls: readonly string[]
  readonly mode: DrillMode
  /** The name of the spare hosts' playbook, if the drill restores a backup there. */
  readonly spare?: string
  readonly objectives: {
    readonly rtoSeconds: { readonly [service: string]: number }
    readonly redundancySeconds?: number
    readonly rpoSeconds: { readonly [of in 'images' | 'metadata' | 'data' | 'backup']?: number }
    readonly detectSeconds?: number
  }
  readonly roles: { readonly [role: string]: string }
  readonly excluded: readonly string[]
  readonly require: readonly Requirement[]
  readonly abortWhen: readonly AbortRule[]
  readonly maxDurationSeconds: number
  readonly canaries: {
    readonly from: HostName
    /** Number of consecutive successful requests after which a service counts as recovered. */
    readonly goodRun: number
    readonly everySeconds: { readonly [service in Service]?: number }
    /** The application URL to which the drill sends its test requests. */
    readonly url?: string
    /** The service (under `services:`) that the 'read' and 'write' tests use, and the host on which their client commands run. */
    readonly service?: { readonly name: string; readonly host: HostName }
  }
  readonly phases: readonly Phase[]
}

/** The result of one test request. `digest` identifies the image that was pushed or pulled. */
export interface CanaryResult {
  readonly ok: boolean
  readonly digest?: string
  readonly detail?: string
}

/** One test request: the command to run on a host, and the parser for its result. */
export interface CanaryRequest {
  readonly host: HostName
  readonly command: Command
  readonly timeoutSeconds: number
  readonly read: (exit: Exit) => CanaryResult
}

/** The test requests that exercise a registry as a client would. */
export interface Canaries {
  /** Creates the image repository that the drill's test pushes write to. Idempotent. */
  readonly prepare: CanaryRequest
  readonly pull: (digest: string) => CanaryRequest
  readonly push: (tag: string) => CanaryRequest
  readonly metadata: (name: string) => CanaryRequest
  /** Verifies that an image tag is still in the registry, with all its layers and this digest. */
  readonly find: (tag: string, digest: string) => CanaryRequest
  readonly findMetadata: (name: string) => CanaryRequest
}

/** Builds a test request for a service under `services:`. 'find' looks up a value that an earlier 'write' has stored. */
export type ClientCanary = (action: 'read' | 'write' | 'find', key: string) => CanaryRequest

/** Digests of the drill file and the playbook, recorded in the journal. */
export interface DrillIdentity {
  readonly file: Digest
  readonly playbook: Digest
}

/** True for a phase that runs the stages of `runbook repair`, each with a plan of its own. */
export function isRepairPhase(
  phase: Phase,
): phase is Extract<Phase, { recipe: string }> & { recipe: 'repair' } {
  return 'recipe' in phase && phase.recipe === 'repair'
}

/**
 * A repair phase runs in several stages, counted from 1. Returns the name for a stage's plan and run, such as 'recover_2'. Phase
 * ids never contain an underscore, so the name cannot collide with another phase.
 */
export const nameStage = (phase: Phase, stage: number): string =>
  stage === 1 ? phase.id : `${phase.id}_${stage}`
