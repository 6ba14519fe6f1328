import { showValue } from '../../plan/show.ts'
import type { Json } from '../../plan/step.ts'
import type { BlockSpec, LineSpec } from '../../playbook/steps.ts'
import { invalidKeys, invalidValue, type KeyPath } from '../errors.ts'
import { isKnownOnlyAtRunTime } from '../language/data.ts'
import { compileLinePattern } from '../language/pattern.ts'
import { draftEditStep, type Edit, editedFact, lineFact, simulateEdit } from './editFile.ts'
import { listFileEditWarnings, mountedFact } from './replacedFiles.ts'
import type { StepKind, StepDraft, HostContext } from './stepKind.ts'

function draftLineStep(spec: LineSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { read, slug } = context
  const { occurrence = 'all', state } = spec
  const value = read.value(spec.line ?? '', [...keyPath, 'line'])
  const isDeferred = typeof value !== 'string'
  const text = showValue(value).replace(/\n$/, '')
  const isBlock = text.includes('\n')
  if (spec.line === undefined && (state !== 'absent' || spec.match === undefined))
    throw invalidKeys(
      keyPath,
      "the step has no 'line'",
      "add 'line'; it is optional only with 'state: absent' and 'match'",
    )
  if (spec.line !== undefined && text.trim() === '')
    throw invalidValue([...keyPath, 'line'], "'line' must not be empty")
  if (isBlock && spec.match !== undefined)
    throw invalidKeys(
      [...keyPath, 'match'],
      'match cannot be used with more than one line',
      "several lines are managed as a block between two comments; delete 'match', or write a separate step for each line",
    )
  if (occurrence !== 'all' && state === 'absent')
    throw invalidKeys(
      [...keyPath, 'occurrence'],
      "'occurrence' cannot be used with 'state: absent', which removes every match",
      "delete 'occurrence'",
    )
  if (isDeferred && isBlock)
    throw invalidValue(
      [...keyPath, 'line'],
      "'line' must be a single line if it contains a secret or a runtime value",
    )
  if (isDeferred && !isKnownOnlyAtRunTime(value) && spec.create && spec.mode === undefined)
    throw invalidKeys(
      [...keyPath, 'create'],
      'all users could read the secret in a new file',
      "add mode: '0600'",
    )
  const edit: Edit = {
    text,
    ...(isDeferred && { value: value as Json }),
    ...readPlacement(spec, context, keyPath),
    ...(isBlock && { name: slug }),
    ...(spec.match !== undefined && { match: readLinePattern(spec.match, context, [...keyPath, 'match']) }),
    ...(occurrence !== 'all' && { occurrence }),
  }
  return draftEditStep(spec, edit, context, keyPath)
}

function draftBlockStep(spec: BlockSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { read, slug } = context
  if (spec.content === undefined && spec.state !== 'absent')
    throw invalidKeys(keyPath, "the block has no 'content'", "add 'content', or 'state: absent'")
  const text = read.text(spec.content ?? '', [...keyPath, 'content']).replace(/\n$/, '')
  const marker = read.text(spec.marker ?? `# {mark} ${slug}`, [...keyPath, 'marker'])
  const [begin = '', end = ''] = (['markerBegin', 'markerEnd'] as const).map(key =>
    marker.replaceAll('{mark}', () => read.text(spec[key], [...keyPath, key])),
  )
  if (begin === end || begin === '' || end === '' || /[\r\n]/.test(begin + end))
    throw invalidValue(
      [...keyPath, 'marker'],
      `'${marker}' does not give two different lines for the start and the end of the block`,
      "write one line with {mark} in it, as in '# {mark} backends'",
    )
  if (text.split('\n').some(line => line === begin || line === end))
    throw invalidValue(
      [...keyPath, 'content'],
      "the content has one of the block's marker lines",
      "choose another 'marker'",
    )
  const placement = readPlacement(text === '' ? { ...spec, state: 'absent' } : spec, context, keyPath)
  return draftEditStep(spec, { text, begin, end, ...placement }, context, keyPath)
}

function readPlacement(spec: LineSpec | BlockSpec, context: HostContext, keyPath: KeyPath): Edit {
  const { insertAfter, insertBefore } = spec
  if (insertAfter !== undefined && insertBefore !== undefined)
    throw invalidKeys(
      [...keyPath, 'insertBefore'],
      "'insertAfter' and 'insertBefore' exclude each other",
      'delete one of them',
    )
  const section =
    spec.section === undefined ? undefined : context.read.text(spec.section, [...keyPath, 'section'])
  if (section !== undefined && !/^[^[\]\r\n]+$/.test(section))
    throw invalidValue(
      [...keyPath, 'section'],
      `'${section}' is not a valid section name`,
      'write the name without the brackets',
    )
  return {
    ...(spec.state === 'absent' && { state: spec.state }),
    ...(spec.create && { create: true }),
    ...(section !== undefined && { section }),
    ...(insertAfter !== undefined && {
      after: readLinePattern(insertAfter, context, [...keyPath, 'insertAfter']),
    }),
    ...(insertBefore !== undefined && {
      before: readLinePattern(insertBefore, context, [...keyPath, 'insertBefore']),
    }),
    ...(spec.insertAt === 'start' && { at: 'start' }),
  }
}

function readLinePattern(text: string, { read }: HostContext, keyPath: KeyPath): string {
  const pattern = read.text(text, keyPath)
  compileLinePattern(pattern, keyPath)
  return pattern
}

export const lineKind: StepKind<LineSpec> = {
  title: 'Edit lines of a file',
  does: 'Ensures that a file contains a given line exactly once. Lines that match the pattern `match` are replaced by it. The edit is made on a copy, which must pass the `validate` command.',
  care: "The file keeps its owner and mode, and `runbook rollback` restores it. To replace just one of several matching lines, set `occurrence`. A text of several lines is enclosed in two marker comments. They contain the step's name, so remove the old lines with `state: absent` when you rename the step. Patterns need `grep -P`, which Debian and Red Hat have.",
  facts: [lineFact, editedFact],
  draft: draftLineStep,
  forecast: listFileEditWarnings,
  warningFact: mountedFact,
  touches: () => ({ goalPaths: true }),
  simulate: simulateEdit,
}

export const blockKind: StepKind<BlockSpec> = {
  title: 'Ensure that a file contains a block of lines',
  does: 'Ensures that a file contains the given text between two marker comments, which are added if they are missing. The edit is made on a copy, which must pass the `validate` command. `runbook rollback` restores the previous file.',
  care: "The default marker comments contain the step's name, so set `marker` if the step may be renamed. Empty content removes the block. A start marker without an end marker makes the step fail.",
  draft: draftBlockStep,
  forecast: listFileEditWarnings,
  warningFact: mountedFact,
  touches: () => ({ goalPaths: true }),
}
