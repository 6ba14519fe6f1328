import { existsSync } from 'node:fs'
import { findRepeatedListFlag, type Flag, type FlagName, flags } from './flags.ts'
import {
  getDefaultFile,
  listArgsBeforeSeparator,
  listCommandsBelow,
  listFlags,
  type TypedArgument,
  splitCommandLine,
  splitParts,
  takesFileFlag,
  type TypedCommand,
} from './typedCommand.ts'

/**
 * Rewrites the other spellings of a command line into the one that `commandTable.ts` defines, so that parsers and commands know
 * only that one. A line that is wrong stays wrong, and the parser says why.
 */
export function normalizeSpellings(argv: readonly string[]): readonly string[] {
  const command = splitCommandLine(argv)
  if (command === undefined) return argv
  const planArgv = convertDryRunToPlan(command)
  if (planArgv !== undefined) return normalizeSpellings(planArgv)
  const parts = keepLastOfRepeatedNumberFlags(withFileAsPositional(command), command)
  const words = parts.flatMap(part => normalizeJsonFlag(part, command) ?? normalizeFlagName(part, command))
  return [...command.head, ...words, ...command.tail]
}

/** Returns a warning for each flag that the command accepts for the sake of old scripts, but that has no effect. */
export function describeIgnoredFlags(argv: readonly string[]): string {
  const command = splitCommandLine(argv)
  if (command === undefined) return ''
  const action = command.entry.actions?.[command.action ?? '']
  const ignoredFlags: readonly (string | undefined)[] = action?.ignores ?? []
  return command.parts
    .filter(({ flag }) => ignoredFlags.includes(flag))
    .map(({ flag }) => `warning: --${flag} has no effect on ${command.name}\n`)
    .join('')
}

/** Returns a warning for each flag that was given several values, of which only the last counts. Values may be secret, and are not shown. */
export function describeRepeatedFlags(argv: readonly string[]): string {
  const words = listArgsBeforeSeparator(argv)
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
function keepLastOfRepeatedNumberFlags(
  parts: readonly TypedArgument[],
  command: TypedCommand,
): readonly TypedArgument[] {
  const isNumber = ({ flag }: TypedArgument): boolean =>
    listFlags(command).some(([name, { type }]) => name === flag && type === 'number')
  return parts.filter(part => !isNumber(part) || part === parts.findLast(({ flag }) => flag === part.flag))
}

function convertDryRunToPlan(typed: TypedCommand): readonly string[] | undefined {
  const { head: wordsUpToCommand, parts: args, tail: wordsFromDoubleDash } = typed
  const isDryRun = args.some(({ flag, value }) => flag === 'dry-run' && value === undefined)
  if (typed.name !== 'apply' || !isDryRun || !hasFlagThatOnlyPlanAccepts(typed)) return undefined
  const otherWords = args.filter(({ flag }) => flag !== 'dry-run' && flag !== 'yes').flatMap(arg => arg.words)
  return [...wordsUpToCommand.slice(0, -1), 'plan', ...otherWords, ...wordsFromDoubleDash]
}

function hasFlagThatOnlyPlanAccepts({ entry: apply, parts: args }: TypedCommand): boolean {
  const plan = listCommandsBelow().find(command => command.name === 'plan')
  const planOnlyFlags = plan ? listFlags(plan).filter(([flag]) => !apply.flags.includes(flag)) : []
  const spellings = planOnlyFlags.flatMap(([flag, { preferred: longName }]) => [flag, `--${longName}`])
  return args.some(arg => spellings.includes(arg.flag ?? '') && !isJsonFlag(arg))
}

function isJsonFlag({ flag, value }: TypedArgument): boolean {
  return flag === 'json' ? value === undefined : flag === 'format' && value === 'json'
}

/** Returns the flag by which a command prints JSON, if it has one. */
export function findJsonFlag({ entry }: Pick<TypedCommand, 'entry'>): FlagName | undefined {
  const commandFlags = new Map(listFlags({ entry }))
  if (commandFlags.has('json')) return 'json'
  return (['format', 'output'] as const).find(name => commandFlags.get(name)?.choices?.includes('json'))
}

function normalizeJsonFlag(part: TypedArgument, command: TypedCommand): readonly string[] | undefined {
  const supportedFlag = findJsonFlag(command)
  if (supportedFlag === undefined || part.flag === supportedFlag) return undefined
  const restatesDefaultFormat = part.flag === 'format' && part.value === 'text'
  if (restatesDefaultFormat) return []
  if (!isJsonFlag(part)) return undefined
  return supportedFlag === 'json' ? ['--json'] : [`--${supportedFlag}=json`]
}

function normalizeFlagName({ flag, words }: TypedArgument, { entry }: TypedCommand): readonly string[] {
  const [flagWord = '', ...values] = words
  const [, definition] = listFlags({ entry }).find(([name]) => name === flag) ?? []
  const { preferred: nameInHelp } = definition ?? {}
  const [typedName = ''] = flagWord.split('=')
  const usesNameInHelp = nameInHelp !== undefined && typedName === `--${nameInHelp}`
  return [usesNameInHelp ? flagWord.replace(typedName, `--${flag}`) : flagWord, ...values]
}

/** Makes `-f FILE`, or else the default file, a positional argument. */
function withFileAsPositional(command: TypedCommand): readonly TypedArgument[] {
  if (!takesFileFlag(command.entry) && !takesPlaybookForRun(command)) return withPlaybookAsFlag(command)
  const parts = command.parts.filter(part => !isFileFlag(part))
  const flaggedFiles = command.parts.filter(isFileFlag).map(({ value = '' }) => value)
  const files = flaggedFiles.length > 0 ? flaggedFiles : listDefaultFileIfOmitted(command)
  const position = takesPlaybookForRun(command) ? 0 : parts.findLastIndex(isPositional) + 1
  return parts.toSpliced(position, 0, ...files.map(file => ({ words: [file] })))
}

/** With `--from-host`, the first argument of `resume` and `abandon` is a playbook. */
const takesPlaybookForRun = ({ entry, parts }: TypedCommand): boolean =>
  entry.flags.includes('from-host') && parts.some(({ flag }) => flag === 'from-host')

/** Lets `new drill FILE` and `exec HOST FILE` take the playbook as the other commands do. */
function withPlaybookAsFlag({ entry, parts }: TypedCommand): readonly TypedArgument[] {
  const surplus = parts.filter(isPositional)[Object.keys(entry.positionals ?? {}).length]
  if (!entry.flags.includes('playbook') || parts.some(({ flag }) => flag === 'playbook')) return parts
  return parts.map(part =>
    part === surplus && /\.ya?ml$/.test(part.value ?? '') ? { words: [`--playbook=${part.value}`] } : part,
  )
}

function listDefaultFileIfOmitted(command: TypedCommand): readonly string[] {
  const mayBePlaybook = takesPlaybookForRun(command) || command.name === 'drill stop'
  const candidates = [getDefaultFile(command), mayBePlaybook ? flags.playbook.default : undefined]
  const defaultFile = candidates.find(file => file !== undefined && existsSync(file))
  const requiredCount = command.entry.usage.split(' ').filter(word => word.startsWith('<')).length
  const isOnlyFileMissing = command.parts.filter(isPositional).length === Math.max(0, requiredCount - 1)
  return isOnlyFileMissing && defaultFile !== undefined ? [defaultFile] : []
}

const isFileFlag = ({ flag, value }: TypedArgument): boolean => flag === 'file' && value !== undefined
const isPositional = ({ flag }: TypedArgument): boolean => flag === undefined
