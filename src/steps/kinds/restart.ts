import { scriptOp, parseScriptCall } from '../../os/scriptCall.ts'
import { START_UNIT, STAYS_UP, STEADY_SECONDS } from '../../os/unitScripts.ts'
import { buildOpToClearPendingHandler, markerAbsentCheck, SET_MARKER_FOLDER } from '../../plan/markers.ts'
import type { Change, Op } from '../../plan/step.ts'
import type { Simulator } from '../../simulator/simulation.ts'
import { clearSimulatedHandlerOnSuccess } from './markerFacts.ts'
import type { StepDraft, HostContext, ChangeTrigger } from './stepKind.ts'
import { RELOAD_CHANGED_UNIT } from './unitFiles.ts'

/** Shell script that restarts or reloads a systemd unit. It skips a running unit unless `onChange` has been triggered. */
const RESTART_SCRIPT = `${SET_MARKER_FOLDER}
${START_UNIT}
${STAYS_UP}
[ -d "$runbook_owed/$4" ] || [ "$3" = elsewhere ] || ! systemctl is-active --quiet "$2" || exit 0
${RELOAD_CHANGED_UNIT}
case $1 in *try*) check=true ;; *) check=stays_up ;; esac
start_unit "$1" "$2" $check && rm -rf -- "$runbook_owed/$4"`
const RESTART_SCRIPT_NAME = 'runbook-step-restart'

const PLAIN_RESTART_SCRIPT = `${START_UNIT}\n${STAYS_UP}\n${RELOAD_CHANGED_UNIT}\nstart_unit "$1" "$2" stays_up`

const RESTART_VERBS = { restarted: 'restart', reloaded: 'reload-or-restart' } as const
/** The systemctl commands for a rollback. They do not start a unit that is stopped. */
const UNDO_VERBS = { restarted: 'try-restart', reloaded: 'reload-or-try-restart' } as const

/** Builds a step that starts a systemd unit, and restarts or reloads it when a step listed under `onChange` has changed something. */
export function draftRestartStep(
  name: string,
  state: keyof typeof RESTART_VERBS,
  { host, trigger }: Pick<HostContext, 'host'> & { readonly trigger: ChangeTrigger },
  running: Pick<StepDraft, 'goal' | 'run' | 'withinSeconds'>,
): StepDraft {
  const { markerName: marker, markerHosts } = trigger
  const otherHosts = markerHosts.filter(markerHost => markerHost !== host)
  const noTriggerPending = markerHosts.map(markerHost => markerAbsentCheck(markerHost, marker))
  const markerLocation = otherHosts.length > 0 ? 'elsewhere' : 'here'
  const restart = (verb: string): readonly Op[] => [
    scriptOp(RESTART_SCRIPT, RESTART_SCRIPT_NAME, [verb, name, markerLocation, marker], 180),
    ...otherHosts.map(markerHost => buildOpToClearPendingHandler(markerHost, marker)),
  ]
  const undo: Change = { goal: noTriggerPending, run: restart(UNDO_VERBS[state]), withinSeconds: 10 }
  return {
    goal: [...running.goal, ...noTriggerPending],
    run: [...running.run, ...restart(RESTART_VERBS[state])],
    withinSeconds: running.withinSeconds,
    takes: { p50Seconds: 2 + STEADY_SECONDS, p90Seconds: 15 },
    risk: state === 'restarted' ? 'interrupts' : 'none',
    undo,
  }
}

/**
 * Builds a step that restarts or reloads a systemd unit unconditionally. Used in playbooks that are one-off tasks
 * (`procedure: true`).
 */
export function draftPlainRestartStep(
  name: string,
  state: keyof typeof RESTART_VERBS,
  before: readonly Op[],
): StepDraft {
  return {
    goal: [],
    run: [...before, scriptOp(PLAIN_RESTART_SCRIPT, RESTART_SCRIPT_NAME, [RESTART_VERBS[state], name], 180)],
    withinSeconds: 0,
    takes: { p50Seconds: 2 + STEADY_SECONDS, p90Seconds: 15 },
    risk: state === 'restarted' ? 'interrupts' : 'none',
    opaque: true,
  }
}

export const isRestart = (op: Op): boolean => 'exec' in op && op.exec.argv.includes(RESTART_SCRIPT_NAME)

export const simulateRestart: Simulator = (line, host, simulation, within) => {
  const script = parseScriptCall(line)
  if (script?.name !== RESTART_SCRIPT_NAME) return undefined
  const [verb = '', name = '', , marker = ''] = script.args
  const result = within?.({ ...line, argv: ['systemctl', verb, name] })
  return clearSimulatedHandlerOnSuccess(result, simulation, host, marker)
}
