import type { Json } from '../../plan/step.ts'
import { escapeGlob, type ShellCheck } from '../../plan/shellCheck.ts'

/** Matches the failure of `stat` for a path that does not exist. */
const ABSENT = '[!0]||*No such file or directory*'
const SHA256_GLOB = '[0-9a-f]'.repeat(64)
const SUPPORTED_MEMBERS = new Set(['kind', 'mode', 'owner', 'group', 'sha256', 'same'])

/**
 * Returns the shell pattern for "the path exists". The opposite case is not handled, because no step checks
 * absence this way.
 */
export function existsShellCheck(expected: Json): ShellCheck | undefined {
  return expected === true ? buildShellCheck('0|there|*', [ABSENT, ''], true) : undefined
}

/** Translates an expected path status into shell patterns over the output of `stat`. Returns undefined if patterns cannot express it. */
export function pathShellCheck(expected: Json, quick: boolean): ShellCheck | undefined {
  if (expected === null)
    return buildShellCheck(
      ABSENT,
      [quick ? '0|*|[0-7]*|?*|?*|*' : `0|regular*|[0-7]*|?*|?*\n${SHA256_GLOB}  -|*`, ''],
      quick,
    )
  if (typeof expected !== 'object' || Array.isArray(expected)) return undefined
  const wanted = expected as { readonly [name: string]: Json }
  if (
    Object.entries(wanted).some(([name, value]) => !SUPPORTED_MEMBERS.has(name) || !isStringOrBoolean(value))
  )
    return undefined
  const kind = wanted['kind'] ?? 'any'
  const type = typeof kind === 'string' ? FILE_TYPE_GLOBS[kind] : undefined
  const contentLine = formatExpectedChecksumLine(wanted)
  if (type === undefined || contentLine === undefined) return undefined
  // A quick check cannot compare content. A full check works only for a regular file with expected content.
  if (quick ? contentLine !== '' : contentLine === '' || kind !== 'file') return undefined
  const mode = modeGlob(wanted['mode'])
  const words = [type, mode, ...['owner', 'group'].map(name => accountGlob(wanted[name]))]
  if (words.includes(undefined)) return undefined
  // Exit code 0 guarantees that the output after the stat line (a digest or comparison result) is complete.
  const known = quick
    ? '0|*|[0-7]*|?*|?*|*'
    : `0|regular*|[0-7]*|?*|?*\n${CONTENT_GLOBS[contentCheckKind(wanted)]}`
  return buildShellCheck(`0|${words.join('|')}${quick ? '' : '\n'}${contentLine}|*`, [known, ABSENT], quick)
}

const FILE_TYPE_GLOBS: { readonly [kind: string]: string } = {
  any: '*',
  file: 'regular*',
  directory: 'directory',
}
const CONTENT_GLOBS = { sha256: `${SHA256_GLOB}  -|*`, same: '[os][ta][hm]*|*' } as const

function contentCheckKind(wanted: { readonly [name: string]: Json }): 'sha256' | 'same' {
  return 'same' in wanted ? 'same' : 'sha256'
}

function formatExpectedChecksumLine(wanted: { readonly [name: string]: Json }): string | undefined {
  const { sha256, same } = wanted
  if (same !== undefined) return same === true ? 'same' : undefined
  if (sha256 === undefined) return ''
  return typeof sha256 === 'string' && /^[0-9a-f]{64}$/.test(sha256) ? `${sha256}  -` : undefined
}

function modeGlob(mode: Json | undefined): string | undefined {
  if (mode === undefined) return '[0-7]*'
  return typeof mode === 'string' && /^[0-7]{4}$/.test(mode) ? mode.replace(/^0+(?=\d)/, '') : undefined
}

function accountGlob(name: Json | undefined): string | undefined {
  if (name === undefined) return '?*'
  return typeof name === 'string' && name !== '' && !name.includes('|') ? escapeGlob(name) : undefined
}

function isStringOrBoolean(value: Json): boolean {
  return typeof value === 'string' || typeof value === 'boolean'
}

function buildShellCheck(holds: string, known: readonly [string, string], quick: boolean): ShellCheck {
  return { holds, known, ...(quick && { quick: true as const }) }
}

/** Translates an expected exit code and optional output into shell patterns. */
export function commandShellCheck(args: Json | undefined, expected: Json): ShellCheck | undefined {
  if (typeof expected !== 'object' || expected === null || Array.isArray(expected)) return undefined
  const { exit, output, ...otherMembers } = expected as { readonly [name: string]: Json }
  if (typeof exit !== 'number' || Object.keys(otherMembers).length > 0) return undefined
  const known = ['[0-9]*|*', ''] as const
  if (output === undefined) return { holds: `${exit}|*`, known }
  const hasOutput = typeof args === 'object' && args !== null && 'output' in args
  // Long output may be truncated, so leave it to the fact's parser.
  if (typeof output !== 'string' || !hasOutput || output === '' || output.length > 1_000) return undefined
  const text = escapeGlob(output)
  return text === undefined ? undefined : { holds: `${exit}|${text}|*`, known }
}
