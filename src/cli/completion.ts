import { flags, globalFlags } from './flags.ts'
import { findJsonFlag } from './spellings.ts'
import {
  type Command,
  describeCommand,
  listCommandsBelow,
  listFlags,
  splitCommandLine,
  takesFileFlag,
} from './typedCommand.ts'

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
const FOLDER_FLAG_BY_ID_ARGUMENT: { readonly [word: string]: 'runs-dir' | 'drills-dir' } = {
  run: 'runs-dir',
  drill: 'drills-dir',
}
const NO_COMPLETION: Completion = { words: [] }

export function completeCommandLine(line: string, listIdsIn: ListIds): Completion {
  const [, ...typed] = splitShellWords(line)
  const current = typed.pop() ?? ''
  const isHelp = typed[0] === 'help'
  const before = typed.slice(isHelp ? 1 : 0)
  const command = splitCommandLine(before)
  if (command === undefined) return { words: completeTopCommands(before) }
  const { entry, parts, tail } = command
  if (tail.length > 0) return NO_COMPLETION
  const [, joinedFlag] = /^(--[^=]+)=/.exec(current) ?? []
  const last =
    joinedFlag === undefined ? parts.at(-1) : splitCommandLine([...before, joinedFlag])?.parts.at(-1)
  const value = last?.flag !== undefined && last.value === undefined && completeFlagValue(command, last.flag)
  if (value && joinedFlag !== undefined) {
    const joinedWords = value.words.map(({ word, about }) => ({ word: `${joinedFlag}=${word}`, about }))
    return { ...value, words: joinedWords }
  }
  if (value) return value
  if (current.startsWith('-')) return { words: [...completeFlagNames(command), ...globalFlags] }

  const position = parts.filter(({ flag }) => flag === undefined).length
  const below = position === 0 ? completeCommandNames(listCommandsBelow(command)) : []
  const words = entry.usage.split(' ').slice(1)
  const name = (words[position] ?? words.find(word => word.endsWith('..]')))?.slice(1, -1)
  if (name === undefined || isHelp || (position === 0 && entry.actions)) return { words: below }
  const choices = entry.positionals?.[name]?.choices
  if (choices !== undefined) return { words: toCandidates(choices) }
  const folderFlag = FOLDER_FLAG_BY_ID_ARGUMENT[name]
  if (folderFlag !== undefined) {
    const folder = parts.find(({ flag }) => flag === folderFlag)?.value ?? flags[folderFlag].default
    return { words: [...below, ...toCandidates(listIdsIn(folder).toReversed())] }
  }
  const files =
    command.name === 'apply' ? [...PLAYBOOK_PATTERNS, ...PLAN_PATTERNS] : FILE_PATTERNS_BY_ARGUMENT[name]
  return { words: below, ...(files && { files }) }
}

const SHELL_WORD = /(?:\\.|'[^']*'?|"(?:\\.|[^"\\])*"?|[^\s\\'"])+/gs
const ESCAPE_OR_QUOTE = /\\(.)|['"]/gs
const UNESCAPED_TRAILING_SPACE = /(?:^|[^\\])\s$/

/** Splits a command line like a shell would. The last word may be incomplete or empty. */
function splitShellWords(line: string): readonly string[] {
  const words = (line.match(SHELL_WORD) ?? []).map(word => word.replaceAll(ESCAPE_OR_QUOTE, '$1'))
  return UNESCAPED_TRAILING_SPACE.test(line) ? [...words, ''] : words
}

/** Completes a command's name or alias, of which these words are typed. */
function completeTopCommands(typed: readonly string[]): Completion['words'] {
  const names = listCommandsBelow().flatMap(({ name, entry: { alias, description } }) =>
    [name, ...(alias === undefined ? [] : [alias])].map(text => ({ text, about: description })),
  )
  return [
    ...names,
    { text: 'help', about: 'Show the help of a command' },
    { text: 'version', about: 'Show the version' },
  ].flatMap(({ text, about }) => {
    const words = text.split(' ')
    const word = words[typed.length]
    const beginsAsTyped = typed.every((typedWord, i) => typedWord === words[i])
    return word !== undefined && beginsAsTyped ? { word, about } : []
  })
}

function completeCommandNames(commands: readonly Command[]): Completion['words'] {
  return commands.map(command => ({
    word: command.name.split(' ').at(-1) ?? '',
    about: describeCommand(command),
  }))
}

function toCandidates(words: readonly string[]): Completion['words'] {
  return words.map(word => ({ word, about: '' }))
}

function completeFlagNames(command: Command): Completion['words'] {
  const ownFlags = listFlags(command).flatMap(([name, { preferred, describe: about }]) => {
    const spellings = preferred === undefined ? [name] : [preferred, name]
    return spellings.map(spelling => ({ word: `--${spelling}`, about }))
  })
  const jsonFlag = findJsonFlag(command)
  const acceptsJsonAsShorthand = jsonFlag === 'format' || jsonFlag === 'output'
  return [
    ...ownFlags,
    ...(acceptsJsonAsShorthand ? [{ word: '--json', about: 'Print JSON' }] : []),
    ...(takesFileFlag(command.entry) ? [{ word: '--file', about: flags.file.describe }] : []),
  ]
}

/** Returns undefined if the command has no such flag, or if the flag takes no value. */
function completeFlagValue(command: Command, name: string): Completion | undefined {
  if (name === 'file' || name === 'playbook') return { words: [], files: PLAYBOOK_PATTERNS }
  const flag = listFlags(command).find(([flagName]) => flagName === name)?.[1]
  if (flag === undefined && name === 'format')
    return findJsonFlag(command) && { words: toCandidates(['text', 'json']) }
  if (flag === undefined || flag.type === 'boolean') return undefined
  return flag.choices === undefined ? { words: [], files: ['*'] } : { words: toCandidates(flag.choices) }
}
