import type { ModuleArgs } from '../args.ts'
import { fromPlaybookValue, stringifyValue } from '../celValue.ts'
import { definedMembers, type ModuleConverter, type ModuleTable, type TaskContext } from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'
import { readAttributes, readPath, readValidation, remarkOnBackup } from './attributes.ts'

const STATES = ['present', 'absent']

/** Reads the arguments that all file-editing modules have in common. */
function readTarget(args: ModuleArgs, task: TaskContext) {
  remarkOnBackup(args, task)
  if (task.user !== undefined)
    task.scope.remark('the task runs as another user: here root edits the file, and owns it if it is new')
  const path = readPath(args, task, 'path', 'dest', 'destfile', 'name')
  const attributes = readAttributes(args, task)
  if (Object.keys(attributes).length > 0)
    task.scope.remark(
      'if the path is a link, its target gets the mode and owner, which Ansible may give to the link',
    )
  return { path, ...attributes, ...readValidation(args) }
}

const FINAL_LINE_END = 'a file whose last line has no line end gets one when it is edited'

function readState(args: ModuleArgs): 'present' | 'absent' {
  const state = args.choice('state', STATES) ?? 'present'
  if (state !== 'present' && state !== 'absent') throw new UnsupportedError(`'state: ${state}'`)
  return state
}

function listTexts(text: string, { scope }: TaskContext): readonly string[] {
  return scope
    .listValues(fromPlaybookValue(text).cel)
    .flatMap(value => (value === null ? [] : [stringifyValue(value)]))
}

/**
 * Validates a regular expression.
 * @throws UnsupportedError for Python syntax that RE2 lacks or interprets differently
 */
function checkPattern<Pattern extends string | undefined>(pattern: Pattern, task: TaskContext): Pattern {
  const odd = listTexts(pattern ?? '', task).find(text =>
    /\(\?(<?[=!]|P=|[#(]|[a-z]*[xaLu][a-z]*\))|\\[1-9Z]|\[\[:|\{,\d/.test(text.replaceAll('\\\\', '')),
  )
  if (odd !== undefined)
    throw new UnsupportedError(`the pattern '${odd}' is not one of RE2: no look-around, no back references`)
  return pattern
}

/**
 * Reads a pattern that matches one line.
 * Ansible matches lines including their newline, which matters for patterns such as `^Port\s`.
 */
function readLinePattern(pattern: string | undefined, task: TaskContext): string | undefined {
  if (
    listTexts(pattern ?? '', task).some(text =>
      /(\\[sWDn]|\[\^[^\]]*\]|\[[^\]]*\\s[^\]]*\])\+?\)?\$?$|\\n/.test(text),
    )
  )
    task.scope.remark('the end of the pattern can match the line end in Ansible, and cannot here')
  return checkPattern(pattern, task)
}

function readPosition(
  args: ModuleArgs,
  task: TaskContext,
): { insertAfter?: string; insertBefore?: string; insertAt?: 'start' } {
  const [after, before] = ['insertafter', 'insertbefore'].map(key => args.text(key))
  const isWord = (text: string | undefined): boolean =>
    text?.includes('${{') === true && listTexts(text, task).some(value => /^[BE]OF$/.test(value))
  if (isWord(after) || isWord(before)) throw new UnsupportedError("a variable holds 'BOF' or 'EOF'")
  if (before === 'BOF' || after === 'BOF') return { insertAt: 'start' }
  return definedMembers({
    insertAfter: readLinePattern(after === 'EOF' ? undefined : after, task),
    insertBefore: readLinePattern(before, task),
  })
}

function escapePattern(text: string): string {
  const special = String.raw`[\\.+*?()|\[\]{}^$]`
  if (!text.includes('${{')) return text.replaceAll(new RegExp(special, 'g'), String.raw`\$&`)
  return `\${{ replaceMatches(${fromPlaybookValue(text).cel}, ${JSON.stringify(special)}, ${JSON.stringify(String.raw`\\\0`)}) }}`
}

const convertLineInFile: ModuleConverter = (args, task) => {
  task.scope.remark(`${FINAL_LINE_END}, and a line with a Windows line end is not taken for the wanted line`)
  const state = readState(args)
  const target = readTarget(args, task)
  const search = args.text('search_string')
  const match =
    search === undefined ? readLinePattern(args.optionalText('regexp', 'regex'), task) : escapePattern(search)
  const line = args.text('line', 'value')?.replace(/\n$/, '')
  const position = readPosition(args, task)
  const [create, isFirst, hasBackrefs] = ['create', 'firstmatch', 'backrefs'].map(
    key => args.flag(key) === true,
  )
  if (state === 'absent' && match !== undefined && !match.includes('null'))
    return { line: { ...target, match, state } }
  if (line === undefined || listTexts(line, task).some(text => text.trim() === '' || text.includes('\n')))
    throw new UnsupportedError(
      line === undefined ? "there is no 'line'" : "'line' must be exactly one non-empty line",
    )
  if (state === 'absent') return { line: { ...target, line, ...definedMembers({ match }), state } }
  if (hasBackrefs && match !== undefined) {
    task.scope.remark(
      "with 'backrefs', every line that the pattern matches is replaced here, and only the last one in Ansible",
    )
    return { replace: { ...target, match: `^.*?(?:${match}).*$`, with: line } }
  }
  return {
    line: {
      ...target,
      line,
      ...definedMembers({ match }),
      occurrence: isFirst ? 'first' : 'last',
      ...position,
      ...(create && { create }),
    },
  }
}

