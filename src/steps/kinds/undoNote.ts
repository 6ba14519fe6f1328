import { digest } from '../../plan/canonical.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Change, HostName, Json } from '../../plan/step.ts'
import { exit } from '../../catalog/os/model.ts'
import { textArg } from '../../catalog/os/text.ts'
import { type CommandSimulator, parseScriptCall, scriptOp } from '../stepKind.ts'
import { editStepState, readStepState } from './simulatedState.ts'

/**
 * Shell functions for undo notes.
 * An undo note is a folder on the host where a step saves the state that it replaces, for `rollback`.
 * - `open_note NAME` sets `$note` to the folder.
 * - `begin_note NAME` also discards the step's previous note, unless that attempt was interrupted before `end_note`.
 */
export const NOTE_FUNCTIONS = `open_note() { note=$HOME/.runbook/undo/$1; [ ! -O /var/lib/runbook ] || note=/var/lib/runbook/undo/$1; }
begin_note() {
  open_note "$1"
  [ -e "$note/unfinished" ] || { rm -rf -- "\${note%/*}" && (umask 077 && mkdir -p -- "$note") && : >"$note/unfinished"; }
}
end_note() { rm -f -- "$note/unfinished"; }`

const LOOK_SCRIPT_NAME = 'runbook-step-undoable'
const UNDO_SCRIPT_NAME = 'runbook-step-undo'
const LOOK_SCRIPT = `${NOTE_FUNCTIONS}
open_note "$1"
if [ -d "$note" ]; then echo yes; else echo no; fi`

export const undoableFact: Fact<boolean> = {
  name: 'step.undoable',
  about:
    'Whether the host has the undo note args {note}, from which a step can be rolled back: true or false.',
  scope: 'host',
  probe: args => ({ argv: ['sh', '-c', LOOK_SCRIPT, LOOK_SCRIPT_NAME, textArg(args, 'note')] }),
  parse: ({ code, stdout }) => (code === 0 && /^(yes|no)\n$/.test(stdout) ? stdout === 'yes\n' : undefined),
}

/**
 * Returns the name of the folder in which a step saves state for a rollback.
 * A host keeps only the latest change per step and subject.
 */
export function nameUndoNote(slug: string, subject: string, wanted: Json): string {
  return `${digest([slug, subject]).slice(0, 12)}/${digest(wanted).slice(0, 8)}`
}

/**
 * Builds a step's rollback.
 * `restore` is shell code that reads the saved state from the folder `$note`, and must exit on failure.
 */
export function buildUndo(host: HostName, note: string, restore: string, args: readonly string[]): Change {
  const script = `${NOTE_FUNCTIONS}\nopen_note "$1"\nshift\n[ -d "$note" ] || exit 0\n${restore}\nrm -rf -- "\${note%/*}"`
  return {
    goal: [{ fact: undoableFact.name, host, args: { note }, is: false }],
    run: [scriptOp(script, UNDO_SCRIPT_NAME, [note, ...args], 600)],
    withinSeconds: 5,
  }
}

export const simulateUndo: CommandSimulator = (line, host, estate) => {
  const script = parseScriptCall(line)
  const [name = ''] = script?.words ?? []
  const note = readStepState(estate, host).undo?.[name]
  if (script?.name === LOOK_SCRIPT_NAME) return exit(0, note === undefined ? 'no\n' : 'yes\n')
  if (script?.name !== UNDO_SCRIPT_NAME) return undefined
  const state = editStepState(estate, host)
  const files = estate.hosts[host]?.files ?? {}
  for (const [path, file] of Object.entries(note?.files ?? {}))
    if (file === null) Reflect.deleteProperty(files, path)
    else files[path] = file
  Object.assign(state.owners, note?.owners)
  if (note?.firewall !== undefined) state.firewall = { ...state.firewall, ...note.firewall }
  Reflect.deleteProperty(state.undo ?? {}, name)
  return exit(0)
}
