import { isPlaybookAction } from '../plan/effects.ts'
import { showCommand, showOp } from '../plan/show.ts'
import type { Op, Step, Value } from '../plan/step.ts'
import { getRemarkKey } from '../plan/stepRemark.ts'
import { escapeForDisplay, escapeToOneLine } from '../plan/visible.ts'
import { type FileChange, listFileChanges } from './fileChange.ts'
import { pluralize } from './layout.ts'
import { HIDDEN_LINE } from './masked.ts'
import { isCheck } from './outline.ts'
import type { PlanReport } from './planReport.ts'

/** A note, command or diff that is printed below a step's title. The text is already escaped for display. */
export interface Detail {
  readonly type: 'note' | 'command' | 'diff'
  readonly text: string
}

/** Lists what a reviewer needs to see of a step: its goal, the user-written commands, and the file diffs. */
export function listChangeDetails(report: PlanReport, step: Step, withContext: boolean): readonly Detail[] {
  const commands = (report.describer?.playbookCommands(step) ?? []).map(({ label, command }): Detail => ({
    type: 'command',
    text: `${label} ${showCommand(command)}`,
  }))
  if (isCheck(step)) return commands
  const files = listLastChangePerFile(report, step)
  const diffed = new Set(files.map(({ path }) => path))
  // For files that runbook generates itself, show only the name and not the content.
  const generated = isPlaybookAction(step)
    ? []
    : files.filter(file => file.isNew || (file.diff === '' && file.note !== undefined))
  const generatedNames = generated.map(file => formatFileNameWithSourceOrSize(report, step, file))
  const goal = report.describer?.goalLines(step, report.facts, diffed) ?? []
  return [
    ...goal.map(line => createNote(escapeToOneLine(line))),
    ...listPrompts(step),
    ...listStepNotesAndHostRemark(report, step),
    ...commands,
    ...(generated.length === 0 ? [] : [createNote(`writes ${generatedNames.join(', ')}`)]),
    ...files
      .filter(file => !generated.includes(file))
      .flatMap(file => describeFileChange(report, step, file, withContext)),
  ]
}

/** Lists a step's prompts. The `confirm` question is omitted, because the step's notes already show it. */
function listPrompts({ kind, run }: Step): readonly Detail[] {
  if (kind !== 'step.manual' && kind !== 'step.pause') return []
  return run.filter(op => 'ask' in op).map(({ ask }) => createNote(escapeToOneLine(`asks: ${ask}`)))
}

/** The folder on each host that holds runbook's own marker files and temporary files. */
const BOOKKEEPING_FOLDER = '/var/lib/runbook/'

/** Keeps only the last write of each file. A step may write a file twice, for example to drain and then re-enable a host. */
function listLastChangePerFile(
  { present: currentFiles = new Map() }: PlanReport,
  step: Step,
): readonly FileChange[] {
  const files = listFileChanges(step, currentFiles)
  if (isPlaybookAction(step)) return files
  const lastByName = new Map(files.map(file => [`${file.host}:${file.path}`, file]))
  return [...lastByName.values()].filter(({ path }) => !path.startsWith(BOOKKEEPING_FOLDER))
}

/** Lists every command and file change of a step. Long shell scripts are collected in `programs`, to be printed once. */
export function listCommandsAndDiffs(
  report: PlanReport,
  step: Step,
  programs: ShellPrograms,
): readonly Detail[] {
  return [
    ...step.run.map((op): Detail => {
      const host = 'on' in op && op.on !== step.host ? `(on ${op.on}) ` : ''
      const shown = host + showOp(programs.replaceByName(op))
      return 'exec' in op ? { type: 'command', text: shown } : createNote(shown)
    }),
    ...listStepNotesAndHostRemark(report, step),
    ...listFileChanges(step, report.present ?? new Map()).flatMap(file =>
      describeFileChange(report, step, file, true),
    ),
  ]
}

function listStepNotesAndHostRemark(report: PlanReport, step: Step): readonly Detail[] {
  const { present: textsReadFromHosts } = report
  const remarkFromHost = textsReadFromHosts?.get(getRemarkKey(step))
  const notes = [...(step.notes ?? []), remarkFromHost].filter(note => typeof note === 'string')
  return notes.map(note => createNote(escapeToOneLine(note)))
}

