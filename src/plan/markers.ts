import type { Check, Command, HostName, Op, Step, Value } from './step.ts'

/**
 * A marker file on a host records that an `onChange` handler, such as a restart, still has to run, even if runbook crashes.
 * A step writes the marker before it changes anything, and the handler deletes the marker after it has run.
 * Each handler has a folder with one file per triggering step. The file contains the id of the run.
 */

/**
 * Name of the folder whose files record that an `onChange` step still has to run on a host.
 * For a reboot step, the name ends in '+boot'. That folder is kept in a location that every reboot clears.
 */
export type MarkerName = string

/** Name of the host query that lists the marker files of a pending `onChange` step. */
export const PENDING_MARKERS_FACT = 'step.owed'

/** Shell code that picks the folder in which pending `onChange` steps are recorded: runbook's system folder, or $HOME. */
export const SET_MARKER_FOLDER =
  'runbook_owed=$HOME/.runbook/owed; [ ! -O /var/lib/runbook ] || runbook_owed=/var/lib/runbook/owed'
export const REBOOT_MARKER_FOLDER = '/run/runbook/owed'

/**
 * Shell script that writes files to mark `onChange` steps as pending. Each file contains the id of the current run.
 * An existing file is not overwritten, so it keeps the id of the run that first triggered the step.
 */
export const WRITE_MARKERS_SCRIPT = `${SET_MARKER_FOLDER}
run=$1 cause=$2
shift 2
umask 077
for step do
  case $step in *+boot) folder=${REBOOT_MARKER_FOLDER}/$step ;; *) folder=$runbook_owed/$step ;; esac
  mkdir -p "$folder" && { [ -s "$folder/$cause" ] || echo "$run" >"$folder/$cause"; } || exit
done`
export const WRITE_MARKERS_SCRIPT_NAME = 'runbook-owed-note'

export const CLEAR_MARKERS_SCRIPT = `${SET_MARKER_FOLDER}
rm -rf -- "$runbook_owed/$1"`
export const CLEAR_MARKERS_SCRIPT_NAME = 'runbook-owed-forget'

const RUN_AND_CLEAR_SCRIPT = `${SET_MARKER_FOLDER}
runbook_owed=$runbook_owed/$1
shift
"$@" || exit
rm -rf -- "$runbook_owed"`
export const RUN_AND_CLEAR_SCRIPT_NAME = 'runbook-owed-once'

export function markerAbsentCheck(host: HostName, marker: MarkerName): Check {
  return { fact: PENDING_MARKERS_FACT, host, args: { step: marker }, is: null }
}

export function markerPresentCheck(host: HostName, marker: MarkerName): Check {
  return { ...markerAbsentCheck(host, marker), is: {} }
}

export function buildOpToMarkHandlersPending(triggeringStep: string, markers: readonly MarkerName[]): Op {
  const runIdPlaceholder = { run: 'id' } as const
  const scriptWords = [runIdPlaceholder, triggeringStep, ...markers]
  return {
    exec: { argv: ['sh', '-c', WRITE_MARKERS_SCRIPT, WRITE_MARKERS_SCRIPT_NAME, ...scriptWords] },
    timeoutSeconds: 30,
  }
}

export function buildOpToClearPendingHandler(host: HostName, marker: MarkerName): Op {
  return {
    exec: { argv: ['sh', '-c', CLEAR_MARKERS_SCRIPT, CLEAR_MARKERS_SCRIPT_NAME, marker] },
    on: host,
    timeoutSeconds: 30,
  }
}

/** Wraps a command so that, on success, it deletes the marker files that record the step as pending. */
export function clearPendingMarkOnSuccess(command: Command, marker: MarkerName): Command {
  const argv = ['sh', '-c', RUN_AND_CLEAR_SCRIPT, RUN_AND_CLEAR_SCRIPT_NAME, marker, ...command.argv]
  return { ...command, argv }
}

/** Removes the wrapper script that tracks pending `onChange` steps. Returns undefined if the command does nothing but that tracking. */
export function stripHandlerBookkeeping(command: Command): Command | undefined {
  const [_sh, _dashC, _script, scriptName, _marker, ...wrappedArgv] = command.argv
  if (scriptName === WRITE_MARKERS_SCRIPT_NAME || scriptName === CLEAR_MARKERS_SCRIPT_NAME) return undefined
  return scriptName === RUN_AND_CLEAR_SCRIPT_NAME ? { ...command, argv: wrappedArgv } : command
}

export function inferHandlerVerb({ run: ops }: Pick<Step, 'run'>): string {
  const scriptArgs = ops.filter(op => 'exec' in op).flatMap(op => listLeadingScriptArgs(op.exec))
  if (scriptArgs.includes('restart')) return 'restart'
  if (scriptArgs.includes('reload-or-restart')) return 'reload'
  return scriptArgs.some(isNameOfRebootMarker) ? 'reboot' : 'run'
}

function listLeadingScriptArgs({ argv }: Command): readonly Value[] {
  const [_sh, _dashC, _script, ...scriptArgs] = argv
  return scriptArgs.slice(0, 3)
}

const isNameOfRebootMarker = (arg: Value): boolean => typeof arg === 'string' && arg.endsWith('+boot')
