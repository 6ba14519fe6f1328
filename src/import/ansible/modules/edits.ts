import type { ModuleArgs } from '../args.ts'
import { createCall, createLiteral, fromPlaybookValue, stringifyValue } from '../celValue.ts'
import {
  omitUndefined,
  type ModuleConverter,
  type ModuleTable,
  type TaskContext,
  noBecomeUser,
} from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'
import {
  readAbsoluteModeAndOwnership,
  readAbsolutePathArgument,
  readValidateCommand,
  remarkOnBackup,
} from './attributes.ts'

function readFileEditArguments(args: ModuleArgs, task: TaskContext) {
  remarkOnBackup(args, task)
  if (task.user !== undefined)
    task.scope.warn("root edits the file instead of the task's user, so a new file belongs to root")
  const path = readAbsolutePathArgument(args, task, 'path', 'dest', 'destfile', 'name')
  const attributes = readAbsoluteModeAndOwnership(args, task)
  if (Object.keys(attributes).length > 0)
    task.scope.warnOfRareCase(
      'if the path is a link, mode and owner are set on its target; Ansible may set them on the link',
    )
  return { path, ...attributes, ...readValidateCommand(args) }
}

const PYTHON_ONLY_SYNTAX = /\(\?(<?[=!]|P=|[#(]|[a-z]*[xaLu][a-z]*\))|\\[1-9Z]|\[\[:|\{,\d/
const CAN_MATCH_NEWLINE = /(\\[sWDn]|\[\^[^\]]*\]|\[[^\]]*\\s[^\]]*\])\+?\)?\$?$|\\n/
const UNSUPPORTED_ESCAPE = /\\(g<\D|\d\d|0|[abfrv])/

const FINAL_LINE_END = 'editing the file adds a missing final newline'

const KEEPS_LINK = 'a link stays a link and its target is edited: Ansible replaces the link by a file'

function listPossibleTexts(text: string | undefined, { scope }: TaskContext): readonly string[] {
  return scope.listValuesOf(text ?? '').flatMap(value => (value === null ? [] : [stringifyValue(value)]))
}

/** Throws if a Python regular expression uses syntax that is missing or different in RE2, runbook's regex engine. */
function requireRe2Pattern<Pattern extends string | undefined>(pattern: Pattern, task: TaskContext): Pattern {
  const unsupportedPattern = listPossibleTexts(pattern, task).find(text =>
    PYTHON_ONLY_SYNTAX.test(text.replaceAll('\\\\', '')),
  )
  if (unsupportedPattern !== undefined)
    throw new UnsupportedError(
      `the pattern '${unsupportedPattern}' is not valid RE2, which has no look-around or back references`,
    )
  return pattern
}

/**
 * Warns if a pattern could match the newline at the end of a line, as `^Port\s` does for the line "Port".
 * Ansible includes the newline when it matches a line, but runbook does not.
 */
function checkLinePattern(pattern: string | undefined, task: TaskContext): string | undefined {
  if (listPossibleTexts(pattern, task).some(text => CAN_MATCH_NEWLINE.test(text)))
    task.scope.warn('the pattern cannot match the newline at the end of a line; in Ansible it can')
  return requireRe2Pattern(pattern, task)
}

/**
 * Converts `insertafter` and `insertbefore`. `insertafter: BOF` means the start of the file in `lineinfile`, but `blockinfile`
 * treats it as an ordinary pattern.
 */
function readInsertPosition(
  args: ModuleArgs,
  task: TaskContext,
  unit: 'line' | 'block',
): { insertAfter?: string; insertBefore?: string; insertAt?: 'start' } {
  const [after, before] = ['insertafter', 'insertbefore'].map(key => args.text(key))
  const mayExpandToBofOrEof = (text: string | undefined): boolean =>
    text?.includes('${{') === true && listPossibleTexts(text, task).some(value => /^[BE]OF$/.test(value))
  if (mayExpandToBofOrEof(after) || mayExpandToBofOrEof(before))
    throw new UnsupportedError("'BOF' and 'EOF' must be written literally, not in a variable")
  if (before === 'BOF' || (after === 'BOF' && unit === 'line')) return { insertAt: 'start' }
  return omitUndefined({
    insertAfter: checkLinePattern(after === 'EOF' ? undefined : after, task),
    insertBefore: checkLinePattern(before, task),
  })
}

