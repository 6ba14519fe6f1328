/** Edits a file for the `line`, `block` and `replace` steps. The host edits a copy, validates it, and moves it into place. */
import { exit } from '../../os/exit.ts'
import {
  scriptCommand,
  parseComparisonScriptOutput,
  parseScriptCall,
  type InstantSimulator,
} from '../../os/scriptCall.ts'
import { getProperty, requireStringArg } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Command, Json, Op, Value } from '../../plan/step.ts'
import type { EditSpec } from '../../playbook/steps.ts'
import type { KeyPath } from '../errors.ts'
import { compileLinePattern } from '../language/pattern.ts'
import { replaceText } from '../language/replaceText.ts'
import { editLines } from './editLines.ts'
import {
  EDIT_DEFERRED_LINE_SCRIPT,
  EDIT_LINES_SCRIPT,
  EDIT_OPTIONS,
  REPLACE_TEXT_SCRIPT,
  RESTORE_FILE_SCRIPT,
} from './editScript.ts'
import { permissionsFact, readPermissions, setSimulatedPermissions } from './permissions.ts'
import { comparisonShellCheck } from './shellChecks.ts'
import { QUICK_STEP_TIMING, type StepDraft, type HostContext } from './stepKind.ts'
import { buildRollbackFromUndoRecord, nameUndoRecordOfStep } from './undoRecord.ts'
import { tempPathFor, VALIDATE_SECONDS, buildValidateArgv, VALIDATE_SCRIPT_NAME } from './validatedWrite.ts'

/**
 * The arguments of a file edit. The key `with` marks a search and replace, as opposed to a line edit.
 * A line with a secret or a run-time value is passed in `value`, and `text` is then only for display.
 */
export type Edit = { readonly [name: string]: Json }

const LINES_SCRIPT_NAME = 'runbook-step-line'
const REPLACE_SCRIPT_NAME = 'runbook-step-replace-text'

/** Reports whether a file already has the wanted lines. The comparison runs on the host, so the file is not transferred. */
export const lineFact: Fact<'same' | 'other'> = {
  name: 'step.line',
  about:
    "Whether an edit would leave a file unchanged, args {path, text or with, state?, create?, name?, section?, match?, after?, before?, at?, occurrence?, begin?, end?}: 'same' or 'other'; null if there is no file.",
  scope: 'host',
  probe: args => ({
    argv: ['sh', '-c', ...selectEditScript(args), 'look', ...buildEditArguments(args)],
    ...passDeferredLine(args),
  }),
  parse: parseComparisonScriptOutput,
  shellCheck: comparisonShellCheck,
}

export const editedFact: Fact<{ readonly mode: string; readonly text: string }> = {
  name: 'step.edited',
  about:
    'The content that a file would have after an edit, with the same args as step.line: {mode, text}, up to 64 KiB. Used only to show what will change.',
  scope: 'host',
  volatile: true,
  probe: args => ({ argv: ['sh', '-c', ...selectEditScript(args), 'show', ...buildEditArguments(args)] }),
  parse({ code, stdout }) {
    const [, mode, text] = /^([0-7]{1,4})\n([^]*)$/.exec(stdout) ?? []
    return code === 0 && mode !== undefined && text !== undefined
      ? { mode: mode.padStart(4, '0'), text }
      : undefined
  },
}

function passDeferredLine(args: Json | undefined): Pick<Command, 'env'> | undefined {
  const value = getProperty(args, 'value') as Value | undefined
  return value === undefined ? undefined : { env: { runbook_line: value } }
}

function selectEditScript(args: Json | undefined): readonly [script: string, name: string] {
  if (passDeferredLine(args)) return [EDIT_DEFERRED_LINE_SCRIPT, LINES_SCRIPT_NAME]
  const editsWholeLines = getProperty(args, 'with') === undefined
  return editsWholeLines ? [EDIT_LINES_SCRIPT, LINES_SCRIPT_NAME] : [REPLACE_TEXT_SCRIPT, REPLACE_SCRIPT_NAME]
}

function buildEditArguments(args: Json | undefined): readonly string[] {
  const path = requireStringArg(args, 'path')
  const stringArg = (name: string, fallback = ''): string => {
    const value = getProperty(args, name)
    return typeof value === 'string' ? value : fallback
  }
  return [
    ...[path, tempPathFor(path), stringArg('state', 'present')],
    getProperty(args, 'create') === true ? 'yes' : 'no',
    ...['name', 'section', 'match', 'after'].map(name => stringArg(name)),
    stringArg('with', stringArg('text')),
    ...EDIT_OPTIONS.filter(name => stringArg(name) !== '').map(name => `--${name}=${stringArg(name)}`),
  ]
}