function createNote(text: string): Detail {
  return { type: 'note', text }
}

function formatFileName(step: Step, { path, host }: FileChange): string {
  return escapeToOneLine(host === step.host ? path : `${path} on ${host}`)
}

function formatFileNameWithSourceOrSize(report: PlanReport, step: Step, file: FileChange): string {
  if (file.source !== undefined) return `${formatFileName(step, file)} (from ${escapeToOneLine(file.source)})`
  if (file.isNew && file.note !== undefined && !isAssumedNew(report, file))
    return `${formatFileName(step, file)} (${file.note})`
  return `${formatFileName(step, file)}${file.added > 1 ? ` (${file.added} lines)` : ''}`
}

/** True if a file appears to be new only because the plan was made offline and assumes freshly installed hosts. */
function isAssumedNew({ level, after }: PlanReport, { isNew }: FileChange): boolean {
  return isNew && level === 'offline' && after === undefined
}

function describeFileChange(
  report: PlanReport,
  step: Step,
  file: FileChange,
  withContext: boolean,
): readonly Detail[] {
  const lineCounts = file.isNew ? `new, ${pluralize(file.added, 'line')}` : `+${file.added} -${file.removed}`
  const size = file.diff === '' ? [] : [lineCounts]
  const remarks = [...size, ...(file.note === undefined || isAssumedNew(report, file) ? [] : [file.note])]
  // A built-in step may rewrite a file with identical content. Omit that file, because there is nothing to review.
  if (remarks.length === 0 && !isPlaybookAction(step)) return []
  const heading = createNote(`${formatFileName(step, file)}: ${remarks.join(', ') || 'same text'}`)
  return file.diff === ''
    ? [heading]
    : [heading, { type: 'diff', text: stripDiffHeaders(file.diff, withContext) }]
}

/** Removes the headers of a unified diff. If context lines are shown, separates the hunks with '...'. */
function stripDiffHeaders(diff: string, withContext: boolean): string {
  const lines = diff.split('\n').slice(3)
  const text = withContext
    ? lines.map(line => (line.startsWith('@@') ? ' ...' : line)).join('\n')
    : lines.filter(line => /^[+\\-]/.test(line)).join('\n')
  return text.replaceAll(
    REPEATED_HIDDEN_LINE,
    (repeated, sign: string) => `${sign}(${repeated.split('\n').length} hidden lines)`,
  )
}

const REPEATED_HIDDEN_LINE = new RegExp(
  `^([-+ ])${RegExp.escape(HIDDEN_LINE)}(?:\\n\\1${RegExp.escape(HIDDEN_LINE)})+$`,
  'gm',
)

interface ShellProgram {
  /** The script's name. Different scripts with the same name get the suffixes '.2', '.3' and so on. */
  readonly name: string
  readonly text: string
}

/** Collects the built-in shell scripts, so that a printed plan shows each script once and otherwise only its name. */
export class ShellPrograms {
  readonly #programs = new Map<string, ShellProgram>()
  readonly #countsByName = new Map<string, number>()

  /** Shortens a command for display by replacing each inline shell script with the script's name. */
  replaceByName(op: Op): Op {
    if (!('exec' in op)) return op
    const argv: Value[] = []
    for (const word of op.exec.argv) {
      const [shell, flag, text] = argv.slice(-3)
      const isName = typeof word === 'string' && /^runbook-[\w-]+$/.test(word)
      if (isName && shell === 'sh' && flag === '-c' && typeof text === 'string')
        argv.splice(-3, 3, this.#register(word, text))
      else argv.push(word)
    }
    return { ...op, exec: { ...op.exec, argv } }
  }

  list(): readonly ShellProgram[] {
    return [...this.#programs.values()]
  }

  #register(name: string, text: string): string {
    const registered = this.#programs.get(`${name} ${text}`)
    if (registered !== undefined) return registered.name
    const count = (this.#countsByName.get(name) ?? 0) + 1
    const unique = count === 1 ? name : `${name}.${count}`
    this.#countsByName.set(name, count)
    this.#programs.set(`${name} ${text}`, { name: unique, text: escapeForDisplay(text) })
    return unique
  }
}
