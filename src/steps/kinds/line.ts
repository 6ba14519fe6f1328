import type { Exit, Fact } from '../../plan/fact.ts'
import type { Json } from '../../plan/step.ts'
import type { LineSpec } from '../../playbook/steps.ts'
import { exit } from '../../catalog/os/model.ts'
import { getProperty, textArg } from '../../catalog/os/text.ts'
import {
  parseComparison,
  parseScriptCall,
  scriptOp,
  type StepKind,
  type CommandSimulator,
  type StepDraft,
  type HostContext,
} from '../stepKind.ts'
import { editLines } from './editLines.ts'
import { EDIT_SCRIPT } from './editScript.ts'
import { invalidKeys, invalidValue, type StepError } from '../errors.ts'
import { readPath } from './paths.ts'
import { compileLinePattern } from './pattern.ts'
import { tempPathFor, VALIDATE_SECONDS, buildValidateArgv, VALIDATE_SCRIPT_NAME } from './validatedWrite.ts'

const EDIT_SCRIPT_NAME = 'runbook-step-line'

/** Reports whether a file already has the wanted lines. The comparison runs on the host, so the file is not transferred. */
export const lineFact: Fact<'same' | 'other'> = {
  name: 'step.line',
  about:
    "Whether a file has lines as wanted, args {path, text, state?, create?, name?, section?, match?, after?}: 'same' or 'other'; null if there is no file.",
  scope: 'host',
  probe: args => ({ argv: ['sh', '-c', EDIT_SCRIPT, EDIT_SCRIPT_NAME, 'look', ...buildEditArguments(args)] }),
  parse: parseComparison,
  shellCheck: (_, is) =>
    is === 'same' ? { holds: '0|same|*', known: ['0|other|*', '0|none|*'] } : undefined,
}

/** The content that a file would have after the edit, used for the diff in the plan. */
export const editedFact: Fact<{ readonly mode: string; readonly text: string }> = {
  name: 'step.edited',
  about:
    'What a file would be with lines as wanted, args as of step.line: {mode, text}, up to 64 KiB. Used only to show what will change.',
  scope: 'host',
  volatile: true,
  probe: args => ({ argv: ['sh', '-c', EDIT_SCRIPT, EDIT_SCRIPT_NAME, 'show', ...buildEditArguments(args)] }),
  parse({ code, stdout }: Exit) {
    const [, mode, text] = /^([0-7]{1,4})\n([^]*)$/.exec(stdout) ?? []
    return code === 0 && mode !== undefined && text !== undefined
      ? { mode: mode.padStart(4, '0'), text }
      : undefined
  },
}

/** Returns the arguments of the edit script that follow the operation. */
function buildEditArguments(args: Json | undefined): readonly string[] {
  const path = textArg(args, 'path')
  const stringArg = (name: string, fallback = ''): string => {
    const value = getProperty(args, name)
    return typeof value === 'string' ? value : fallback
  }
  return [
    ...[
      path,
      tempPathFor(path),
      stringArg('state', 'present'),
      getProperty(args, 'create') === true ? 'yes' : 'no',
    ],
    ...['name', 'section', 'match', 'after', 'text'].map(name => stringArg(name)),
  ]
}

function draftLineStep(spec: LineSpec, context: HostContext, at: StepError['path']): StepDraft {
  const { host, read, slug } = context
  const path = readPath(read, spec.path, [...at, 'path'])
  const text = read.text(spec.line, [...at, 'line']).replace(/\n$/, '')
  const isBlock = text.includes('\n')
  if (text.trim() === '') throw invalidValue([...at, 'line'], "'line' must not be empty")
  if (isBlock && spec.match !== undefined)
    throw invalidKeys(
      [...at, 'match'],
      'match cannot be used with more than one line',
      "they are kept between two comments; delete 'match', or write a separate step for each line",
    )
  const pattern = (key: 'match' | 'insertAfter'): string | undefined => {
    const words = spec[key]
    if (words === undefined) return undefined
    const found = read.text(words, [...at, key])
    compileLinePattern(found, [...at, key])
    return found
  }
  const match = pattern('match')
  const after = pattern('insertAfter')
  const section = spec.section === undefined ? undefined : read.text(spec.section, [...at, 'section'])
  if (section !== undefined && !/^[^[\]\r\n]+$/.test(section))
    throw invalidValue(
      [...at, 'section'],
      `'${section}' is not a valid section name`,
      'its name without the brackets',
    )
  const args = {
    path,
    text,
    ...(spec.state === 'absent' && { state: spec.state }),
    ...(spec.create && { create: true }),
    ...(isBlock && { name: slug }),
    ...(section !== undefined && { section }),
    ...(match !== undefined && { match }),
    ...(after !== undefined && { after }),
  }
  const words = buildEditArguments(args)
  const test =
    spec.validate === undefined
      ? undefined
      : buildValidateArgv(spec.validate, tempPathFor(path), context, [...at, 'validate'])
  return {
    goal: [{ fact: lineFact.name, host, args, is: 'same' }],
    run: [
      ...(test === undefined
        ? []
        : [scriptOp(EDIT_SCRIPT, VALIDATE_SCRIPT_NAME, ['try', ...words, ...test], VALIDATE_SECONDS)]),
      scriptOp(EDIT_SCRIPT, EDIT_SCRIPT_NAME, ['set', ...words], 30),
    ],
    withinSeconds: 5,
    takes: { p50Seconds: 1, p90Seconds: 2 },
  }
}

const simulateLineEdit: CommandSimulator = (line, host, estate) => {
  const script = parseScriptCall(line)
  if (script?.name !== EDIT_SCRIPT_NAME) return undefined
  const [operation, path = '', , state, , name = '', section = '', match = '', after = '', text = ''] =
    script.words
  const files = estate.hosts[host]?.files ?? {}
  const file = files[path]
  if (file === undefined && state === 'absent') return exit(0, operation === 'look' ? 'same\n' : '')
  // Simulated hosts lack the files that packages install, so a missing file counts as empty.
  const before = file?.content ?? ''
  const edited = editLines(before, {
    state: state === 'absent' ? 'absent' : 'present',
    name,
    text,
    ...(section !== '' && { section }),
    ...(match !== '' && { match: compileLinePattern(match, []) }),
    ...(after !== '' && { after: compileLinePattern(after, []) }),
  })
  if (operation === 'look') return exit(0, edited === before ? 'same\n' : 'other\n')
  const mode = file?.mode ?? '0644'
  if (operation === 'show') return exit(0, `${mode}\n${edited}`)
  files[path] = { content: edited, mode }
  return exit(0)
}

export const lineKind: StepKind<LineSpec> = {
  title: 'Edit lines of a file',
  does: 'Ensures that the file contains the line exactly once. The line replaces the first line that `match` finds, and further matches are removed. A multi-line block is wrapped in two comments that name the step. The host edits a copy, tests it with `validate`, and then replaces the file, which keeps owner and mode.',
  care: 'After renaming a step with several lines, remove the old ones with `state: absent` first: their comments have the old name. Patterns need a grep with `-P`, as Debian and Red Hat have it.',
  facts: [lineFact, editedFact],
  draft: draftLineStep,
  touches: () => ({ goalPaths: true }),
  simulate: simulateLineEdit,
}
