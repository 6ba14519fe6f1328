import { createTwoFilesPatch } from 'diff'
import { isObject } from '../plan/check.ts'
import { isFact } from '../plan/fact.ts'
import type { Check, Op, Step, Value } from '../plan/step.ts'
import { escapeForDisplay } from '../plan/visible.ts'
import { pluralize } from './layout.ts'
import { countHiddenChanges, HIDDEN_LINE, maskSecrets, maskOldText } from './masked.ts'
import { showFileContent } from './secretFile.ts'

export interface FileChange {
  readonly step: string
  readonly host: string
  readonly path: string
  readonly mode?: string
  /** True if the file does not exist yet, or if its old content is unknown. */
  readonly isNew: boolean
  readonly added: number
  readonly removed: number
  /** Unified diff with secrets masked. Empty if the content is unchanged or not shown. */
  readonly diff: string
  /** Path of the local file that the step copies to the host. */
  readonly source?: string
  /** Explains why the diff is missing or incomplete. */
  readonly note?: string
}

/**
 * Current contents of files on the hosts. There are two kinds of entries:
 * - `host:path` maps to the file's text, or to null if the file does not exist
 * - the id of a step that edits or copies a file maps to the diff of that file
 */
export type CurrentFiles = ReadonlyMap<string, string | null>

/** Lists the files that a step writes or edits. Secret references are not resolved, so diffs cannot reveal them. */
export function listFileChanges(step: Step, currentFiles: CurrentFiles): readonly FileChange[] {
  return [
    ...step.run.flatMap(op => ('write' in op ? [describeFileWrite(step, op, currentFiles)] : [])),
    ...listFileChangesFromLineEdit(step, currentFiles),
  ]
}

/**
 * For a step that edits one line of a file, returns the check from which we build the diff. Returns undefined if the new line has
 * a secret or a run-time value, because the diff could then reveal an old secret.
 */
export function findLineEditCheck({ goal }: Step): Check | undefined {
  return goal.find(({ fact, args }) => isFact(fact, 'step.line') && isObject(args) && !('value' in args))
}

function listFileChangesFromLineEdit(step: Step, currentFiles: CurrentFiles): readonly FileChange[] {
  const editCheck = findLineEditCheck(step)
  const diff = currentFiles.get(step.id)
  const path = isObject(editCheck?.args) ? editCheck.args['path'] : undefined
  if (editCheck === undefined || typeof path !== 'string' || typeof diff !== 'string') return []
  return [{ step: step.id, host: editCheck.host, path, ...toPatchWithLineCounts(diff) }]
}

/** Returns a unified diff with secrets masked. */
export function diffFileWithSecretsMasked(
  path: string,
  before: string | null,
  after: string,
  hidesOldLines = false,
): string {
  return buildUnifiedDiff(path, before === null, maskOldText(before ?? '', after, hidesOldLines), after, 3)
    .diff
}

/**
 * Returns a diff that reveals nothing of the host's file. It shows only the lines in `ownText`, which come from the playbook. Any
 * other line may contain a secret that our masking misses, even a line that the edit partly changes.
 */
export function diffOwnLinesOnly(
  path: string,
  before: string | null,
  after: string,
  ownText: string,
): string {
  const { diff } = buildUnifiedDiff(path, before === null, maskOldText(before ?? '', after, true), after, 0)
  const ownLines = new Set(escapeForDisplay(maskSecrets(ownText)).split('\n'))
  const hideUnlessOwn = (line: string): string =>
    /^[-+]./s.test(line) && !ownLines.has(line.slice(1)) ? line.charAt(0) + HIDDEN_LINE : line
  const lines = diff.split('\n')
  return [...lines.slice(0, 2), ...lines.slice(2).map(hideUnlessOwn)].join('\n')
}