const convertBlockInFile: ModuleConverter = (args, task) => {
  task.scope.remark(`${FINAL_LINE_END}, and an end marker in that line counts, which Ansible overlooks`)
  const state = readState(args)
  const target = readTarget(args, task)
  task.scope.remark(
    'if the file has several blocks with these markers, one at most is left: Ansible changes only the last',
  )
  const content = args.text('block', 'content') ?? ''
  const markers = {
    marker: args.text('marker') ?? '# {mark} ANSIBLE MANAGED BLOCK',
    ...definedMembers({ markerBegin: args.text('marker_begin'), markerEnd: args.text('marker_end') }),
  }
  const position = readPosition(args, task)
  const create = args.flag('create') === true
  if (state === 'absent') return { block: { ...target, ...markers, state } }
  return { block: { ...target, content, ...markers, ...position, ...(create && { create }) } }
}

const convertReplace: ModuleConverter = (args, task) => {
  args.requireDefaults({ encoding: 'utf-8' })
  const target = readTarget(args, task)
  const match = checkPattern(args.requireText('regexp'), task)
  const replacement = args.text('replace')
  if (
    listTexts(replacement ?? '', task).some(text =>
      /\\(g<\D|\d\d|0|[abfrv])/.test(text.replaceAll('\\\\', '')),
    )
  )
    throw new UnsupportedError('the replacement has an escape sequence other than \\1, \\g<1>, \\n and \\t')
  if (listTexts(match, task).some(canMatchNothing))
    task.scope.remark(
      'the pattern can match an empty text, and Ansible also finds one after the last line end',
    )
  const [after, before] = ['after', 'before'].map(key => checkPattern(args.text(key), task))
  if ((after ?? before) !== undefined && (target.mode ?? target.owner ?? target.group) !== undefined)
    task.scope.remark("mode and owner are also set where 'after' or 'before' finds nothing")
  return {
    replace: {
      ...target,
      match,
      ...definedMembers({ with: replacement === '' ? undefined : replacement, after, before }),
    },
  }
}

function canMatchNothing(pattern: string): boolean {
  try {
    return new RegExp(pattern.replace(/^\(\?[ims]+\)/, '').replaceAll('(?P<', '(?<')).test('')
  } catch {
    return true
  }
}

const convertIniFile: ModuleConverter = (args, task) => {
  args.requireDefaults({ exclusive: true, allow_no_value: false })
  const state = readState(args)
  const target = readTarget(args, task)
  const [section, option, value] = [
    args.requireText('section'),
    args.requireText('option'),
    args.text('value'),
  ]
  const separator = args.flag('no_extra_spaces') === true ? '=' : ' = '
  const create = args.flag('create') !== false
  const match = `^[ \\t]*${escapePattern(option)}[ \\t]*(=|$)`
  if (state === 'absent') return { line: { ...target, section, match, state } }
  if (value === undefined) throw new UnsupportedError("there is no 'value'")
  task.scope.remark(
    'the option gets the same value, but its place, blank lines and commented-out lines can differ from those that Ansible leaves',
  )
  return {
    line: { ...target, section, line: `${option}${separator}${value}`, match, ...(create && { create }) },
  }
}

const convertPamLimits: ModuleConverter = (args, task) => {
  args.requireDefaults({ use_max: false, use_min: false })
  remarkOnBackup(args, task)
  const [comment, path = '/etc/security/limits.conf'] = [args.text('comment'), args.text('dest')]
  const fields = ['domain', 'limit_type', 'limit_item'].map(key => args.requireText(key))
  const line = [...fields, args.requireText('value'), ...(comment === undefined ? [] : [`#${comment}`])].join(
    '\t',
  )
  task.scope.remark(
    'the limit gets the same value, but the blanks and the comment of its line can differ from those that Ansible leaves',
  )
  return { line: { path, line, match: `^\\s*${fields.map(escapePattern).join('\\s+')}\\s`, create: true } }
}

export const editModules: ModuleTable = {
  lineinfile: convertLineInFile,
  blockinfile: convertBlockInFile,
  replace: convertReplace,
  ini_file: convertIniFile,
  pam_limits: convertPamLimits,
}
