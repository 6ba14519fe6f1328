import { exit } from '../../os/exit.ts'
import { createScriptProbe, parseScriptCall } from '../../os/scriptCall.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Fact } from '../../plan/fact.ts'
import {
  REBOOT_MARKER_FOLDER,
  CLEAR_MARKERS_SCRIPT_NAME,
  WRITE_MARKERS_SCRIPT_NAME,
  RUN_AND_CLEAR_SCRIPT_NAME,
  PENDING_MARKERS_FACT,
  SET_MARKER_FOLDER,
} from '../../plan/markers.ts'
import type { Simulation, Simulator, PendingCommand } from '../../simulator/simulation.ts'

const LIST_SCRIPT = `${SET_MARKER_FOLDER}
case $1 in *+boot) runbook_owed=${REBOOT_MARKER_FOLDER} ;; esac
for note in "$runbook_owed/$1"/*; do
  [ -f "$note" ] || continue
  read -r run <"$note"
  echo "\${note##*/} $run"
done
echo end`
const LIST_SCRIPT_NAME = 'runbook-owed-list'

/** Parses `NAME RUN` lines. The last line must be `end`, which proves that the output is complete. */
function parseRunIdsByName({ code, stdout }: Exit): { readonly [name: string]: string } | null | undefined {
  const lines = stdout.split('\n')
  const isOutputComplete = code === 0 && lines.at(-2) === 'end'
  if (!isOutputComplete) return undefined
  const markers = lines.slice(0, -2).map(line => line.split(' '))
  return markers.length === 0
    ? null
    : Object.fromEntries(markers.map(([name = '', runId = '']) => [name, runId]))
}

/**
 * Matches the name (STEP@HOST) of the folder that marks an `onChange` step as pending. We validate the names that a host reports,
 * because we may later send such a name back to the host as a folder to delete.
 */
const HANDLER_FOLDER = /^[\w.-]*@\w[\w.-]*(\+boot)?$/

/** Lists the steps that have triggered one `onChange` handler, each with the id of the run in which it did so. */
export const pendingMarkersFact: Fact<{ readonly [cause: string]: string }> = {
  name: PENDING_MARKERS_FACT,
  about:
    'Whether the `onChange` step args {step} (PLAYBOOK/STEP@HOST) is pending on this host: null, or a map from each step that triggered it to the run in which that happened.',
  scope: 'host',
  quick: true,
  probe: createScriptProbe(LIST_SCRIPT, LIST_SCRIPT_NAME, ['step']),
  parse: parseRunIdsByName,
  shellCheck: (_, is) => (is === null ? { holds: '0|end|*', known: ['0|*end|*'], quick: true } : undefined),
}

const LIST_ALL_SCRIPT = `${SET_MARKER_FOLDER}
for note in "$runbook_owed/$1"/*/* "${REBOOT_MARKER_FOLDER}/$1"/*/*; do
  [ -f "$note" ] || continue
  read -r run <"$note"
  note=\${note%/*}
  echo "\${note##*/} $run"
done
echo end`
const LIST_ALL_SCRIPT_NAME = 'runbook-owed-all'

/** The id of the run that triggered each pending `onChange` step, by step name. */
export type PendingMarkers = { readonly [step: string]: string }

/** Lists a playbook's pending `onChange` handlers on a host, to find those that were renamed or deleted since. */
export const pendingHandlersFact: Fact<PendingMarkers> = {
  name: 'step.notes',
  about:
    'All pending `onChange` steps of the playbook args {playbook} on this host: null, or a map from STEP@HOST to the run that triggered the step.',
  scope: 'host',
  quick: true,
  probe: createScriptProbe(LIST_ALL_SCRIPT, LIST_ALL_SCRIPT_NAME, ['playbook']),
  parse(output, _args, _masked, report) {
    const notes = parseRunIdsByName(output)
    if (!notes) return notes
    const badNames = Object.keys(notes).filter(name => !HANDLER_FOLDER.test(name))
    for (const name of badNames) report?.(`the file for the pending step '${name}'`, 'has an unexpected name')
    return Object.fromEntries(Object.entries(notes).filter(([name]) => !badNames.includes(name)))
  },
}

/**
 * Finds `onChange` handlers that are still pending on a host, although the playbook no longer has any handlers.
 * The result does not affect the plan's digest.
 */
export const leftoverHandlersFact: Fact<PendingMarkers> = {
  ...pendingHandlersFact,
  name: 'step.oldNotes',
  volatile: true,
}

function markerFolder(step: string): string {
  return `${step.endsWith('+boot') ? REBOOT_MARKER_FOLDER : '/var/lib/runbook/owed'}/${step}`
}

export function markSimulatedHandlerPending(
  simulation: Simulation,
  host: string,
  marker: string,
  triggeringStep: string,
  runId: string,
): void {
  const files = simulation.hosts[host]?.files ?? {}
  files[`${markerFolder(marker)}/${triggeringStep}`] ??= { content: `${runId}\n`, mode: '0600' }
}

function clearSimulatedPendingHandler(simulation: Simulation, host: string, marker: string): void {
  const files = simulation.hosts[host]?.files ?? {}
  for (const path of Object.keys(files))
    if (path.startsWith(`${markerFolder(marker)}/`)) Reflect.deleteProperty(files, path)
}

export function clearSimulatedHandlerOnSuccess(
  result: Exit | PendingCommand | undefined,
  simulation: Simulation,
  host: string,
  marker: string,
): Exit | PendingCommand | undefined {
  const handleExit = (exitStatus: Exit, currentState: Simulation): Exit => {
    if (exitStatus.code === 0) clearSimulatedPendingHandler(currentState, host, marker)
    return exitStatus
  }
  if (result === undefined) return undefined
  return 'finish' in result
    ? { ...result, finish: currentState => handleExit(result.finish(currentState), currentState) }
    : handleExit(result, simulation)
}

export const simulateMarkerCommands: Simulator = (line, host, simulation, within) => {
  const script = parseScriptCall(line)
  const [first = '', second = '', ...rest] = script?.args ?? []
  switch (script?.name) {
    case LIST_SCRIPT_NAME:
    case LIST_ALL_SCRIPT_NAME: {
      const isAll = script.name === LIST_ALL_SCRIPT_NAME
      const folders = [markerFolder(first), ...(isAll ? [`${REBOOT_MARKER_FOLDER}/${first}`] : [])]
      const notes = Object.entries(simulation.hosts[host]?.files ?? {})
        .filter(([path]) => folders.some(folder => path.startsWith(`${folder}/`)))
        .map(([path, { content }]) => `${path.split('/').at(isAll ? -2 : -1) ?? ''} ${content}`)
      return exit(0, `${notes.join('')}end\n`)
    }
    case WRITE_MARKERS_SCRIPT_NAME:
      for (const step of rest) markSimulatedHandlerPending(simulation, host, step, second, first)
      return exit(0)
    case CLEAR_MARKERS_SCRIPT_NAME:
      clearSimulatedPendingHandler(simulation, host, first)
      return exit(0)
    case RUN_AND_CLEAR_SCRIPT_NAME: {
      const result = within?.({ ...line, argv: [second, ...rest] })
      return clearSimulatedHandlerOnSuccess(result, simulation, host, first)
    }
    default:
      return undefined
  }
}
