import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import { scriptOp, createScriptProbe, parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import { digest } from '../../plan/canonical.ts'
import type { Fact } from '../../plan/fact.ts'
import { ITEM_NAME_PREFIX } from '../../plan/itemValues.ts'
import type { Change, HostName, Json } from '../../plan/step.ts'
import { getMutableSimulatedHostState, readSimulatedHostState } from './simulatedState.ts'
import type { HostContext } from './stepKind.ts'

export const UNDO_RECORD_FUNCTIONS = embedScript('steps/kinds/undoRecord.sh')

const CHECK_SCRIPT_NAME = 'runbook-step-undoable'
const UNDO_SCRIPT_NAME = 'runbook-step-undo'
const CHECK_SCRIPT = `${UNDO_RECORD_FUNCTIONS}
open_note "$1"
if [ -d "$note" ]; then echo yes; else echo no; fi`

export const undoableFact: Fact<boolean> = {
  name: 'step.undoable',
  about: 'Whether the host has the saved data args {note} that is needed to roll a step back: true or false.',
  scope: 'host',
  probe: createScriptProbe(CHECK_SCRIPT, CHECK_SCRIPT_NAME, ['note']),
  parse: ({ code, stdout }) => (code === 0 && /^(yes|no)\n$/.test(stdout) ? stdout === 'yes\n' : undefined),
}

/** Returns the name of the folder in which a step saves the host's old state for a rollback. */
export function nameUndoRecord(slug: string, subject: string, wanted: Json): string {
  return `${digest([slug, subject]).slice(0, 12)}/${digest(wanted).slice(0, 8)}`
}

/** Names the record that a step saves for a rollback. Loop items need separate names, or they would overwrite each other. */
export function nameUndoRecordOfStep({ slug, read }: HostContext, subject: string, wanted: Json): string {
  return (read.scope.loop ? ITEM_NAME_PREFIX : '') + nameUndoRecord(slug, subject, wanted)
}

const OPEN_RECORD_OR_EXIT = `${UNDO_RECORD_FUNCTIONS}\nopen_note "$1"\nshift\n[ -d "$note" ] || exit 0`
const DELETE_RECORD = 'rm -rf -- "${note%/*}"'

/** Builds a step's rollback. `restoreScript` reads the saved state from the folder `$note`, and must exit on failure. */
export function buildRollbackFromUndoRecord(
  host: HostName,
  recordName: string,
  restoreScript: string,
  args: readonly string[],
): Change {
  const script = [OPEN_RECORD_OR_EXIT, restoreScript, DELETE_RECORD].join('\n')
  const recordIsDeleted = { fact: undoableFact.name, host, args: { note: recordName }, is: false }
  return {
    goal: [recordIsDeleted],
    run: [scriptOp(script, UNDO_SCRIPT_NAME, [recordName, ...args], 600)],
    withinSeconds: 5,
  }
}

export const simulateUndo: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  const [name = ''] = script?.args ?? []
  const undoRecord = readSimulatedHostState(simulation, host).undo?.[name]
  if (script?.name === CHECK_SCRIPT_NAME) return exit(0, undoRecord === undefined ? 'no\n' : 'yes\n')
  if (script?.name !== UNDO_SCRIPT_NAME) return undefined
  const state = getMutableSimulatedHostState(simulation, host)
  const files = simulation.hosts[host]?.files ?? {}
  for (const [path, file] of Object.entries(undoRecord?.files ?? {}))
    if (file === null) Reflect.deleteProperty(files, path)
    else files[path] = file
  Object.assign(state.owners, undoRecord?.owners)
  if (undoRecord?.firewall !== undefined) state.firewall = { ...state.firewall, ...undoRecord.firewall }
  if (undoRecord?.createdGroup !== undefined)
    Reflect.deleteProperty(state.groups ?? {}, undoRecord.createdGroup)
  Reflect.deleteProperty(state.undo ?? {}, name)
  return exit(0)
}
