/** The result of running a plan on simulated hosts: once normally, then once for each injected failure. */
export interface RehearsalResult {
  /** The initial state of the simulated hosts: 'bare hosts', or the playbook that was applied to them. */
  readonly from: string
  /** Number of steps that were not simulated because they had nothing to do. */
  readonly held?: number
  /** Number of steps with user-written commands that cannot be simulated and were assumed to succeed. */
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
  /** Number of simulated runs that correctly stopped so that a person could check a step's outcome. */
  readonly inDoubt: number
  /** One line for each run that a resume could not complete. */
  readonly stuck: readonly string[]
  /** One line for each run that completed in a different state than the run without failures. */
  readonly diverged: readonly string[]
  /** One line for each deviation from the plan and each leaked secret. */
  readonly wrong: readonly string[]
}

export function isRehearsalClean({ stuck, diverged, wrong }: RehearsalResult): boolean {
  return stuck.length + diverged.length + wrong.length === 0
}

export function summarizeRehearsal(result: RehearsalResult): string {
  const failuresText =
    result.seed === undefined
      ? `${result.injected} failures`
      : `${result.injected} of ${result.faults} failures`
  return [
    `rehearsed on the twin from ${result.from}: ${failuresText} injected${result.seed === undefined ? '' : ` (seed ${result.seed})`}`,
    ...(result.pairs === undefined ? [] : [`${result.pairs} pairs as well`]),
    `${result.stuck.length} stuck`,
    ...(result.diverged.length === 0 ? [] : [`${result.diverged.length} ended elsewhere`]),
    ...(result.wrong.length === 0 ? [] : [`${result.wrong.length} not as planned`]),
    ...(result.held === undefined ? [] : [`${result.held} of the steps held there already`]),
    ...(result.taken === undefined ? [] : [`${result.taken} with commands of your own taken at their word`]),
    ...(result.inDoubt === 0 ? [] : [`${result.inDoubt} left for a person to judge`]),
  ].join(', ')
}
