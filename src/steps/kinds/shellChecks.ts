import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import {
  escapeGlob,
  globForValue,
  joinShellCheck,
  pickExpected,
  type ShellCheck,
} from '../../plan/shellCheck.ts'

/** Matches the failure of `stat` for a path that does not exist. */
const ABSENT = '1||*No such file or directory*'
const SHA256_GLOB = '[0-9a-f]'.repeat(64)
const SUPPORTED_MEMBERS = new Set(['kind', 'mode', 'owner', 'group', 'sha256', 'same', 'private'])

export function existsShellCheck(expected: Json): ShellCheck | undefined {
  return expected === true ? buildShellCheck('0|there|*', [ABSENT], true) : undefined
}

/** Translates an expected path status into shell patterns over the output of `stat`. Returns undefined if patterns cannot express it. */
export function pathShellCheck(expected: Json, isStatOnly: boolean): ShellCheck | undefined {
  const anyStatus = (contentGlob: string): string =>
    isStatOnly ? '0|*|[0-7]*|?*|?*|*' : `0|regular*|[0-7]*|?*|?*\n${contentGlob}`
  if (expected === null) return buildShellCheck(ABSENT, [anyStatus(CONTENT_GLOBS.sha256)], isStatOnly)
  if (!isObject(expected)) return undefined
  const isSupported = ([name, value]: [string, Json]): boolean =>
    SUPPORTED_MEMBERS.has(name) && (typeof value === 'string' || typeof value === 'boolean')
  if (!Object.entries(expected).every(isSupported)) return undefined
  const kind = expected['kind'] ?? 'any'
  const type = typeof kind === 'string' ? FILE_TYPE_GLOBS[kind] : undefined
  const contentLine = buildGlobForExpectedContent(expected)
  if (type === undefined || contentLine === NOT_EXPRESSIBLE_AS_GLOB) return undefined
  // Give up unless the command's output fits the check. A content check needs the file's content as well as `stat`,
  // and any other check needs `stat` alone.
  const checksContent = contentLine !== CONTENT_IS_NOT_CHECKED
  if (isStatOnly ? checksContent : !checksContent || kind !== 'file') return undefined
  const mode = expected['private'] === true ? '[0-7]*0' : modeGlob(expected['mode'])
  const statGlobs = [type, mode, ...['owner', 'group'].map(name => accountGlob(expected[name]))]
  if (statGlobs.includes(undefined)) return undefined
  // Require exit code 0, which proves that the command has read the whole file.
  const conclusive = anyStatus('same' in expected ? CONTENT_GLOBS.same : CONTENT_GLOBS.sha256)
  return buildShellCheck(
    `0|${statGlobs.join('|')}${isStatOnly ? '' : '\n'}${contentLine}|*`,
    [conclusive, ABSENT],
    isStatOnly,
  )
}

const FILE_TYPE_GLOBS: { readonly [kind: string]: string } = {
  any: '*',
  file: 'regular*',
  directory: 'directory',
}
const CONTENT_GLOBS = { sha256: `${SHA256_GLOB}  -|*`, same: '[os][ta][hm]*|*' } as const

const CONTENT_IS_NOT_CHECKED = ''
const NOT_EXPRESSIBLE_AS_GLOB = undefined

function buildGlobForExpectedContent(expected: { readonly [name: string]: Json }): string | undefined {
  const { sha256, same: hasSameContent } = expected
  if (hasSameContent !== undefined) return hasSameContent === true ? 'same' : NOT_EXPRESSIBLE_AS_GLOB
  if (sha256 === undefined) return CONTENT_IS_NOT_CHECKED
  const isDigest = typeof sha256 === 'string' && /^[0-9a-f]{64}$/.test(sha256)
  return isDigest ? `${sha256}  -` : NOT_EXPRESSIBLE_AS_GLOB
}

function modeGlob(mode: Json | undefined): string | undefined {
  if (mode === undefined) return '[0-7]*'
  return typeof mode === 'string' && /^[0-7]{4}$/.test(mode) ? mode.replace(/^0+(?=\d)/, '') : undefined
}

function accountGlob(name: Json | undefined): string | undefined {
  if (name === undefined) return '?*'
  return typeof name === 'string' && name !== '' && !name.includes('|') ? escapeGlob(name) : undefined
}

function buildShellCheck(holds: string, known: readonly string[], isStatOnly: boolean): ShellCheck {
  return { holds, known, ...(isStatOnly && { quick: true as const }) }
}

/** Returns shell patterns for checking the output of a script that prints `same`, `other` or `none`. */
export function comparisonShellCheck(_args: Json | undefined, expected: Json): ShellCheck | undefined {
  return expected === 'same' ? { holds: '0|same|*', known: ['0|other|*', '0|none|*'] } : undefined
}