export function escapeRegexCharacters(text: string): string {
  const metacharacters = String.raw`[\\.+*?()|\[\]{}^$]`
  if (!text.includes('${{')) return text.replaceAll(new RegExp(metacharacters, 'g'), String.raw`\$&`)
  const backslashThenMatch = createLiteral(String.raw`\\\0`)
  const args = [fromPlaybookValue(text), createLiteral(metacharacters), backslashThenMatch]
  return `\${{ ${createCall('replaceMatches', args).cel} }}`
}

const convertLineInFile: ModuleConverter = (args, task) => {
  task.scope.warnOfRareCase(
    `${FINAL_LINE_END}, and a line that ends in CRLF does not count as the wanted line`,
  )
  const state = args.isStateAbsent() ? 'absent' : 'present'
  const target = readFileEditArguments(args, task)
  const search = args.text('search_string')
  const match =
    search === undefined
      ? checkLinePattern(args.optionalText('regexp', 'regex'), task)
      : escapeRegexCharacters(search)
  const line = args.text('line', 'value')?.replace(/\n$/, '')
  const position = readInsertPosition(args, task, 'line')
  const [create, isFirst, hasBackrefs] = ['create', 'firstmatch', 'backrefs'].map(
    key => args.flag(key) === true,
  )
  if (state === 'absent' && match !== undefined && !match.includes('null'))
    return { line: { ...target, match, state } }
  if (line === undefined) throw new UnsupportedError("the task has no 'line'")
  if (listPossibleTexts(line, task).some(text => text.trim() === '' || text.includes('\n')))
    throw new UnsupportedError("'line' must be exactly one non-empty line")
  if (state === 'absent') return { line: { ...target, line, ...omitUndefined({ match }), state } }
  if (hasBackrefs && match !== undefined) {
    task.scope.warn("with 'backrefs', every matching line is replaced; Ansible replaces only the last match")
    return { replace: { ...target, match: `^.*?(?:${match}).*$`, with: line } }
  }
  const edit = { ...target, line, ...omitUndefined({ match }) }
  return { line: { ...edit, occurrence: isFirst ? 'first' : 'last', ...position, ...(create && { create }) } }
}

const convertBlockInFile: ModuleConverter = (args, task) => {
  task.scope.warnOfRareCase(
    `${FINAL_LINE_END}, and an end marker in such a last line is recognized, unlike in Ansible`,
  )
  const state = args.isStateAbsent() ? 'absent' : 'present'
  const target = readFileEditArguments(args, task)
  task.scope.warnOfRareCase(
    "if a block's marker line occurs more than once, runbook uses the first; Ansible uses the last",
  )
  const content = args.text('block', 'content') ?? ''
  const markers = {
    marker: args.text('marker') ?? '# {mark} ANSIBLE MANAGED BLOCK',
    ...omitUndefined({ markerBegin: args.text('marker_begin'), markerEnd: args.text('marker_end') }),
  }
  const position = readInsertPosition(args, task, 'block')
  const create = args.flag('create') === true
  const mayBeEmpty = listPossibleTexts(content, task).includes('')
  if (state === 'absent' || mayBeEmpty)
    task.scope.warnOfRareCase(
      'after removing a block, Ansible adds a missing final newline only in its second run',
    )
  if (state !== 'absent' && mayBeEmpty && create)
    task.scope.warn('an empty block creates no file: Ansible creates an empty one')
  if (state === 'absent') return { block: { ...target, ...markers, state } }
  return { block: { ...target, content, ...markers, ...position, ...(create && { create }) } }
}