export function draftEditStep(spec: EditSpec, edit: Edit, context: HostContext, keyPath: KeyPath): StepDraft {
  const { host } = context
  const { path, permissions } = readPermissions(spec, context, keyPath)
  const args = { path, ...edit }
  const undoRecord = nameUndoRecordOfStep(context, path, { ...args, ...permissions })
  const scriptArgs = buildEditArguments({ ...args, ...permissions, note: undoRecord })
  const [script, name] = selectEditScript(args)
  const editOp = (scriptName: string, words: readonly Value[], timeoutSeconds: number): Op => ({
    exec: { ...scriptCommand(script, scriptName, words), ...passDeferredLine(args) },
    timeoutSeconds,
  })
  const validateArgv =
    spec.validate && buildValidateArgv(spec.validate, tempPathFor(path), context, [...keyPath, 'validate'])
  // A step that removes lines has nothing to do if the file is missing, so the permissions check must pass too.
  const permissionsArgs = { path, ...(edit['state'] === 'absent' && { ifMissing: permissions }) }
  return {
    goal: [
      { fact: lineFact.name, host, args, is: 'same' },
      ...(Object.keys(permissions).length === 0
        ? []
        : [{ fact: permissionsFact.name, host, args: permissionsArgs, is: permissions }]),
    ],
    run: [
      ...(validateArgv
        ? [editOp(VALIDATE_SCRIPT_NAME, ['try', ...scriptArgs, ...validateArgv], VALIDATE_SECONDS)]
        : []),
      editOp(name, ['set', ...scriptArgs], 30),
    ],
    undo: buildRollbackFromUndoRecord(host, undoRecord, RESTORE_FILE_SCRIPT, [path, tempPathFor(path)]),
    ...QUICK_STEP_TIMING,
  }
}

/** Applies a step's edit to a text in the same way as the host would. Throws if a block has no end marker. */
export function applyEdit(text: string, args: Json | undefined): string {
  const [, name] = selectEditScript(args)
  return applyEditArguments(text, name, buildEditArguments(args))
}

/** Returns the text that a file edit inserts, including any section heading and the comment lines that mark a managed block. */
export function getOwnTextOfEdit(args: Json | undefined): string {
  const replacement = getProperty(args, 'with')
  return typeof replacement === 'string' ? replacement : applyEdit('', args)
}

function applyEditArguments(content: string, scriptName: string, scriptArgs: readonly string[]): string {
  const [, , state, , blockName = '', section = '', pattern = '', after = '', text = ''] = scriptArgs
  const { before = '', at: insertAt, occurrence, begin, end } = parseEditOptions(scriptArgs)
  if (scriptName === REPLACE_SCRIPT_NAME)
    return replaceText(content, { match: pattern, with: text, after, before })
  return editLines(content, {
    state: state === 'absent' ? 'absent' : 'present',
    text,
    ...((begin ?? blockName) !== '' && {
      markers: [begin ?? `# BEGIN ${blockName}`, end ?? `# END ${blockName}`],
    }),
    ...(section !== '' && { section }),
    ...(pattern !== '' && { match: compileLinePattern(pattern, []) }),
    ...((occurrence === 'first' || occurrence === 'last') && { occurrence }),
    ...(before + after !== '' && { anchor: compileLinePattern(before || after, []) }),
    isBeforeAnchor: before !== '',
    isAtStart: insertAt === 'start',
  })
}

const POSITIONAL_ARG_COUNT = 9

function parseEditOptions(scriptArgs: readonly string[]): {
  [name in (typeof EDIT_OPTIONS)[number]]?: string
} {
  const options = scriptArgs.slice(POSITIONAL_ARG_COUNT).map(arg => arg.slice('--'.length).split('='))
  return Object.fromEntries(options.map(([name = '', ...valueParts]) => [name, valueParts.join('=')]))
}

export const simulateEdit: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name !== LINES_SCRIPT_NAME && script?.name !== REPLACE_SCRIPT_NAME) return undefined
  const [operation, ...words] = script.args
  const [path = '', , state] = words
  const deferredLine = line.env['runbook_line']
  if (deferredLine !== undefined) words[POSITIONAL_ARG_COUNT - 1] = deferredLine
  const files = simulation.hosts[host]?.files ?? {}
  const file = files[path]
  if (file === undefined && state === 'absent') return exit(0, operation === 'look' ? 'same\n' : '')
  // Treat a missing file as empty, because the simulation does not create the config files that packages ship.
  const before = file?.content ?? ''
  const edited = applyEditArguments(before, script.name, words)
  if (operation === 'look') return exit(0, edited === before ? 'same\n' : 'other\n')
  if (operation === 'show') return exit(0, `${file?.mode ?? '0644'}\n${edited}`)
  const options = parseEditOptions(words)
  setSimulatedPermissions(simulation, host, path, options, options.note ?? '')
  files[path] = { mode: '0644', ...files[path], content: edited }
  return exit(0)
}
