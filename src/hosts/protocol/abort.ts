import { NOT_STARTED_CODE, type Session } from '../session.ts'
import { jobFolderName } from './calls.ts'

/**
 * Shell script that aborts a running job: sends SIGTERM to its process group, and SIGKILL after ten seconds.
 * The script first creates the file `aborted`, which tells a running batch to kill its current command.
 * Arguments: job folder, audit log line, message.
 */
const ABORT_SCRIPT = `if [ "$(id -u)" = 0 ]; then home=/var/lib/runbook log=/var/log/runbook; else home=$HOME/.runbook log=$HOME/.runbook; fi
dir=$home/jobs/$1
umask 077
ended() { for rc in "$dir"/rc.*; do [ -e "$rc" ] && return; done; return 1; }
alive() {
  read -r now </proc/sys/kernel/random/boot_id && [ "$now" = "$boot" ] && [ -e "/proc/$pid/stat" ] || return 1
  read -r stat <"/proc/$pid/stat" || return 1
  set -- \${stat##*) }
  shift 19
  [ "$1" = "$since" ]
}
[ -e "$dir/sup" ] || { echo unknown; exit; }
[ -e "$dir/pid" ] || sleep 1
ended && { echo "ended \${rc##*/rc.}"; exit; }
at=$dir/pid
[ -e "$at" ] || at=$dir/sup
read -r pid since boot <"$at" && alive || { echo gone; exit; }
true >"$dir/aborted" || ln "$dir/room" "$dir/aborted" || exit
printf '%s\\n' "$3" >"$dir/aborted"
ended && { rm -f "$dir/aborted"; echo "ended \${rc##*/rc.}"; exit; }
mkdir -p "$log" && printf '%s\\n' "$2" >>"$log/audit.jsonl"
if [ "$at" = "$dir/sup" ]; then
  for second in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15; do
    ended && echo aborted && exit
    sleep 1
  done
  exit 1
fi
kill -TERM "-$pid"
for second in 1 2 3 4 5 6 7 8 9 10; do
  ended && break
  sleep 1
done
ended || kill -KILL "-$pid"
if [ -d /run/systemd/system ]; then
  sleep 1
  systemctl kill --signal=KILL "runbook-$(printf %s "$1" | tr '@%' ':_').scope" 2>/dev/null
fi
echo aborted`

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
