/** The file in a backup that holds the result of the latest test restore of each volume and service. */
export const TRIALS_FILE = 'trials.json'

/**
 * The result of a test restore, which restores one volume or service from a backup without touching the live data.
 * If the test could not be run at all, no result is saved.
 */
export type Trial = {
  /** When the test restore ended, in ISO 8601 format. */
  readonly at: string
  /** The time that the restore took. */
  readonly seconds: number
  /** Why the test restore failed. Absent if the data was restored. */
  readonly failure?: string
  /** Why the restored data may be incomplete. A test restore with a warning does not count as passed. */
  readonly warning?: string
}

/** Prefix of the warning that a test restore gets if the restored database lacks data or a login. */
export const NOT_WHOLE = 'not whole: '

export const isCopyIncomplete = ({ warning }: Trial): boolean => warning?.startsWith(NOT_WHOLE) === true

export const hasRestoreTrialPassed = (result: Trial | undefined): boolean =>
  result !== undefined && result.failure === undefined && result.warning === undefined

/** The results of test restores, keyed by the name of the volume or service, such as 'volume shop_orders'. */
export type Trials = { readonly [part: string]: Trial }

export function formatRestoreTrialsFile(resultByVolumeOrService: Trials): string {
  return `${JSON.stringify({ format: 'runbook.trials/1', parts: resultByVolumeOrService }, null, 2)}\n`
}

export function describeFailedTrial(part: string, failure: string): string {
  return `the test restore of ${part} failed: ${failure}`
}
