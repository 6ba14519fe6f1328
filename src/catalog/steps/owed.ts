import type { Exit, Fact } from '../../plan/fact.ts'
import { BOOT_PLACE, FORGET_NAME, NOTE_NAME, ONCE_NAME, OWED_FACT, OWED_PLACE } from '../../plan/owed.ts'
import type { Json } from '../../plan/step.ts'
import type { Estate, Model, Pending } from '../../twin/estate.ts'
import { exit } from '../os/model.ts'
import { textArg } from '../os/text.ts'
import { scriptOf } from './action.ts'

const LIST = `${OWED_PLACE}
case $1 in *+boot) runbook_owed=${BOOT_PLACE} ;; esac
for note in "$runbook_owed/$1"/*; do
  [ -f "$note" ] || continue
  read -r run <"$note"
  echo "\${note##*/} $run"
done
echo end`
const LIST_NAME = 'runbook-owed-list'

/** Parses `NAME RUN` lines. The last line must be `end`, which proves that the output is complete. */
function linesOf({ code, stdout }: Exit): { readonly [name: string]: string } | null | undefined {
  const lines = stdout.split('\n')
  if (code !== 0 || lines.at(-2) !== 'end') return undefined
  const notes = lines.slice(0, -2).map(line => line.split(' '))
  return notes.length === 0 ? null : Object.fromEntries(notes.map(([name = '', run = '']) => [name, run]))
}

/** The pending notes of one `onChange` step: for each triggering step, the id of the run that wrote the note. */
export const owedFact: Fact<{ readonly [cause: string]: string }> = {
  name: OWED_FACT,
  about:
    'Whether the step args {step} is owed on this host (PLAYBOOK/STEP@HOST): null, or the run that left the note by the name of the step that changed something.',
  scope: 'host',
  quick: true,
  probe: args => ({ argv: ['sh', '-c', LIST, LIST_NAME, textArg(args, 'step')] }),
  parse: linesOf,
  shellCheck: (_, is: Json) =>
    is === null ? { holds: '0|end|*', known: ['0|*end|*', ''], quick: true } : undefined,
}

const ALL = `${OWED_PLACE}
for note in "$runbook_owed/$1"/*/* "${BOOT_PLACE}/$1"/*/*; do
  [ -f "$note" ] || continue
  read -r run <"$note"
  note=\${note%/*}
  echo "\${note##*/} $run"
done
echo end`
const ALL_NAME = 'runbook-owed-all'

/** The id of the run that wrote each note, by the name of the pending step. */
export type Notes = { readonly [step: string]: string }

/** All pending notes of a playbook on a host. Used to find the notes of steps that were renamed or deleted. */
export const notesFact: Fact<Notes> = {
  name: 'step.notes',
  about:
    'All that is owed on this host to steps of the playbook args {playbook}: null, or the run that left the note by STEP@HOST.',
  scope: 'host',
  quick: true,
  probe: args => ({ argv: ['sh', '-c', ALL, ALL_NAME, textArg(args, 'playbook')] }),
  parse: linesOf,
}

/** Volatile variant of `notesFact`, for playbooks that no longer have any `onChange`. */
export const oldNotesFact: Fact<Notes> = { ...notesFact, name: 'step.oldNotes', volatile: true }

function folderOf(step: string): string {
  return `${step.endsWith('+boot') ? BOOT_PLACE : '/var/lib/runbook/owed'}/${step}`
}

export function noteOnTwin(estate: Estate, host: string, step: string, cause: string, run: string): void {
  const files = estate.hosts[host]?.files ?? {}
  files[`${folderOf(step)}/${cause}`] ??= { content: `${run}\n`, mode: '0600' }
}

export function settle(estate: Estate, host: string, step: string): void {
  const files = estate.hosts[host]?.files ?? {}
  for (const path of Object.keys(files))
    if (path.startsWith(`${folderOf(step)}/`)) Reflect.deleteProperty(files, path)
}

/** Calls `onSuccess` when a simulated command exits with 0, either now or when it finishes later. */
export function afterwards(
  result: Exit | Pending | undefined,
  estate: Estate,
  onSuccess: (estate: Estate) => void,
): Exit | Pending | undefined {
  const handleExit = (finished: Exit, now: Estate): Exit => {
    if (finished.code === 0) onSuccess(now)
    return finished
  }
  if (result === undefined) return undefined
  return 'finish' in result
    ? { ...result, finish: now => handleExit(result.finish(now), now) }
    : handleExit(result, estate)
}

export const answerOwed: Model = (line, host, estate, within) => {
  const script = scriptOf(line)
  const [first = '', second = '', ...rest] = script?.words ?? []
  switch (script?.name) {
    case LIST_NAME:
    case ALL_NAME: {
      const isAll = script.name === ALL_NAME
      const folders = [folderOf(first), ...(isAll ? [folderOf('+boot').replace('+boot', first)] : [])]
      const notes = Object.entries(estate.hosts[host]?.files ?? {})
        .filter(([path]) => folders.some(folder => path.startsWith(`${folder}/`)))
        .map(([path, { content }]) => `${path.split('/').at(isAll ? -2 : -1) ?? ''} ${content}`)
      return exit(0, `${notes.join('')}end\n`)
    }
    case NOTE_NAME:
      for (const step of rest) noteOnTwin(estate, host, step, second, first)
      return exit(0)
    case FORGET_NAME:
      settle(estate, host, first)
      return exit(0)
    case ONCE_NAME:
      return afterwards(within?.({ ...line, argv: [second, ...rest] }), estate, now => {
        settle(now, host, first)
      })
    default:
      return undefined
  }
}
