import { type FlagName, flags } from './flags.ts'
import type { VerbEntry } from './verbEntry.ts'
import { getCommandName, verbTable } from './verbTable.ts'

/** Shell completion candidates for the cursor position. */
export interface Completion {
  readonly words: readonly { readonly word: string; readonly about: string }[]
  /** Glob patterns such as '*.yml' for files that the shell should offer itself. */
  readonly files?: readonly string[]
}

/** Lists the ids of the runs or drills in a folder, oldest first. */
export type ListIds = (folder: string) => readonly string[]

const playbooks = ['*.yml', '*.yaml']
const plans = ['*.json']
const fileWords: { readonly [word: string]: readonly string[] } = {
  file: playbooks,
  'more..': playbooks,
  plan: plans,
  before: plans,
  after: plans,
}
const idWords: { readonly [word: string]: FlagName } = { run: 'runs-dir', drill: 'drills-dir' }
const everywhere = [
  { word: '--help', about: 'Show help' },
  { word: '--no-input', about: 'Ask nothing: fail instead' },
  { word: '--no-color', about: 'No colours' },
]
const nothing: Completion = { words: [] }

/** Returns the completion candidates for a command line that ends at the cursor. */
export function completeCommandLine(line: string, idsIn: ListIds): Completion {
  const typed = splitShellWords(line)
  const [, first = '', ...rest] = typed
  if (typed.length <= 2) return { words: completeCommandNames(verbTable) }
  const outer = verbTable.find(entry => getCommandName(entry) === first)
  const inner = outer?.more?.find(entry => getCommandName(entry) === rest[0])
  const entry = inner !== undefined && rest.length > 1 ? inner : outer
  if (entry === undefined || rest.slice(0, -1).includes('--')) return nothing
  const before = rest.slice(entry === inner ? 1 : 0, -1)
  const current = rest.at(-1) ?? ''

  const [, named, value] = /^--([^=]+)=(.*)$/s.exec(current) ?? []
  if (named !== undefined && value !== undefined) {
    const { words, files } = completeFlagValue(entry, named)
    return {
      words: words.map(candidate => ({ ...candidate, word: `--${named}=${candidate.word}` })),
      ...(files && { files }),
    }
  }
  const last = parseFlagName(before.at(-1))
  if (last !== undefined && takesValue(last)) return completeFlagValue(entry, last)
  if (current.startsWith('-')) return { words: [...completeFlagNames(entry), ...everywhere] }

  const position = before.filter((word, i) => !word.startsWith('-') && !isFlagWithValue(before[i - 1])).length
  const words = entry.typed.split(' ').slice(1)
  const name = (words[position] ?? words.find(word => word.endsWith('..]')))?.slice(1, -1)
  const second = position === 0 ? completeCommandNames(entry.more ?? []) : []
  if (name === undefined) return { words: second }
  const choices = entry.words?.[name]?.choices
  if (choices !== undefined) return { words: toCandidates(choices) }
  const folder = idWords[name]
  if (folder !== undefined)
    return {
      words: [
        ...second,
        ...toCandidates([...idsIn(findFlagValue(before, folder) ?? getFlagDefault(folder))].reverse()),
      ],
    }
  const files = getCommandName(entry) === 'apply' ? [...playbooks, ...plans] : fileWords[name]
  return { words: second, ...(files && { files }) }
}

/** Splits a command line like a shell would. The last word may be incomplete or empty. */
function splitShellWords(line: string): readonly string[] {
  const words = line.match(/(?:\\.|'[^']*'?|"(?:\\.|[^"\\])*"?|[^\s\\'"])+/gs) ?? []
  const plainWords = words.map(word => word.replaceAll(/\\(.)|['"]/gs, '$1'))
  return /(?:^|[^\\])\s$/.test(line) ? [...plainWords, ''] : plainWords
}

function completeCommandNames(entries: readonly VerbEntry[]): Completion['words'] {
  return entries.map(entry => ({ word: getCommandName(entry), about: entry.does }))
}

function toCandidates(words: readonly string[]): Completion['words'] {
  return words.map(word => ({ word, about: '' }))
}

function completeFlagNames({ flags: own, instead }: VerbEntry): Completion['words'] {
  return own.map(name => ({ word: `--${name}`, about: instead?.[name]?.describe ?? flags[name].describe }))
}

/** Completes a flag's value: its fixed choices if it has any, otherwise file names. */
function completeFlagValue({ instead }: VerbEntry, name: string): Completion {
  if (!isFlag(name)) return nothing
  const flag = flags[name]
  const choices = instead?.[name]?.choices ?? ('choices' in flag ? flag.choices : undefined)
  return choices === undefined ? { words: [], files: ['*'] } : { words: toCandidates(choices) }
}

const isFlag = (name: string): name is FlagName => Object.hasOwn(flags, name)

/** Returns the name of the flag for an argument such as `--out` or `-o`. */
function parseFlagName(word: string | undefined): FlagName | undefined {
  const short = Object.entries(flags).find(([, flag]) => 'alias' in flag && word === `-${flag.alias}`)?.[0]
  const name = short ?? (word?.startsWith('--') === true ? word.slice(2) : '')
  return isFlag(name) ? name : undefined
}

function takesValue(name: FlagName): boolean {
  const flag = flags[name]
  return !('type' in flag && flag.type === 'boolean')
}

/** True if the argument is a flag that takes the next argument as its value. */
function isFlagWithValue(word: string | undefined): boolean {
  const flag = parseFlagName(word)
  return flag !== undefined && takesValue(flag)
}

function findFlagValue(words: readonly string[], name: FlagName): string | undefined {
  const at = words.indexOf(`--${name}`)
  return at < 0 ? words.find(word => word.startsWith(`--${name}=`))?.slice(name.length + 3) : words[at + 1]
}

function getFlagDefault(name: FlagName): string {
  const flag = flags[name]
  return 'default' in flag ? String(flag.default) : '.'
}
