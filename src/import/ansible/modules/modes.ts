import { type ConvertedStep, checkedCommand, shellScript, type TaskContext } from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'

const CLASS_BITS: { readonly [userClass: string]: number } = { u: 0o4700, g: 0o2070, o: 0o1007, a: 0o7777 }
const PERMISSION_BITS: { readonly [letter: string]: number } = {
  r: 0o444,
  w: 0o222,
  x: 0o111,
  s: 0o6000,
  t: 0o1000,
}

export function isRelativeMode(mode: string | undefined): mode is string {
  return /^[ugoa+]/.test(mode ?? '')
}

export function formatMode(mode: number): string {
  return mode.toString(8).padStart(4, '0')
}

/** Applies a symbolic file mode such as 'u+x,go-w' to a numeric mode, as Ansible does. `X` means `x` only if `isSearchable`. */
export function applySymbolicMode(symbolic: string, initialMode: number, isSearchable: boolean): number {
  const combineBits = (letters: string, bits: typeof CLASS_BITS): number =>
    Array.from(letters).reduce((sum, letter) => sum | (bits[letter] ?? 0), 0)
  return symbolic.split(',').reduce((mode, clause) => {
    // Treat '+x' as 'a+x'. They are equivalent with the usual umask.
    const [, classes = '', operator, letters = ''] =
      /^([ugo]+|a)([-+=])([rwxXst]*)$/.exec(clause.replace(/^\+x$/, 'a+x')) ?? []
    if (operator === undefined) throw new UnsupportedError(`the mode '${symbolic}'`)
    const affectedBits = combineBits(classes, CLASS_BITS)
    const bits = affectedBits & combineBits(letters.replace('X', isSearchable ? 'x' : ''), PERMISSION_BITS)
    if (operator === '=') return (mode & ~affectedBits) | bits
    return operator === '+' ? mode | bits : mode & ~bits
  }, initialMode)
}

/** Builds a command that applies a symbolic mode to a path, or to everything below it too. */
export function createRelativeChmodStep(
  path: string,
  symbolic: string,
  isRecursive: boolean,
  task: TaskContext,
): ConvertedStep {
  const searchable = ['(', '-type', 'd', '-o', '-perm', '/111', ')']
  const buildBranch = (isSearchable: boolean, changes: boolean): readonly string[] => {
    const set = formatMode(applySymbolicMode(symbolic, 0, isSearchable))
    const clear = formatMode(0o7777 & ~applySymbolicMode(symbolic, 0o7777, isSearchable))
    const orHasExtraBits = Number(clear) > 0 ? ['-o', '-perm', `/${clear}`] : []
    const differs = ['(', '!', '-perm', `-${set}`, ...orHasExtraBits, ')']
    const action = changes ? ['-exec', 'chmod', `+${set},-${clear}`, '{}', '+'] : ['-print', '-quit']
    const kindTest = isSearchable ? searchable : ['!', ...searchable]
    return ['!', '-type', 'l', ...(symbolic.includes('X') ? kindTest : []), ...differs, ...action]
  }
  const buildFind = (changes: boolean): readonly string[] => [
    ...['find', '-H', path, ...(isRecursive ? [] : ['-maxdepth', '0']), ...buildBranch(true, changes)],
    ...(symbolic.includes('X') ? ['-o', ...buildBranch(false, changes)] : []),
  ]
  const findsNothing = shellScript('found=$("$@") && [ -z "$found" ]', ...buildFind(false))
  return { purpose: 'mode', ...checkedCommand(task, buildFind(true), findsNothing) }
}
