import { parseIdTime } from '../../plan/startTime.ts'
import { CommandError } from './exit.ts'

/** Throws a helpful error if the user passed a run id where a file name was expected. */
export function requireNoRunId(file: string): void {
  if (parseIdTime(file) === 0 || !/-\d+[0-9a-f]{4}$/.test(file)) return
  const help = `runbook report ${file} shows what the run did, with its output`
  throw new CommandError('usage', `${file} is the id of a run, which this command does not take`, help)
}
