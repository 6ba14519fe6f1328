import { parseArgs } from 'node:util'
import { type Flag, findRepeatedListFlag } from './flags.ts'
import { normalizeSpellings } from './spellings.ts'
import { listFlags } from './typedCommand.ts'
import type { CommandEntry } from './commandEntry.ts'
import { getCommandName, commandTable } from './commandTable.ts'

/**
 * Parses a simple command line without the yargs library, which is slow to load. Returns undefined if the command line
 * needs yargs.
 */
export function parseSimpleArgs(
  argv: readonly string[],
): { readonly entry: CommandEntry; readonly args: { readonly [name: string]: unknown } } | undefined {
  const [command, ...rest] = normalizeSpellings(argv)
  const entry = commandTable.find(candidate => getCommandName(candidate) === command)
  if (entry === undefined || rest.some(needsFullParser) || findRepeatedListFlag(rest) !== undefined)
    return undefined
  if (entry.subcommands?.some(candidate => getCommandName(candidate) === rest[0]) === true) return undefined
  const commandFlags = listFlags({ entry })
  const given = tryParseArgs(rest, commandFlags)
  if (given === undefined) return undefined
  const args: { [name: string]: unknown } = {}
  for (const [name, flag] of commandFlags) {
    const value = convertSimpleFlagValue(given.values[name], flag)
    if (value === NEEDS_FULL_PARSER) return undefined
    if (value !== undefined)
      args[name.replaceAll(/-(\w)/g, (_, letter: string) => letter.toUpperCase())] = value
  }
  const words = entry.usage.split(' ').slice(1)
  if (given.positionals.length > words.length) return undefined
  for (const [i, word] of words.entries()) {
    if (word.endsWith('..]')) {
      if (given.positionals.length > i) return undefined
      args[word.slice(1, -3)] = []
      continue
    }
    const name = word.slice(1, -1)
    const positional = given.positionals[i]
    if (positional === undefined && word.startsWith('<')) return undefined
    if (positional !== undefined && entry.positionals?.[name]?.choices?.includes(positional) === false)
      return undefined
    if (positional !== undefined) args[name] = positional
  }
  return { entry, args }
}

function tryParseArgs(args: readonly string[], commandFlags: readonly (readonly [string, Flag])[]) {
  const options = Object.fromEntries(
    commandFlags.map(([name, { type, alias }]) => [
      name,
      {
        type: type === 'boolean' ? ('boolean' as const) : ('string' as const),
        ...(alias !== undefined && { short: alias }),
      },
    ]),
  )
  try {
    return parseArgs({ args: [...args], options, allowPositionals: true })
  } catch {
    return undefined
  }
}

const NEEDS_FULL_PARSER = Symbol('needs yargs')

function convertSimpleFlagValue(rawValue: string | boolean | undefined, flag: Flag): unknown {
  if (rawValue === undefined) return flag.default
  if (flag.choices !== undefined && !flag.choices.includes(String(rawValue))) return NEEDS_FULL_PARSER
  if (flag.type !== 'number') return rawValue
  const isPlainInteger = /^\d{1,9}$/.test(String(rawValue))
  return isPlainInteger ? Number(rawValue) : NEEDS_FULL_PARSER
}

/** True for arguments that Node's `parseArgs` and yargs interpret differently. */
function needsFullParser(word: string): boolean {
  return ['', '-', '--', 'true', 'false'].includes(word) || /^-[^-]./.test(word)
}