const convertReplace: ModuleConverter = (args, task) => {
  args.requireDefaults({ encoding: 'utf-8' })
  const target = readFileEditArguments(args, task)
  const match = requireRe2Pattern(args.requireText('regexp'), task)
  const replacement = args.text('replace')
  if (listPossibleTexts(replacement, task).some(text => UNSUPPORTED_ESCAPE.test(text.replaceAll('\\\\', ''))))
    throw new UnsupportedError('the replacement has an escape sequence other than \\1, \\g<1>, \\n and \\t')
  if (listPossibleTexts(match, task).some(canMatchEmptyString))
    task.scope.warn(
      'the pattern can match the empty string; only Ansible also matches it after the final newline',
    )
  const [after, before] = ['after', 'before'].map(key => requireRe2Pattern(args.text(key), task))
  if ((after ?? before) !== undefined && (target.mode ?? target.owner ?? target.group) !== undefined)
    task.scope.warn("mode and owner are set even if 'after' or 'before' matches nothing")
  const options = omitUndefined({ with: replacement === '' ? undefined : replacement, after, before })
  return { replace: { ...target, match, ...options } }
}

function canMatchEmptyString(pythonPattern: string): boolean {
  try {
    const withoutInlineFlags = pythonPattern.replace(/^\(\?[ims]+\)/, '')
    const javaScriptPattern = withoutInlineFlags.replaceAll('(?P<', '(?<')
    return new RegExp(javaScriptPattern).test('')
  } catch {
    return true
  }
}

const convertIniFile: ModuleConverter = (args, task) => {
  args.requireDefaults({ exclusive: true, allow_no_value: false })
  const state = args.isStateAbsent() ? 'absent' : 'present'
  const target = readFileEditArguments(args, task)
  task.scope.warnOfRareCase(KEEPS_LINK)
  task.scope.warnOfRareCase(FINAL_LINE_END)
  task.scope.warnOfRareCase(
    'if the same section occurs twice in a row, runbook edits the first; Ansible edits the last',
  )
  const section = args.requireText('section')
  const option = args.requireText('option')
  const value = args.text('value')
  const separator = args.flag('no_extra_spaces') === true ? '=' : ' = '
  const create = args.flag('create') !== false
  const match = `^[ \\t]*${escapeRegexCharacters(option)}[ \\t]*(=|$)`
  if (state === 'absent') return { line: { ...target, section, match, state } }
  if (value === undefined) throw new UnsupportedError("the task has no 'value'")
  task.scope.warn(
    "the option gets the same value, but its position, blank lines and commented-out lines can differ from Ansible's result",
  )
  return {
    line: { ...target, section, line: `${option}${separator}${value}`, match, ...(create && { create }) },
  }
}

const convertPamLimits: ModuleConverter = (args, task) => {
  args.requireDefaults({ use_max: false, use_min: false })
  remarkOnBackup(args, task)
  task.scope.warnOfRareCase(KEEPS_LINK)
  task.scope.warnOfRareCase(`${FINAL_LINE_END}, whereas Ansible appends a new limit to the last line`)
  const [comment, path = '/etc/security/limits.conf'] = [args.text('comment'), args.text('dest')]
  const fields = ['domain', 'limit_type', 'limit_item'].map(key => args.requireText(key))
  const line = [...fields, args.requireText('value'), ...(comment === undefined ? [] : [`#${comment}`])].join(
    '\t',
  )
  task.scope.warn(
    "the limit gets the same value, but the spacing and comment of its line can differ from Ansible's result",
  )
  return {
    line: { path, line, match: `^\\s*${fields.map(escapeRegexCharacters).join('\\s+')}\\s`, create: true },
  }
}

export const editModules: ModuleTable = {
  lineinfile: convertLineInFile,
  blockinfile: convertBlockInFile,
  replace: convertReplace,
  ini_file: convertIniFile,
  pam_limits: noBecomeUser(convertPamLimits),
}
