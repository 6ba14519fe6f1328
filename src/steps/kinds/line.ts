import type { BlockSpec, LineSpec } from '../../playbook/steps.ts'
import type { StepKind, StepDraft, HostContext } from '../stepKind.ts'
import { invalidKeys, invalidValue, type StepError } from '../errors.ts'
import { draftEditStep, type Edit, editedFact, lineFact, simulateEdit } from './editFile.ts'
import { compileLinePattern } from './pattern.ts'

type Path = StepError['path']

function draftLineStep(spec: LineSpec, context: HostContext, at: Path): StepDraft {
  const { read, slug } = context
  const { occurrence = 'all', state } = spec
  const text = read.text(spec.line ?? '', [...at, 'line']).replace(/\n$/, '')
  const isBlock = text.includes('\n')
  if (spec.line === undefined && (state !== 'absent' || spec.match === undefined))
    throw invalidKeys(
      at,
      "the step has no 'line'",
      "add 'line'; only 'state: absent' with 'match' needs none",
    )
  if (spec.line !== undefined && text.trim() === '')
    throw invalidValue([...at, 'line'], "'line' must not be empty")
  if (isBlock && spec.match !== undefined)
    throw invalidKeys(
      [...at, 'match'],
      'match cannot be used with more than one line',
      "they are kept between two comments; delete 'match', or write a separate step for each line",
    )
  if (occurrence !== 'all' && state === 'absent')
    throw invalidKeys([...at, 'occurrence'], "'state: absent' removes every match", "delete 'occurrence'")
  const edit: Edit = {
    text,
    ...readPlacement(spec, context, at),
    ...(isBlock && { name: slug }),
    ...(spec.match !== undefined && { match: readLinePattern(spec.match, context, [...at, 'match']) }),
    ...(occurrence !== 'all' && { occurrence }),
  }
  return draftEditStep(spec, edit, context, at)
}

function draftBlockStep(spec: BlockSpec, context: HostContext, at: Path): StepDraft {
  const { read, slug } = context
  if (spec.content === undefined && spec.state !== 'absent')
    throw invalidKeys(at, "the block has no 'content'", "add 'content', or 'state: absent'")
  const text = read.text(spec.content ?? '', [...at, 'content']).replace(/\n$/, '')
  const marker = read.text(spec.marker ?? `# {mark} ${slug}`, [...at, 'marker'])
  const [begin = '', end = ''] = (['markerBegin', 'markerEnd'] as const).map(key =>
    marker.replaceAll('{mark}', () => read.text(spec[key], [...at, key])),
  )
  if (begin === end || begin === '' || end === '' || /[\r\n]/.test(begin + end))
    throw invalidValue(
      [...at, 'marker'],
      `'${marker}' does not give two different lines for the start and the end of the block`,
      "write one line with {mark} in it, as in '# {mark} backends'",
    )
  if (text.split('\n').some(line => line === begin || line === end))
    throw invalidValue(
      [...at, 'content'],
      "the content has one of the block's marker lines",
      "choose another 'marker'",
    )
  const placement = readPlacement(text === '' ? { ...spec, state: 'absent' } : spec, context, at)
  return draftEditStep(spec, { text, begin, end, ...placement }, context, at)
}

/**
 * Evaluates the step's keys that say whether the text must be present or absent, and where to insert it.
 * @throws StepError
 */
function readPlacement(spec: LineSpec | BlockSpec, context: HostContext, at: Path): Edit {
  const { insertAfter, insertBefore } = spec
  if (insertAfter !== undefined && insertBefore !== undefined)
    throw invalidKeys(
      [...at, 'insertBefore'],
      "'insertAfter' and 'insertBefore' exclude each other",
      'delete one of them',
    )
  const section = spec.section === undefined ? undefined : context.read.text(spec.section, [...at, 'section'])
  if (section !== undefined && !/^[^[\]\r\n]+$/.test(section))
    throw invalidValue(
      [...at, 'section'],
      `'${section}' is not a valid section name`,
      'its name without the brackets',
    )
  return {
    ...(spec.state === 'absent' && { state: spec.state }),
    ...(spec.create && { create: true }),
    ...(section !== undefined && { section }),
    ...(insertAfter !== undefined && {
      after: readLinePattern(insertAfter, context, [...at, 'insertAfter']),
    }),
    ...(insertBefore !== undefined && {
      before: readLinePattern(insertBefore, context, [...at, 'insertBefore']),
    }),
    ...(spec.insertAt === 'start' && { at: 'start' }),
  }
}

function readLinePattern(text: string, { read }: HostContext, at: Path): string {
  const pattern = read.text(text, at)
  compileLinePattern(pattern, at)
  return pattern
}

export const lineKind: StepKind<LineSpec> = {
  title: 'Edit lines of a file',
  does: 'Ensures that a file contains a given line exactly once. The line replaces the lines that the pattern `match` finds, or only one of them if `occurrence` is set. Several lines are kept between two marker comments. The edit is made on a copy, which must pass the `validate` command. The file keeps its owner and mode, and `runbook rollback` restores it.',
  care: 'After renaming a step with several lines, remove the old ones with `state: absent` first: their comments have the old name. Patterns need a grep with `-P`, as Debian and Red Hat have it.',
  facts: [lineFact, editedFact],
  draft: draftLineStep,
  touches: () => ({ goalPaths: true }),
  simulate: simulateEdit,
}

export const blockKind: StepKind<BlockSpec> = {
  title: 'Keep a block of lines between two markers',
  does: 'Keeps a block of text between two marker lines in a file, and adds the markers if they are missing. The edit is made on a copy, which must pass the `validate` command. `runbook rollback` restores the previous file.',
  care: 'The default marker has the name of the step, so set `marker` if the step may be renamed. Empty content removes the block. A start marker without an end marker makes the step fail.',
  draft: draftBlockStep,
  touches: () => ({ goalPaths: true }),
}
