import { embedScript } from '../embed/script.ts'
import type { Op } from '../plan/step.ts'
import { scriptOp } from './scriptCall.ts'

/**
 * Defines the shell function `start_unit VERB UNIT [CHECK]`. On a failure, the function prints the unit's new log lines, without
 * duplicates. It calls `reset-failed` first, because systemd's start rate limit counts successful starts too.
 */
export const START_UNIT = `start_unit() {
  began=$(date '+%F %T')
  systemctl reset-failed "$2" 2>/dev/null
  systemctl "$1" "$2" && "\${3:-true}" "$2" && return
  journalctl --unit="$2" --since="$began" --lines=200 --output=cat --no-pager | awk '!/restart job|Consumed / && !seen[$0]++' | tail -n 12 >&2
  return 1
}`

export const STEADY_SECONDS = 3

export const STAYS_UP = embedScript('os/staysUp.sh', { STEADY_SECONDS })

export const START_SCRIPT_NAME = 'runbook-os-start'

/** Starts a unit that tells systemd when it is ready. */
export function buildStartOp(unit: string, timeoutSeconds: number): Op {
  return scriptOp(`${START_UNIT}\nstart_unit start "$1"`, START_SCRIPT_NAME, [unit], timeoutSeconds)
}

export const RESTART_SCRIPT_NAME = 'runbook-os-restart'

/**
 * Restarts a systemd unit. Meant for units that notify systemd when they are ready.
 * @param unless a shell condition; if it is true, the restart is skipped
 */
export function buildRestartOp(unit: string, timeoutSeconds: number, unless: string): Op {
  const script = `${START_UNIT}\n${unless} || start_unit restart "$1"`
  return scriptOp(script, RESTART_SCRIPT_NAME, [unit], timeoutSeconds)
}

/** Starts a systemd unit of any type, and fails if the unit does not stay up. */
export function buildWatchedStartOp(unit: string, timeoutSeconds: number): Op {
  const script = `${START_UNIT}\n${STAYS_UP}\nstart_unit start "$1" stays_up`
  return scriptOp(script, START_SCRIPT_NAME, [unit], timeoutSeconds)
}
