import { getCommandName } from './commandTable.ts'
import {
  type Command,
  getAcceptedFlags,
  listCommandsBelow,
  listOperands,
  listSpellings,
  splitCommandLine,
} from './commandTree.ts'
import { flags, globalFlags } from './flags.ts'
import { splitShellWords } from '../import/shellWords.ts'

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
const BUILT_IN_COMMANDS = [
  { word: 'help', about: 'Show the help of a command' },
  { word: 'version', about: 'Show the version' },
]
const NO_COMPLETION: Completion = { words: [] }

export function completeCommandLine(line: string, listIdsIn: ListIds): Completion {
  // Append a letter before splitting, and remove it afterwards. If the line ends with a space, this gives us an empty last word
  // to complete, which splitting would otherwise drop.
  const [, ...typed] = splitShellWords(`${line}x`)
  const current = typed.pop()?.slice(0, -1) ?? ''
  if (typed.includes('--')) return NO_COMPLETION
  const { command, operands, given } = splitCommandLine(typed)
  if (command === undefined)
    return operands.length > 0 ? NO_COMPLETION : { words: [...completeCommandNames(), ...BUILT_IN_COMMANDS] }
  const { entry } = command
  const [, joinedFlag] = /^(--[^=]+)=/.exec(current) ?? []
  const value = completeFlagValue(command, joinedFlag ?? typed.at(-1) ?? '')
  if (value && joinedFlag !== undefined) {
    const joinedWords = value.words.map(({ word, about }) => ({ word: `${joinedFlag}=${word}`, about }))
    return { ...value, words: joinedWords }
  }
  if (value) return value
  if (current.startsWith('-')) return { words: completeFlagNames(command) }

  const below = operands.length === 0 ? completeCommandNames(command) : []
  const words = listOperands(entry)
  const name = (words[operands.length] ?? words.find(word => word.endsWith('..]')))?.slice(1, -1)
  if (name === undefined || given['help'] === true) return { words: below }
  const choices = entry.positionals?.[name]?.choices
  if (choices !== undefined) return { words: toCandidates(choices) }
  const folderFlag = FOLDER_FLAG_BY_ID_ARGUMENT[name]
  if (folderFlag !== undefined) {
    const folder = typeof given[folderFlag] === 'string' ? given[folderFlag] : flags[folderFlag].default
    return { words: [...below, ...toCandidates(listIdsIn(folder).toReversed())] }
  }
  const files =
    command.name === 'apply' ? [...PLAYBOOK_PATTERNS, ...PLAN_PATTERNS] : FILE_PATTERNS_BY_ARGUMENT[name]
  return { words: below, ...(files && { files }) }
}

function completeCommandNames(parent?: Command): Completion['words'] {
  return listCommandsBelow(parent).map(({ entry }) => ({
    word: getCommandName(entry),
    about: entry.description,
  }))
}

function toCandidates(words: readonly string[]): Completion['words'] {
  return words.map(word => ({ word, about: '' }))
}

function completeFlagNames({ entry }: Command): Completion['words'] {
  const { input, color, ...others } = globalFlags
  const all = { ...getAcceptedFlags(entry), ...others, 'no-input': input, 'no-color': color }
  return Object.entries(all).flatMap(([name, flag]) =>
    listSpellings(name, flag)
      .filter(word => word.startsWith('--'))
      .map(word => ({ word, about: flag.describe })),
  )
}

/** Returns the completions for a flag's value. Returns undefined if `word` is not a flag that takes a value. */
function completeFlagValue({ entry }: Command, word: string): Completion | undefined {
  const [name, flag] =
    Object.entries(getAcceptedFlags(entry)).find(named => listSpellings(...named).includes(word)) ?? []
  if (flag === undefined || flag.type === 'boolean') return undefined
  if (name === 'file' || name === 'playbook') return { words: [], files: PLAYBOOK_PATTERNS }
  return flag.choices === undefined ? { words: [], files: ['*'] } : { words: toCandidates(flag.choices) }
}
