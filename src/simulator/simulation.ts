import type { CommandLine } from '../hosts/commandLine.ts'
import type { Exit } from '../plan/exit.ts'
import type { HostName } from '../plan/step.ts'

export interface HostLeaseState {
  /**
   * All locks that runs have taken on this host, oldest first. A lock's number ("epoch") is its position, starting at 1.
   * `beatSeconds` is the host's uptime when the lock was last renewed.
   */
  leases: { nonce: string; record: string; beatSeconds: number; ended?: string }[]
  audit: string[]
  /** The files that runbook stores on this host about its runs, keyed by relative path. Contents are latin1 strings. */
  kept: { [path: string]: string }
}

/**
 * The state of all simulated hosts, as plain JSON. Name time fields as follows, so that states can be compared:
 * - `…Ms`: a timestamp. Once older than SETTLED_MS, it is compared only by its order among the timestamps.
 * - `…FromMs`: a timestamp that is always compared by its exact age.
 * - `afterMs` or `…AfterMs`: a duration.
 */
export interface Simulation {
  clockMs: number
  hosts: { [name: HostName]: SimulatedHost }
  /** State that belongs to no single host, such as the swarm, product databases and object stores. */
  shared: { [key: string]: MutableJson }
}

/** When simulated states are compared, the exact age of timestamps older than this is ignored. Only their order matters. */
export const SETTLED_MS = 60_000

export type MutableJson = null | boolean | number | string | MutableJson[] | { [key: string]: MutableJson }

export interface SimulatedHost {
  up: boolean
  /** Files by path. Directory paths end with a slash. The content of a large file is 'sha256:' plus its digest. */
  files: { [path: string]: { content: string; mode: string; writtenMs?: number } }
  jobs: { [name: string]: MutableJson }
  /** runbook's own bookkeeping on this host: locks, the audit log, and files about earlier runs. */
  custody?: HostLeaseState
  /** Per-host state of the simulated software, under keys such as `docker` or `registry`. */
  state: { [key: string]: MutableJson }
}

/** A simulated command that takes time. `finish` is called after `tookMs` of virtual time and returns the result. */
export interface PendingCommand {
  readonly tookMs: number
  /** True if the work continues after the command times out, for example in a separate container. */
  readonly goesOn?: true
  readonly finish: (simulation: Simulation) => Exit
  /** Called instead of `finish` if the command times out. */
  readonly stop?: (simulation: Simulation) => void
}

/**
 * Simulates the shell commands of one product, such as Docker or UCP. Returns undefined for other commands.
 * Call `within` to simulate an inner command that this command starts.
 */
export type Simulator = (
  line: CommandLine,
  host: HostName,
  simulation: Simulation,
  within?: (line: CommandLine) => Exit | PendingCommand | undefined,
) => Exit | PendingCommand | undefined