function describeFileWrite(
  step: Step,
  op: Extract<Op, { write: string }>,
  currentFiles: CurrentFiles,
): FileChange {
  const host = op.on ?? step.host
  const path = op.replaces ?? op.write
  const target = { step: step.id, host, path, mode: op.mode }
  if (isOwnerOnlyMode(op.mode) && isGeneratedWithSecret(step, op.content))
    return { ...target, ...toPatchWithLineCounts(''), note: 'secret content, not shown' }
  if (typeof op.content === 'object' && 'file' in op.content)
    return {
      ...target,
      ...toPatchWithLineCounts(currentFiles.get(step.id) ?? ''),
      source: op.content.file,
      note: escapeForDisplay(`copy of ${op.content.file}, sha256 ${op.content.sha256.slice(0, 12)}`),
    }
  const before = currentFiles.get(`${host}:${path}`)
  const after = showFileContent(op.content)
  if (lastPatch?.path !== path || lastPatch.before !== before || lastPatch.after !== after)
    lastPatch = { path, before, after, patch: buildPatchWithSecretsMasked(path, before, after) }
  return { ...target, ...lastPatch.patch }
}

type Patch = Pick<FileChange, 'isNew' | 'added' | 'removed' | 'diff' | 'note'>

/** Caches the last diff, because consecutive hosts often receive the same file. */
let lastPatch: { path: string; before: string | null | undefined; after: string; patch: Patch } | undefined

function buildPatchWithSecretsMasked(path: string, before: string | null | undefined, after: string): Patch {
  const maskedBefore = maskOldText(before ?? '', after)
  return {
    ...buildUnifiedDiff(path, before === null || before === undefined, maskedBefore, after, 3),
    ...noteWhatDiffDoesNotShow(before, maskedBefore),
  }
}

function buildUnifiedDiff(
  path: string,
  isNew: boolean,
  before: string,
  after: string,
  context: number,
): Patch {
  const oldName = isNew ? '/dev/null' : `a${path}`
  const patch = createTwoFilesPatch(oldName, `b${path}`, before, maskSecrets(after), '', '', { context })
  const diff = patch.split('\n').slice(1).join('\n')
  const hasHunks = diff.includes('\n@@')
  return toPatchWithLineCounts(hasHunks ? escapeForDisplay(diff.trimEnd()) : '')
}

function toPatchWithLineCounts(diff: string): Patch {
  const body = diff.split('\n').slice(2)
  return {
    isNew: diff.startsWith('--- /dev/null'),
    added: body.filter(line => line.startsWith('+')).length,
    removed: body.filter(line => line.startsWith('-')).length,
    diff,
  }
}

function noteWhatDiffDoesNotShow(
  before: string | null | undefined,
  maskedBefore: string,
): Pick<FileChange, 'note'> {
  if (before === undefined) return { note: 'the old content was not read' }
  const { values: secretCount, lines: lineCount } = countHiddenChanges(maskedBefore)
  const notes: string[] = []
  if (secretCount > 0) notes.push(pluralize(secretCount, 'hidden value differs', 'hidden values differ'))
  if (lineCount > 0) notes.push(`${pluralize(lineCount, 'old line')} not shown`)
  return notes.length === 0 ? {} : { note: notes.join(', ') }
}

export function isWorldReadableMode(mode: string): boolean {
  return /[4-7]$/.test(mode)
}

function isOwnerOnlyMode(mode: string): boolean {
  return !/[4-7]/.test(mode.slice(-2))
}

/** True for a file with secrets that runbook generates itself. Reviewers see the playbook's settings, and not this file. */
export function isGeneratedWithSecret({ kind }: Step, content: Value): boolean {
  return !kind.startsWith('step.') && hasSecret(content)
}

export function hasSecret(value: Value): boolean {
  if (typeof value === 'string') return false
  if ('secret' in value || ('fact' in value && isFact(value.fact.fact, 'step.secretAnswer'))) return true
  if ('join' in value) return value.join.some(hasSecret)
  if ('fact' in value) return hasSecret(value.default ?? '')
  if ('encoded' in value) return hasSecret(value.encoded)
  return 'json' in value && hasSecret(value.json)
}
