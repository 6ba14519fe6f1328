import { type FlagName, flags } from './flags.ts'
import type { VerbEntry } from './verbEntry.ts'
import { getCommandName, verbTable } from './verbTable.ts'

export interface Completion {
  readonly words: readonly { readonly word: string; readonly about: string }[]
  /** Glob patterns of the file names that the shell should offer as completions. */
  readonly files?: readonly string[]
}

export type ListIds = (folder: string) => readonly string[]

const PLAYBOOK_PATTERNS = ['*.yml', '*.yaml']
const PLAN_PATTERNS = ['*.json']
const FILE_PATTERNS_BY_ARGUMENT: { readonly [word: string]: readonly string[] } = {
  file: PLAYBOOK_PATTERNS,
  'more..': PLAYBOOK_PATTERNS,
  plan: PLAN_PATTERNS,
  before: PLAN_PATTERNS,
  after: PLAN_PATTERNS,
}
const FOLDER_FLAG_BY_ID_ARGUMENT: { readonly [word: string]: FlagName } = {
  run: 'runs-dir',
  drill: 'drills-dir',
}
const GLOBAL_FLAGS = [
  { word: '--help', about: 'Show help' },
  { word: '--no-input', about: 'Ask nothing: fail instead' },
  { word: '--no-color', about: 'No colours' },
]
const NO_COMPLETION: Completion = { words: [] }

export function completeCommandLine(line: string, listIdsIn: ListIds): Completion {
  const typed = splitShellWords(line)
  const [, commandName = '', ...rest] = typed
  if (typed.length <= 2) return { words: completeCommandNames(verbTable) }
  const command = verbTable.find(entry => getCommandName(entry) === commandName)
  const subcommand = command?.subcommands?.find(entry => getCommandName(entry) === rest[0])
  const entry = subcommand !== undefined && rest.length > 1 ? subcommand : command
  if (entry === undefined || rest.slice(0, -1).includes('--')) return NO_COMPLETION
  const before = rest.slice(entry === subcommand ? 1 : 0, -1)
  const current = rest.at(-1) ?? ''

  const [, flagName, value] = /^--([^=]+)=(.*)$/s.exec(current) ?? []
  if (flagName !== undefined && value !== undefined) {
    const { words, files } = completeFlagValue(entry, flagName)
    return {
      words: words.map(candidate => ({ ...candidate, word: `--${flagName}=${candidate.word}` })),
      ...(files && { files }),
    }
  }
  const previousFlag = parseFlagName(before.at(-1))
  if (previousFlag !== undefined && isFlagWithValue(before.at(-1)))
    return completeFlagValue(entry, previousFlag)
  if (current.startsWith('-')) return { words: [...completeFlagNames(entry), ...GLOBAL_FLAGS] }

  const position = before.filter((word, i) => !word.startsWith('-') && !isFlagWithValue(before[i - 1])).length
  const words = entry.usage.split(' ').slice(1)
  const name = (words[position] ?? words.find(word => word.endsWith('..]')))?.slice(1, -1)
  const subcommandNames = position === 0 ? completeCommandNames(entry.subcommands ?? []) : []
  if (name === undefined) return { words: subcommandNames }
  const choices = entry.positionals?.[name]?.choices
  if (choices !== undefined) return { words: toCandidates(choices) }
  const folder = FOLDER_FLAG_BY_ID_ARGUMENT[name]
  if (folder !== undefined)
    return {
      words: [
        ...subcommandNames,
        ...toCandidates([...listIdsIn(findFlagValue(before, folder) ?? getFlagDefault(folder))].reverse()),
      ],
    }
  const files =
    getCommandName(entry) === 'apply'
      ? [...PLAYBOOK_PATTERNS, ...PLAN_PATTERNS]
      : FILE_PATTERNS_BY_ARGUMENT[name]
  return { words: subcommandNames, ...(files && { files }) }
}

const SHELL_WORD = /(?:\\.|'[^']*'?|"(?:\\.|[^"\\])*"?|[^\s\\'"])+/gs
const ESCAPE_OR_QUOTE = /\\(.)|['"]/gs
const UNESCAPED_TRAILING_SPACE = /(?:^|[^\\])\s$/

/** Splits a command line like a shell would. The last word may be incomplete or empty. */
function splitShellWords(line: string): readonly string[] {
  const words = (line.match(SHELL_WORD) ?? []).map(word => word.replaceAll(ESCAPE_OR_QUOTE, '$1'))
  return UNESCAPED_TRAILING_SPACE.test(line) ? [...words, ''] : words
}

function completeCommandNames(entries: readonly VerbEntry[]): Completion['words'] {
  return entries.map(entry => ({ word: getCommandName(entry), about: entry.description }))
}

function toCandidates(words: readonly string[]): Completion['words'] {
  return words.map(word => ({ word, about: '' }))
}

function completeFlagNames({ flags: flagNames, flagOverrides }: VerbEntry): Completion['words'] {
  return flagNames.map(name => ({
    word: `--${name}`,
    about: flagOverrides?.[name]?.describe ?? flags[name].describe,
  }))
}

function completeFlagValue({ flagOverrides }: VerbEntry, name: string): Completion {
  if (!isFlagName(name)) return NO_COMPLETION
  const flag = flags[name]
  const choices = flagOverrides?.[name]?.choices ?? ('choices' in flag ? flag.choices : undefined)
  return choices === undefined ? { words: [], files: ['*'] } : { words: toCandidates(choices) }
}

const isFlagName = (name: string): name is FlagName => Object.hasOwn(flags, name)

/** Returns the name of the flag for an argument such as `--out` or `-o`. */
function parseFlagName(word: string | undefined): FlagName | undefined {
  const nameFromAlias = Object.entries(flags).find(
    ([, flag]) => 'alias' in flag && word === `-${flag.alias}`,
  )?.[0]
  const name = nameFromAlias ?? (word?.startsWith('--') === true ? word.slice(2) : '')
  return isFlagName(name) ? name : undefined
}

function isFlagWithValue(word: string | undefined): boolean {
  const name = parseFlagName(word)
  return name !== undefined && !('type' in flags[name] && flags[name].type === 'boolean')
}

function findFlagValue(words: readonly string[], name: FlagName): string | undefined {
  const flagIndex = words.indexOf(`--${name}`)
  return flagIndex < 0
    ? words.find(word => word.startsWith(`--${name}=`))?.slice(name.length + 3)
    : words[flagIndex + 1]
}

function getFlagDefault(name: FlagName): string {
  const flag = flags[name]
  return 'default' in flag ? String(flag.default) : '.'
}
