/** The last trial restore of each volume and service of a backup set. */
export const TRIALS_FILE = 'trials.json'

/** The result of restoring one part of a backup set beside the running data. A trial that could not be made has none. */
export type Trial = {
  /** The time at which it ended, in ISO 8601. */
  readonly at: string
  /** The time that the restore took. */
  readonly seconds: number
  /** Why the copy did not come back. Absent if it did. */
  readonly failure?: string
  /** Why the copy that came back may lack data. Such a trial proves nothing. */
  readonly warning?: string
}

/** Begins the warning of a trial whose copy lacks data or a login. */
export const NOT_WHOLE = 'not whole: '

export const isCopyIncomplete = ({ warning }: Trial): boolean => warning?.startsWith(NOT_WHOLE) === true

export const hasRestoreTrialPassed = (result: Trial | undefined): boolean =>
  result !== undefined && result.failure === undefined && result.warning === undefined

/** By the name of the `DataPart`, such as 'volume shop_orders'. */
export type Trials = { readonly [part: string]: Trial }

export function formatRestoreTrialsFile(resultByVolumeOrService: Trials): string {
  return `${JSON.stringify({ format: 'runbook.trials/1', parts: resultByVolumeOrService }, null, 2)}\n`
}

export function describeFailedTrial(part: string, failure: string): string {
  return `the trial restore of ${part} failed: ${failure}`
}
