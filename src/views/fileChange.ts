import { createTwoFilesPatch } from 'diff'
import { isObject } from '../plan/check.ts'
import { showValue } from '../plan/show.ts'
import type { Check, Op, Step, Value } from '../plan/step.ts'
import { escapeForDisplay } from '../plan/visible.ts'
import { pluralize } from './layout.ts'
import { countHiddenChanges, maskSecrets, maskOldText } from './masked.ts'

/** The change that a step makes to one file on a host. */
export interface FileChange {
  readonly step: string
  readonly host: string
  readonly path: string
  readonly mode?: string
  /** The file does not exist yet, or its old content is unknown. */
  readonly isNew: boolean
  readonly added: number
  readonly removed: number
  /** Unified diff with secrets masked. Empty if the content is unchanged or not shown. */
  readonly diff: string
  /** The file next to the playbook that is copied. */
  readonly source?: string
  /** Explains why the diff is missing or incomplete. */
  readonly note?: string
}

/**
 * Current file contents by `host:path`. Null means the file does not exist; a missing key means it was not read. For
 * steps that edit or copy a file, the key is the step id and the value is only the diff.
 */
export type CurrentFiles = ReadonlyMap<string, string | null>

/** Lists the files that a step writes or edits. Secret references are not resolved, so diffs cannot reveal them. */
export function listFileChanges(step: Step, present: CurrentFiles): readonly FileChange[] {
  return [
    ...step.run.flatMap(op => ('write' in op ? [describeFileWrite(step, op, present)] : [])),
    ...listLineEdits(step, present),
  ]
}

export function findLineEditCheck({ goal }: Step): Check | undefined {
  return goal.find(({ fact }) => fact === 'step.line')
}

function listLineEdits(step: Step, present: CurrentFiles): readonly FileChange[] {
  const edited = findLineEditCheck(step)
  const diff = present.get(step.id)
  const path = isObject(edited?.args) ? edited.args['path'] : undefined
  if (edited === undefined || typeof path !== 'string' || typeof diff !== 'string') return []
  return [{ step: step.id, host: edited.host, path, ...countDiffLines(diff) }]
}

/** Shows three lines of context, or none if only the owner may read the file. */
export function diffEditedFile(
  path: string,
  before: string | null,
  after: string,
  isOwnerOnly: boolean,
): string {
  const old = maskOldText(before ?? '', after, isOwnerOnly)
  return buildUnifiedDiff(path, before === null, old, after, isOwnerOnly ? 0 : 3).diff
}

function describeFileWrite(
  step: Step,
  op: Extract<Op, { write: string }>,
  present: CurrentFiles,
): FileChange {
  const host = op.on ?? step.host
  const path = op.replaces ?? op.write
  const target = { step: step.id, host, path, mode: op.mode }
  if (isOwnerOnlyMode(op.mode) && hasSecret(op.content))
    return { ...target, ...countDiffLines(''), note: 'secret content, not shown' }
  if (typeof op.content === 'object' && 'file' in op.content)
    return {
      ...target,
      ...countDiffLines(present.get(step.id) ?? ''),
      source: op.content.file,
      note: escapeForDisplay(`copy of ${op.content.file}, sha256 ${op.content.sha256.slice(0, 12)}`),
    }
  const before = present.get(`${host}:${path}`)
  const after = showValue(op.content)
  if (lastPatch?.path !== path || lastPatch.before !== before || lastPatch.after !== after)
    lastPatch = { path, before, after, patch: buildPatch(path, before, after) }
  return { ...target, ...lastPatch.patch }
}

type Patch = Pick<FileChange, 'isNew' | 'added' | 'removed' | 'diff' | 'note'>

/** Caches the last diff, because consecutive hosts often receive the same file. */
let lastPatch:
  | {
      readonly path: string
      readonly before: string | null | undefined
      readonly after: string
      readonly patch: Patch
    }
  | undefined

function buildPatch(path: string, before: string | null | undefined, after: string): Patch {
  const old = maskOldText(before ?? '', after)
  return {
    ...buildUnifiedDiff(path, before === null || before === undefined, old, after, 3),
    ...buildDiffNote(before, old),
  }
}

function buildUnifiedDiff(
  path: string,
  isNew: boolean,
  old: string,
  after: string,
  context: number,
): CountedDiff {
  const patch = createTwoFilesPatch(
    isNew ? '/dev/null' : `a${path}`,
    `b${path}`,
    old,
    maskSecrets(after),
    '',
    '',
    { context },
  )
  const lines = patch.split('\n').slice(1).join('\n')
  return countDiffLines(lines.includes('\n@@') ? escapeForDisplay(lines.trimEnd()) : '')
}

type CountedDiff = Pick<FileChange, 'isNew' | 'added' | 'removed' | 'diff'>

function countDiffLines(diff: string): CountedDiff {
  const body = diff.split('\n').slice(2)
  return {
    isNew: diff.startsWith('--- /dev/null'),
    added: body.filter(line => line.startsWith('+')).length,
    removed: body.filter(line => line.startsWith('-')).length,
    diff,
  }
}

function buildDiffNote(before: string | null | undefined, old: string): Pick<FileChange, 'note'> {
  if (before === undefined) return { note: 'the old content was not read' }
  const { values, lines } = countHiddenChanges(old)
  const notes = [
    ...(values === 0 ? [] : [`${pluralize(values, 'hidden value')} ${values === 1 ? 'differs' : 'differ'}`]),
    ...(lines === 0
      ? []
      : [`${pluralize(lines, 'line')} that only the owner may read ${lines === 1 ? 'goes' : 'go'}`]),
  ]
  return notes.length === 0 ? {} : { note: notes.join(', ') }
}

export function isOwnerOnlyMode(mode: string): boolean {
  return !/[4-7]/.test(mode.slice(-2))
}

export function hasSecret(value: Value): boolean {
  if (typeof value === 'string') return false
  if ('secret' in value || ('fact' in value && value.fact.fact === 'step.secretAnswer')) return true
  if ('join' in value) return value.join.some(hasSecret)
  return 'json' in value && hasSecret(value.json)
}
