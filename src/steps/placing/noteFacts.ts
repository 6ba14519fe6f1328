import type { Exit, Fact } from '../../plan/fact.ts'
import {
  REBOOT_NOTES_FOLDER,
  CLEAR_NOTES_SCRIPT_NAME,
  WRITE_NOTE_SCRIPT_NAME,
  RUN_AND_CLEAR_SCRIPT_NAME,
  OWED_FACT,
  SET_NOTES_FOLDER,
} from '../../plan/owed.ts'
import type { Json } from '../../plan/step.ts'
import type { Estate, CommandModel, PendingCommand } from '../../twin/estate.ts'
import { exit } from '../../catalog/os/model.ts'
import { scriptProbe, parseScriptCall } from '../kinds/scripts.ts'

const LIST_SCRIPT = `${SET_NOTES_FOLDER}
case $1 in *+boot) runbook_owed=${REBOOT_NOTES_FOLDER} ;; esac
for note in "$runbook_owed/$1"/*; do
  [ -f "$note" ] || continue
  read -r run <"$note"
  echo "\${note##*/} $run"
done
echo end`
const LIST_SCRIPT_NAME = 'runbook-owed-list'

/** Parses `NAME RUN` lines. The last line must be `end`, which proves that the output is complete. */
function parseMarkerList({ code, stdout }: Exit): { readonly [name: string]: string } | null | undefined {
  const lines = stdout.split('\n')
  if (code !== 0 || lines.at(-2) !== 'end') return undefined
  const markers = lines.slice(0, -2).map(line => line.split(' '))
  return markers.length === 0
    ? null
    : Object.fromEntries(markers.map(([name = '', runId = '']) => [name, runId]))
}

/** Lists the steps that have triggered one `onChange` handler, each with the id of the run in which it did so. */
export const owedFact: Fact<{ readonly [cause: string]: string }> = {
  name: OWED_FACT,
  about:
    'Whether the step args {step} is owed on this host (PLAYBOOK/STEP@HOST): null, or the run that left the note by the name of the step that changed something.',
  scope: 'host',
  quick: true,
  probe: scriptProbe(LIST_SCRIPT, LIST_SCRIPT_NAME, ['step']),
  parse: parseMarkerList,
  shellCheck: (_, is: Json) =>
    is === null ? { holds: '0|end|*', known: ['0|*end|*', ''], quick: true } : undefined,
}

const LIST_ALL_SCRIPT = `${SET_NOTES_FOLDER}
for note in "$runbook_owed/$1"/*/* "${REBOOT_NOTES_FOLDER}/$1"/*/*; do
  [ -f "$note" ] || continue
  read -r run <"$note"
  note=\${note%/*}
  echo "\${note##*/} $run"
done
echo end`
const LIST_ALL_SCRIPT_NAME = 'runbook-owed-all'

/** The id of the run that triggered each pending `onChange` step, by step name. */
export type PendingNotes = { readonly [step: string]: string }

/** Lists a playbook's pending `onChange` handlers on a host, to find those that were renamed or deleted since. */
export const notesFact: Fact<PendingNotes> = {
  name: 'step.notes',
  about:
    'All that is owed on this host to steps of the playbook args {playbook}: null, or the run that left the note by STEP@HOST.',
  scope: 'host',
  quick: true,
  probe: scriptProbe(LIST_ALL_SCRIPT, LIST_ALL_SCRIPT_NAME, ['playbook']),
  parse: parseMarkerList,
}

/** Finds leftover marker files when a playbook has no `onChange` handlers any more. Not part of the plan's digest. */
export const leftoverNotesFact: Fact<PendingNotes> = { ...notesFact, name: 'step.oldNotes', volatile: true }

function markerFolder(step: string): string {
  return `${step.endsWith('+boot') ? REBOOT_NOTES_FOLDER : '/var/lib/runbook/owed'}/${step}`
}

export function writeSimulatedNote(
  estate: Estate,
  host: string,
  marker: string,
  triggeringStep: string,
  runId: string,
): void {
  const files = estate.hosts[host]?.files ?? {}
  files[`${markerFolder(marker)}/${triggeringStep}`] ??= { content: `${runId}\n`, mode: '0600' }
}

export function clearSimulatedNotes(estate: Estate, host: string, marker: string): void {
  const files = estate.hosts[host]?.files ?? {}
  for (const path of Object.keys(files))
    if (path.startsWith(`${markerFolder(marker)}/`)) Reflect.deleteProperty(files, path)
}

/** Calls `onSuccess` when a simulated command exits with 0, either now or when it finishes later. */
export function afterSuccess(
  result: Exit | PendingCommand | undefined,
  estate: Estate,
  onSuccess: (estate: Estate) => void,
): Exit | PendingCommand | undefined {
  const handleExit = (exitStatus: Exit, currentState: Estate): Exit => {
    if (exitStatus.code === 0) onSuccess(currentState)
    return exitStatus
  }
  if (result === undefined) return undefined
  return 'finish' in result
    ? { ...result, finish: currentState => handleExit(result.finish(currentState), currentState) }
    : handleExit(result, estate)
}

export const simulateNotes: CommandModel = (line, host, estate, within) => {
  const script = parseScriptCall(line)
  const [first = '', second = '', ...rest] = script?.args ?? []
  switch (script?.name) {
    case LIST_SCRIPT_NAME:
    case LIST_ALL_SCRIPT_NAME: {
      const isAll = script.name === LIST_ALL_SCRIPT_NAME
      const folders = [markerFolder(first), ...(isAll ? [markerFolder('+boot').replace('+boot', first)] : [])]
      const notes = Object.entries(estate.hosts[host]?.files ?? {})
        .filter(([path]) => folders.some(folder => path.startsWith(`${folder}/`)))
        .map(([path, { content }]) => `${path.split('/').at(isAll ? -2 : -1) ?? ''} ${content}`)
      return exit(0, `${notes.join('')}end\n`)
    }
    case WRITE_NOTE_SCRIPT_NAME:
      for (const step of rest) writeSimulatedNote(estate, host, step, second, first)
      return exit(0)
    case CLEAR_NOTES_SCRIPT_NAME:
      clearSimulatedNotes(estate, host, first)
      return exit(0)
    case RUN_AND_CLEAR_SCRIPT_NAME:
      return afterSuccess(within?.({ ...line, argv: [second, ...rest] }), estate, now => {
        clearSimulatedNotes(now, host, first)
      })
    default:
      return undefined
  }
}
