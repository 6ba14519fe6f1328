import { existsSync } from 'node:fs'
import { findRepeatedListFlag, type Flag, type FlagName, flags } from './flags.ts'
import {
  getDefaultFile,
  listCommandsBelow,
  listFlags,
  type Part,
  splitCommandLine,
  splitParts,
  takesFileFlag,
  type TypedCommand,
} from './typedCommand.ts'

/**
 * Rewrites the other spellings of a command line into the one that `verbTable.ts` defines, so that parsers and commands know
 * only that one. A line that is wrong stays wrong, and the parser says why.
 */
export function normalizeSpellings(argv: readonly string[]): readonly string[] {
  const typed = splitCommandLine(argv)
  if (typed === undefined) return argv
  const asPlan = convertDryRunToPlan(typed)
  if (asPlan !== undefined) return normalizeSpellings(asPlan)
  const parts = dropOverriddenNumbers(placeFile(typed), typed)
  const words = parts.flatMap(part => spellJson(part, typed) ?? spellFlag(part, typed))
  return [...typed.head, ...words, ...typed.tail]
}

/** Returns a warning for each flag that the command accepts for the sake of old scripts, but that has no effect. */
export function describeIgnoredFlags(argv: readonly string[]): string {
  const typed = splitCommandLine(argv)
  const ignored: readonly (string | undefined)[] = typed?.entry.actions?.[typed.action ?? '']?.ignores ?? []
  return (typed?.parts ?? [])
    .filter(({ flag }) => ignored.includes(flag))
    .map(({ flag }) => `warning: --${flag} has no effect on ${typed?.name}\n`)
    .join('')
}

/** Returns a warning for each flag that was given several values, of which only the last counts. Values may be secret, and are not shown. */
export function describeRepeatedFlags(argv: readonly string[]): string {
  const words = argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv
  // A repeated list flag is refused.
  if (findRepeatedListFlag(words) !== undefined) return ''
  // yargs also accepts --runsDir for --runs-dir.
  const dashed = words.map(word =>
    word.replace(/^--\w+/, name => name.replaceAll(/[A-Z]/g, '-$&').toLowerCase()),
  )
  const valuesByName = new Map<string, Set<string>>()
  for (const { flag, value } of splitParts(dashed, splitCommandLine(words)?.entry)) {
    if (flag === undefined || value === undefined || !Object.hasOwn(flags, flag)) continue
    const { preferred = flag }: Flag = flags[flag as FlagName]
    const isAssignment = flag === 'set' && value.includes('=')
    const name = isAssignment ? `set ${value.slice(0, value.indexOf('='))}` : preferred
    valuesByName.set(name, (valuesByName.get(name) ?? new Set<string>()).add(value))
  }
  return [...valuesByName]
    .filter(([, values]) => values.size > 1)
    .map(([name]) => `warning: --${name} was given more than once; only the last value counts\n`)
    .join('')
}

/** Keeps only the last of a repeated number flag, because yargs reads `--parallel 5 --parallel 1` as 6. */
function dropOverriddenNumbers(parts: readonly Part[], typed: TypedCommand): readonly Part[] {
  const isNumber = ({ flag }: Part): boolean =>
    listFlags(typed).some(([name, { type }]) => name === flag && type === 'number')
  return parts.filter(part => !isNumber(part) || part === parts.findLast(({ flag }) => flag === part.flag))
}

/** Turns `apply --dry-run` into `plan` if it has a flag that only `plan` takes. */
function convertDryRunToPlan({
  name,
  entry,
  head,
  parts,
  tail,
}: TypedCommand): readonly string[] | undefined {
  const plan = listCommandsBelow().find(command => command.name === 'plan')
  const isDryRun = parts.some(({ flag, value }) => flag === 'dry-run' && value === undefined)
  if (name !== 'apply' || !isDryRun || plan === undefined) return undefined
  const planFlags = listFlags(plan)
    .filter(([flag]) => !entry.flags.includes(flag))
    .flatMap(([flag, { preferred }]) => [flag, `--${preferred}`])
  if (!parts.some(part => planFlags.includes(part.flag ?? '') && !isJsonFlag(part))) return undefined
  const kept = parts.filter(({ flag }) => flag !== 'dry-run' && flag !== 'yes')
  return [...head.slice(0, -1), 'plan', ...kept.flatMap(({ words }) => words), ...tail]
}

function isJsonFlag({ flag, value }: Part): boolean {
  return flag === 'json' ? value === undefined : flag === 'format' && value === 'json'
}

/** Returns the flag by which a command prints JSON, if it has one. */
export function findJsonFlag({ entry }: Pick<TypedCommand, 'entry'>): FlagName | undefined {
  const own = new Map(listFlags({ entry }))
  return own.has('json')
    ? 'json'
    : (['format', 'output'] as const).find(name => own.get(name)?.choices?.includes('json'))
}

function spellJson(part: Part, typed: TypedCommand): readonly string[] | undefined {
  const jsonFlag = findJsonFlag(typed)
  if (jsonFlag === undefined || part.flag === jsonFlag) return undefined
  if (part.flag === 'format' && part.value === 'text') return []
  if (!isJsonFlag(part)) return undefined
  return jsonFlag === 'json' ? ['--json'] : [`--${jsonFlag}=json`]
}

function spellFlag({ flag, words: [first = '', ...rest] }: Part, { entry }: TypedCommand): readonly string[] {
  const definition = listFlags({ entry }).find(([name]) => name === flag)?.[1]
  const isPreferred =
    definition?.preferred !== undefined && first.split('=')[0] === `--${definition.preferred}`
  return [isPreferred ? first.replace(/^[^=]+/, `--${flag}`) : first, ...rest]
}

/** Makes `-f FILE`, or else the default file, the last positional argument. */
function placeFile(typed: TypedCommand): readonly Part[] {
  const isFileFlag = ({ flag, value }: Part): boolean => flag === 'file' && value !== undefined
  if (!takesFileFlag(typed.entry)) return typed.parts
  const parts = typed.parts.filter(part => !isFileFlag(part))
  const named = typed.parts.filter(isFileFlag).map(({ value = '' }) => value)
  const fallback = getDefaultFile(typed)
  const required = typed.entry.usage.split('<').length - 1
  const isMissing = parts.filter(({ flag }) => flag === undefined).length === required - 1
  const files =
    named.length === 0 && isMissing && fallback !== undefined && existsSync(fallback) ? [fallback] : named
  const end = parts.findLastIndex(({ flag }) => flag === undefined) + 1
  return parts.toSpliced(end, 0, ...files.map(file => ({ words: [file] })))
}
