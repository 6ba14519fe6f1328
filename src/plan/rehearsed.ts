/** The result of running a plan on simulated hosts: once normally, then once for each injected failure. */
export interface RehearsalResult {
  /** The initial state of the simulated hosts: 'bare hosts', or the playbook that was applied to them. */
  readonly from: string
  /** Number of steps that were not simulated because they had nothing to do. */
  readonly held?: number
  /** Number of steps that the simulation assumed to succeed, because it cannot run their user-written commands. */
  readonly taken?: number
  /** Number of calls to hosts in the simulated run without injected failures. */
  readonly calls: number
  /** Number of failures that could be injected: each remote call, times each way in which it can fail. */
  readonly faults: number
  /** Number of failures that were injected, each followed by a resume. */
  readonly injected: number
  /** Number of runs with a second failure injected during the resume. */
  readonly pairs?: number
  /** The random seed, if only a sample of the failures was injected. */
  readonly seed?: number
  /** Number of simulated runs that stopped, as intended, because a person would have to check whether a step had taken effect. */
  readonly inDoubt: number
  /** Describes each simulated run that could not be completed by resuming it after the failure. */
  readonly stuck: readonly string[]
  /** Describes each simulated run that left the hosts in a different state than the run without failures did. */
  readonly diverged: readonly string[]
  /** Describes each case in which a simulated run deviated from the plan or leaked a secret. */
  readonly wrong: readonly string[]
}

export function isRehearsalClean({ stuck, diverged, wrong }: RehearsalResult): boolean {
  return stuck.length + diverged.length + wrong.length === 0
}

export function summarizeRehearsal(result: RehearsalResult): string {
  const { injected, faults, seed } = result
  const isSample = seed !== undefined
  const failures = isSample ? `${injected} of ${faults}` : injected
  return [
    `rehearsed in the simulator from ${result.from}: ${failures} failures injected${isSample ? ` (seed ${seed})` : ''}`,
    ...(result.pairs === undefined ? [] : [`${result.pairs} double failures`]),
    `${result.stuck.length} stuck`,
    ...(result.diverged.length === 0 ? [] : [`${result.diverged.length} ended in a different state`]),
    ...(result.wrong.length === 0 ? [] : [`${result.wrong.length} not as planned`]),
    ...(result.held === undefined ? [] : [`${result.held} of the steps had nothing to do`]),
    ...(result.taken === undefined
      ? []
      : [`${result.taken} steps with your own commands assumed to succeed`]),
    ...(result.inDoubt === 0 ? [] : [`${result.inDoubt} would need an operator's decision`]),
  ].join(', ')
}
