import type { Check, Command, HostName, Op, Step } from './step.ts'

/**
 * `onChange` is implemented with marker files on the hosts, called notes.
 * Before a step changes anything, it writes a note for each step that it triggers.
 * The triggered step deletes its notes when done.
 * A pending restart therefore survives a crash of runbook, and is seen from any machine.
 * A note is the file `STEP/CAUSE` under /var/lib/runbook/owed (root) or ~/.runbook/owed, and contains the id of
 * the run.
 */

/**
 * Names the marker files that record a pending `onChange` step on one host, such as 'dtr-ha/time-service@w1'.
 * For a reboot the name ends in '+boot', and the files are kept in /run, which every reboot clears.
 */
export type NoteName = string

/** Name of the host query that lists the marker files of a pending `onChange` step. */
export const OWED_FACT = 'step.owed'

/**
 * Shell code that sets `runbook_owed` to the folder for `onChange` marker files: under /var/lib/runbook if the
 * user owns that, else under the home folder.
 */
export const SET_NOTES_FOLDER =
  'runbook_owed=$HOME/.runbook/owed; [ ! -O /var/lib/runbook ] || runbook_owed=/var/lib/runbook/owed'
export const REBOOT_NOTES_FOLDER = '/run/runbook/owed'

/**
 * Writes the marker files of pending `onChange` steps.
 * An existing file is kept, so that it names the run that first triggered the step.
 */
const WRITE_NOTE_SCRIPT = `${SET_NOTES_FOLDER}
run=$1 cause=$2
shift 2
umask 077
for step do
  case $step in *+boot) folder=${REBOOT_NOTES_FOLDER}/$step ;; *) folder=$runbook_owed/$step ;; esac
  mkdir -p "$folder" && { [ -s "$folder/$cause" ] || echo "$run" >"$folder/$cause"; } || exit
done`
export const WRITE_NOTE_SCRIPT_NAME = 'runbook-owed-note'

const CLEAR_NOTES_SCRIPT = `${SET_NOTES_FOLDER}
rm -rf -- "$runbook_owed/$1"`
export const CLEAR_NOTES_SCRIPT_NAME = 'runbook-owed-forget'

const RUN_AND_CLEAR_SCRIPT = `${SET_NOTES_FOLDER}
runbook_owed=$runbook_owed/$1
shift
"$@" || exit
rm -rf -- "$runbook_owed"`
export const RUN_AND_CLEAR_SCRIPT_NAME = 'runbook-owed-once'

export function noNotePendingCheck(host: HostName, step: NoteName): Check {
  return { fact: OWED_FACT, host, args: { step }, is: null }
}

export function notePendingCheck(host: HostName, step: NoteName): Check {
  return { ...noNotePendingCheck(host, step), is: {} }
}

/** Returns an operation that marks the steps as pending. `cause` names the step that triggers them. */
export function writeNotesOp(cause: string, steps: readonly NoteName[]): Op {
  return {
    exec: { argv: ['sh', '-c', WRITE_NOTE_SCRIPT, WRITE_NOTE_SCRIPT_NAME, { run: 'id' }, cause, ...steps] },
    timeoutSeconds: 30,
  }
}

/** Returns an operation that deletes the marker files of a pending `onChange` step on the host `on`. */
export function clearNotesOp(host: HostName, step: NoteName): Op {
  return {
    exec: { argv: ['sh', '-c', CLEAR_NOTES_SCRIPT, CLEAR_NOTES_SCRIPT_NAME, step] },
    on: host,
    timeoutSeconds: 30,
  }
}

/** Wraps a command so that, on success, it deletes the marker files that record the step as pending. */
export function clearNotesOnSuccess(command: Command, step: NoteName): Command {
  return {
    ...command,
    argv: ['sh', '-c', RUN_AND_CLEAR_SCRIPT, RUN_AND_CLEAR_SCRIPT_NAME, step, ...command.argv],
  }
}

/**
 * Returns the command without the code that maintains `onChange` marker files, or undefined if the command does
 * nothing else.
 */
export function stripNoteHandling(command: Command): Command | undefined {
  switch (command.argv[3]) {
    case WRITE_NOTE_SCRIPT_NAME:
    case CLEAR_NOTES_SCRIPT_NAME:
      return undefined
    case RUN_AND_CLEAR_SCRIPT_NAME:
      return { ...command, argv: command.argv.slice(5) }
    default:
      return command
  }
}

/** Returns the verb that plans show for a pending step: 'restart', 'reload', 'reboot' or 'run'. */
export function describePendingAction({ run }: Pick<Step, 'run'>): string {
  const words = run.flatMap(op => ('exec' in op ? op.exec.argv.slice(3, 6) : []))
  if (words.includes('restart')) return 'restart'
  if (words.includes('reload-or-restart')) return 'reload'
  return words.some(word => typeof word === 'string' && word.endsWith('+boot')) ? 'reboot' : 'run'
}