export function permissionsShellCheck(args: Json | undefined, expected: Json): ShellCheck | undefined {
  const wanted = pickExpected(expected, 'mode', 'owner', 'group')
  if (wanted === undefined) return undefined
  const parts = [
    '0|?*|',
    modeGlob(wanted.mode),
    '|',
    accountGlob(wanted.owner),
    '|',
    accountGlob(wanted.group),
    '|',
  ]
  const isMissingFine = isObject(args) && 'ifMissing' in args
  return joinShellCheck(parts, ['0|?*|[0-7]*|?*|?*|', ...(isMissingFine ? [] : [ABSENT])])
}

export function linkShellCheck(_args: Json | undefined, expected: Json): ShellCheck | undefined {
  const target = pickExpected(expected, 'target')?.target
  if (typeof target !== 'string' || target === '') return undefined
  return joinShellCheck(['0|symbolic link\n', escapeGlob(target), '|'], ['0|symbolic link\n*|', ABSENT])
}

/**
 * Returns glob patterns that match the expected value of a kernel parameter. Supports only single-word values, because the kernel
 * prints longer values with tabs between the words.
 */
export function sysctlShellCheck(_args: Json | undefined, expected: Json): ShellCheck | undefined {
  const value = pickExpected(expected, 'value')?.value
  return typeof value === 'string' && /^[\w.-]+$/.test(value)
    ? { holds: `0|${value}|`, known: ['0|?*|'] }
    : undefined
}

export function groupShellCheck(_args: Json | undefined, expected: Json): ShellCheck | undefined {
  const [missing, present] = ['2|*', '0|?*:*:[0-9]*:*|']
  if (expected === null) return { holds: missing, known: [present] }
  const wanted = pickExpected(expected, 'gid')
  return wanted && joinShellCheck(['0|?*:*:', globForValue(wanted.gid, '[0-9]*'), ':*|'], [missing, present])
}

const NO_SUCH_USER = '0|none|*'

/**
 * Returns glob patterns that match a user's passwd entry and groups. If the host lists the groups in a different order, no
 * pattern matches, and runbook falls back on parsing the output itself.
 */
export function userShellCheck(_args: Json | undefined, expected: Json): ShellCheck | undefined {
  const wanted = pickExpected(expected, 'uid', 'home', 'shell', 'groups')
  if (wanted === undefined) return undefined
  const { uid, home, shell, groups } = wanted
  const names = isObject(groups) ? Object.keys(groups) : []
  const groupParts = names.length === 0 ? ['*'] : ['* ', escapeGlob(names.join(' ')), '[ |]*']
  const fields = [
    globForValue(uid, '[0-9]*'),
    ':*:*:',
    globForValue(home, '*'),
    ':',
    globForValue(shell, '*'),
  ]
  return joinShellCheck(['0|?*:*:', ...fields, '\n', ...groupParts], [NO_SUCH_USER])
}

export function accountShellCheck(_args: Json | undefined, expected: Json): ShellCheck | undefined {
  const wanted = pickExpected(expected, 'comment', 'group')
  if (wanted === undefined) return undefined
  const parts = [
    '0|?*:*:*:*:',
    globForValue(wanted.comment, '*'),
    ':*:*\n',
    globForValue(wanted.group, '?*'),
    '|',
  ]
  return joinShellCheck(parts, [NO_SUCH_USER])
}

/** The longest command output that the host can check by itself. Longer output may be truncated there, so runbook checks it. */
const MAX_CHARS_THAT_HOST_CAN_COMPARE = 1_000
const ANY_OTHER_RESULT_FAILS = ['[0-9]*|*']
const passOnlyIf = (resultGlob: string): ShellCheck => ({ holds: resultGlob, known: ANY_OTHER_RESULT_FAILS })

export function buildGlobsForCommandResult(args: Json | undefined, expected: Json): ShellCheck | undefined {
  if (!isObject(expected)) return NOT_EXPRESSIBLE_AS_GLOB
  const { exit: exitCode, output, ...otherExpectations } = expected
  if (typeof exitCode !== 'number' || Object.keys(otherExpectations).length > 0)
    return NOT_EXPRESSIBLE_AS_GLOB
  if (output === undefined) return passOnlyIf(`${exitCode}|*`)
  const queryCapturesOutput = isObject(args) && 'output' in args
  const isShortText =
    typeof output === 'string' && output !== '' && output.length <= MAX_CHARS_THAT_HOST_CAN_COMPARE
  const outputGlob = queryCapturesOutput && isShortText ? escapeGlob(output) : undefined
  return outputGlob === undefined ? NOT_EXPRESSIBLE_AS_GLOB : passOnlyIf(`${exitCode}|${outputGlob}|*`)
}
