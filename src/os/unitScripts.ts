import type { Op } from '../plan/step.ts'
import { scriptOp } from './scriptCall.ts'

/**
 * Defines the shell function `start_unit VERB UNIT [CHECK]`. If systemctl or the check fails, it prints the unit's journal
 * since the start, without repetitions. systemd limits starts, even those that succeed, until `reset-failed` clears the count.
 */
export const START_UNIT = `start_unit() {
  began=$(date '+%F %T')
  systemctl reset-failed "$2" 2>/dev/null
  systemctl "$1" "$2" && "\${3:-true}" "$2" && return
  journalctl --unit="$2" --since="$began" --lines=200 --output=cat --no-pager | awk '!/restart job|Consumed / && !seen[$0]++' | tail -n 12 >&2
  return 1
}`

export const STEADY_SECONDS = 3
const RESTARTING_SECONDS = 30

/**
 * Defines the shell function `stays_up UNIT`, which succeeds once the unit's process has run for some seconds. For a unit of
 * the type `simple`, systemctl succeeds before the program has read its settings. A unit that systemd restarts may still settle.
 */
export const STAYS_UP = `stays_up() {
  steady=0 waited=0 last=
  while [ $waited -lt ${RESTARTING_SECONDS} ]; do
    now=$(systemctl show --property=ActiveState,MainPID,NRestarts,ActiveEnterTimestampMonotonic "$1") || return
    case $now in
    *=failed* | *=inactive*) echo "$1 was started, but has ended" >&2; return 1 ;;
    *activating*) last= ;;
    *MainPID=[1-9]*)
      now=up$(echo "$now" | grep -e NRestarts -e Monotonic)
      if [ "$now" = "$last" ]; then steady=$((steady + 1)); else steady=0 last=$now; fi
      [ $steady -lt ${STEADY_SECONDS} ] || return 0 ;;
    *) return 0 ;;
    esac
    waited=$((waited + 1))
    sleep 1
  done
  echo "$1 keeps ending, and systemd keeps restarting it" >&2
  return 1
}`

export const START_SCRIPT_NAME = 'runbook-os-start'

/** Starts a unit that tells systemd when it is ready. */
export function buildStartOp(unit: string, timeoutSeconds: number): Op {
  return scriptOp(`${START_UNIT}\nstart_unit start "$1"`, START_SCRIPT_NAME, [unit], timeoutSeconds)
}

export const RESTART_SCRIPT_NAME = 'runbook-os-restart'

/** Restarts a unit that tells systemd when it is ready. */
export function buildRestartOp(unit: string, timeoutSeconds: number): Op {
  return scriptOp(`${START_UNIT}\nstart_unit restart "$1"`, RESTART_SCRIPT_NAME, [unit], timeoutSeconds)
}

/** Starts any unit, and fails unless it stays up. */
export function buildWatchedStartOp(unit: string, timeoutSeconds: number): Op {
  const script = `${START_UNIT}\n${STAYS_UP}\nstart_unit start "$1" stays_up`
  return scriptOp(script, START_SCRIPT_NAME, [unit], timeoutSeconds)
}
