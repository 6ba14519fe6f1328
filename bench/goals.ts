/** The maximum ratio of runbook's time to the time of one OpenSSH script per host. */
export interface Goal {
  readonly workload: string
  readonly title: string
  /** The maximum ratio for each network round-trip time in milliseconds. */
  readonly ratio: { readonly [roundTripMs: number]: number }
  /** The tool that must meet the goal. Defaults to `runbook`. */
  readonly tool?: string
}

export const goals: readonly Goal[] = [
  { workload: 'W1', title: 'no-op', ratio: { 0: 0.7, 50: 0.7 } },
  { workload: 'W2', title: 'converge', ratio: { 0: 1.5, 50: 1.5 } },
  {
    workload: 'W2',
    title: 'converge, each step awaited',
    ratio: { 0: 1.5, 50: 2.1 },
    tool: 'runbook-awaited',
  },
  { workload: 'W3', title: 'fleet of 50', ratio: { 0: 0.5, 50: 0.5 } },
  { workload: 'W3-200', title: 'fleet of 200', ratio: { 0: 0.4 } },
  { workload: 'W4', title: 'one command', ratio: { 0: 2, 50: 2 } },
  { workload: 'W5', title: 'ordered commands', ratio: { 0: 2.2, 50: 2.2 } },
  { workload: 'W5', title: 'each command awaited', ratio: { 0: 2.2, 50: 11 }, tool: 'runbook-awaited' },
  { workload: 'W6', title: 'a large file', ratio: { 0: 1.0, 50: 1.1 } },
]

/** Limits for the controller's resource use, measured without network latency. */
export const costGoals = [
  { workload: 'W1', what: 'controller CPU', unit: 's', most: 0.35 },
  { workload: 'W1', what: 'peak memory', unit: 'MiB', most: 90 },
  { workload: 'W2', what: 'peak memory', unit: 'MiB', most: 90 },
  { workload: 'W3-200', what: 'controller CPU', unit: 's', most: 1.6 },
  { workload: 'W3-200', what: 'peak memory', unit: 'MiB', most: 120 },
  { workload: 'W6', what: 'peak memory', unit: 'MiB', most: 120 },
] as const

export const helpSeconds = 0.2
export const startRatio = 2.5
export const planningSeconds = 2
export const planningMiB = 300
export const outputRatio = 1.1
export const sweepCasesPerSecond = 500
