import { type FlagName, flags } from './flags.ts'
import type { VerbEntry } from './verbEntry.ts'
import { nameOf, verbTable } from './verbTable.ts'

/** Shell completion candidates for the cursor position. */
export interface Completion {
  readonly words: readonly { readonly word: string; readonly about: string }[]
  /** Glob patterns such as '*.yml' for files that the shell should offer itself. */
  readonly files?: readonly string[]
}

/** Lists the ids of the runs or drills in a folder, oldest first. */
export type IdsIn = (folder: string) => readonly string[]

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
export function complete(line: string, idsIn: IdsIn): Completion {
  const typed = wordsOf(line)
  const [, first = '', ...rest] = typed
  if (typed.length <= 2) return { words: described(verbTable) }
  const outer = verbTable.find(entry => nameOf(entry) === first)
  const inner = outer?.more?.find(entry => nameOf(entry) === rest[0])
  const entry = inner !== undefined && rest.length > 1 ? inner : outer
  if (entry === undefined || rest.slice(0, -1).includes('--')) return nothing
  const before = rest.slice(entry === inner ? 1 : 0, -1)
  const current = rest.at(-1) ?? ''

  const [, named, value] = /^--([^=]+)=(.*)$/s.exec(current) ?? []
  if (named !== undefined && value !== undefined) {
    const { words, files } = valuesOf(entry, named)
    return {
      words: words.map(candidate => ({ ...candidate, word: `--${named}=${candidate.word}` })),
      ...(files && { files }),
    }
  }
  const last = flagOf(before.at(-1))
  if (last !== undefined && takesValue(last)) return valuesOf(entry, last)
  if (current.startsWith('-')) return { words: [...flagWords(entry), ...everywhere] }

  const position = before.filter((word, i) => !word.startsWith('-') && !isValue(before[i - 1])).length
  const words = entry.typed.split(' ').slice(1)
  const name = (words[position] ?? words.find(word => word.endsWith('..]')))?.slice(1, -1)
  const second = position === 0 ? described(entry.more ?? []) : []
  if (name === undefined) return { words: second }
  const choices = entry.words?.[name]?.choices
  if (choices !== undefined) return { words: plain(choices) }
  const folder = idWords[name]
  if (folder !== undefined)
    return { words: [...second, ...plain([...idsIn(given(before, folder) ?? defaultOf(folder))].reverse())] }
  const files = nameOf(entry) === 'apply' ? [...playbooks, ...plans] : fileWords[name]
  return { words: second, ...(files && { files }) }
}

/** Splits a command line like a shell would. The last word may be incomplete or empty. */
function wordsOf(line: string): readonly string[] {
  const words = line.match(/(?:\\.|'[^']*'?|"(?:\\.|[^"\\])*"?|[^\s\\'"])+/gs) ?? []
  const plainWords = words.map(word => word.replaceAll(/\\(.)|['"]/gs, '$1'))
  return /(?:^|[^\\])\s$/.test(line) ? [...plainWords, ''] : plainWords
}

function described(entries: readonly VerbEntry[]): Completion['words'] {
  return entries.map(entry => ({ word: nameOf(entry), about: entry.does }))
}

function plain(words: readonly string[]): Completion['words'] {
  return words.map(word => ({ word, about: '' }))
}

function flagWords({ flags: own, instead }: VerbEntry): Completion['words'] {
  return own.map(name => ({ word: `--${name}`, about: instead?.[name]?.describe ?? flags[name].describe }))
}

/** Completes a flag's value: its fixed choices if it has any, otherwise file names. */
function valuesOf({ instead }: VerbEntry, name: string): Completion {
  if (!isFlag(name)) return nothing
  const flag = flags[name]
  const choices = instead?.[name]?.choices ?? ('choices' in flag ? flag.choices : undefined)
  return choices === undefined ? { words: [], files: ['*'] } : { words: plain(choices) }
}

const isFlag = (name: string): name is FlagName => Object.hasOwn(flags, name)

/** Returns the name of the flag for an argument such as `--out` or `-o`. */
function flagOf(word: string | undefined): FlagName | undefined {
  const short = Object.entries(flags).find(([, flag]) => 'alias' in flag && word === `-${flag.alias}`)?.[0]
  const name = short ?? (word?.startsWith('--') === true ? word.slice(2) : '')
  return isFlag(name) ? name : undefined
}

function takesValue(name: FlagName): boolean {
  const flag = flags[name]
  return !('type' in flag && flag.type === 'boolean')
}

/** True if the argument is a flag that takes the next argument as its value. */
function isValue(word: string | undefined): boolean {
  const flag = flagOf(word)
  return flag !== undefined && takesValue(flag)
}

function given(words: readonly string[], name: FlagName): string | undefined {
  const at = words.indexOf(`--${name}`)
  return at < 0 ? words.find(word => word.startsWith(`--${name}=`))?.slice(name.length + 3) : words[at + 1]
}

function defaultOf(name: FlagName): string {
  const flag = flags[name]
  return 'default' in flag ? String(flag.default) : '.'
}
