import type { Check, Command, HostName, Op, Step } from './step.ts'

/**
 * `onChange` is implemented with marker files on the hosts, so that a pending restart survives a crash of runbook.
 * Before a step changes anything, it writes a marker for each handler that it triggers; the handler deletes its markers.
 * A marker is the file `HANDLER/CAUSE` under /var/lib/runbook/owed or ~/.runbook/owed, and contains the id of the run.
 */

/**
 * Names the marker files that record a pending `onChange` step on one host, such as 'dtr-ha/time-service@w1'.
 * For a reboot the name ends in '+boot', and the files are kept in /run, which every reboot clears.
 */
export type MarkerName = string

/** Name of the host query that lists the marker files of a pending `onChange` step. */
export const PENDING_MARKERS_FACT = 'step.owed'

/** Shell code that picks the folder for `onChange` marker files: in /var/lib/runbook for its owner, else in $HOME. */
export const SET_MARKER_FOLDER =
  'runbook_owed=$HOME/.runbook/owed; [ ! -O /var/lib/runbook ] || runbook_owed=/var/lib/runbook/owed'
export const REBOOT_MARKER_FOLDER = '/run/runbook/owed'

/** Marks `onChange` handlers as pending. An existing marker file is kept, because it names the first triggering run. */
const WRITE_MARKERS_SCRIPT = `${SET_MARKER_FOLDER}
run=$1 cause=$2
shift 2
umask 077
for step do
  case $step in *+boot) folder=${REBOOT_MARKER_FOLDER}/$step ;; *) folder=$runbook_owed/$step ;; esac
  mkdir -p "$folder" && { [ -s "$folder/$cause" ] || echo "$run" >"$folder/$cause"; } || exit
done`
export const WRITE_MARKERS_SCRIPT_NAME = 'runbook-owed-note'

const CLEAR_MARKERS_SCRIPT = `${SET_MARKER_FOLDER}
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

export function writeMarkerFilesOp(triggeringStep: string, markers: readonly MarkerName[]): Op {
  const scriptArgs = [{ run: 'id' } as const, triggeringStep, ...markers]
  return {
    exec: { argv: ['sh', '-c', WRITE_MARKERS_SCRIPT, WRITE_MARKERS_SCRIPT_NAME, ...scriptArgs] },
    timeoutSeconds: 30,
  }
}

export function deleteMarkerFilesOp(host: HostName, marker: MarkerName): Op {
  return {
    exec: { argv: ['sh', '-c', CLEAR_MARKERS_SCRIPT, CLEAR_MARKERS_SCRIPT_NAME, marker] },
    on: host,
    timeoutSeconds: 30,
  }
}

/** Wraps a command so that, on success, it deletes the marker files that record the step as pending. */
export function deleteMarkersOnSuccess(command: Command, marker: MarkerName): Command {
  return {
    ...command,
    argv: ['sh', '-c', RUN_AND_CLEAR_SCRIPT, RUN_AND_CLEAR_SCRIPT_NAME, marker, ...command.argv],
  }
}

/** Unwraps a command from its `onChange` bookkeeping. Returns undefined if the command is only bookkeeping. */
export function stripMarkerBookkeeping(command: Command): Command | undefined {
  const [, , , scriptName, , ...wrappedArgv] = command.argv
  if (scriptName === WRITE_MARKERS_SCRIPT_NAME || scriptName === CLEAR_MARKERS_SCRIPT_NAME) return undefined
  return scriptName === RUN_AND_CLEAR_SCRIPT_NAME ? { ...command, argv: wrappedArgv } : command
}

export function describePendingAction({ run }: Pick<Step, 'run'>): string {
  const scriptArgs = run.flatMap(op => ('exec' in op ? op.exec.argv.slice(3, 6) : []))
  if (scriptArgs.includes('restart')) return 'restart'
  if (scriptArgs.includes('reload-or-restart')) return 'reload'
  return scriptArgs.some(arg => typeof arg === 'string' && arg.endsWith('+boot')) ? 'reboot' : 'run'
}
