import { embedScript } from '../../embed/script.ts'
import { NOT_STARTED_CODE, type Session } from '../session.ts'
import { jobFolderName } from './calls.ts'

const ABORT_SCRIPT = embedScript('hosts/protocol/abort.sh')

/** Timeout for aborting a job. Covers SIGTERM, the ten-second grace period and SIGKILL. */
const ABORT_TIMEOUT_MS = 60_000

/**
 * The result of aborting a job:
 * - aborted: the job was killed, and its progress is unknown.
 * - ended: the job had already exited with `code`.
 * - gone: the job was no longer running and left no exit code.
 * - unknown: the host has no such job.
 */
export type AbortResult =
  | { readonly state: 'aborted' | 'gone' | 'unknown' }
  | { readonly state: 'ended'; readonly code: number }

/**
 * Kills the process group of a running job. Returns undefined if the outcome is unknown.
 * @param abortJobName an unused job name for the abort command itself
 * @param notes the entry for the audit log and the message for the job's output
 */
export async function abortJob(
  session: Session,
  job: string,
  abortJobName: string,
  notes: { readonly audit: object; readonly words: string },
): Promise<AbortResult | undefined> {
  const scriptArgs = [jobFolderName(job), JSON.stringify(notes.audit), notes.words]
  const line = { argv: ['sh', '-c', ABORT_SCRIPT, 'runbook-abort', ...scriptArgs], env: {} }
  const timeoutMs = ABORT_TIMEOUT_MS
  let exit = await session.exec(line, { job: abortJobName, timeoutMs, onLine: () => undefined })
  // A full disk prevents background jobs from starting, so fall back to running the abort script directly.
  if (exit.code === NOT_STARTED_CODE) [exit = exit] = await session.probe([line], { timeoutMs })
  const { code, stdout } = exit
  const [, state, exitCode] = /^(aborted|gone|unknown|ended)(?: (\d+))?$/m.exec(stdout) ?? []
  if (code !== 0 || state === undefined) return undefined
  return state === 'ended'
    ? { state, code: Number(exitCode) }
    : { state: state as Exclude<AbortResult['state'], 'ended'> }
}

/**
 * Shell script that cancels a job that has not started yet.
 * A job starts only if it is the first to create its file `sup`, so the script creates that file first.
 */
const CANCEL_SCRIPT = `home=/var/lib/runbook
[ "$(id -u)" = 0 ] || home=$HOME/.runbook
set -C
true >"$home/jobs/$1/sup"`

/** Prevents a submitted job from starting. Returns false if the job has started or the outcome is unknown. */
export async function cancelUnstartedJob(session: Pick<Session, 'probe'>, job: string): Promise<boolean> {
  const command = { argv: ['sh', '-c', CANCEL_SCRIPT, 'runbook-call-off', jobFolderName(job)], env: {} }
  const [exit] = await session.probe([command], { timeoutMs: 10_000 })
  return exit?.code === 0
}
