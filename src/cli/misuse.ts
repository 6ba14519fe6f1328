import { nearest } from '../plan/nearest.ts'
import { Quit } from '../workflow/terminal/exit.ts'
import { type FlagName, flags, listedTwice } from './flags.ts'
import type { VerbEntry } from './verbEntry.ts'
import { nameOf, verbTable } from './verbTable.ts'

const anywhere = ['help', 'version', 'debug', 'color', 'input']
const verbs = verbTable.map(nameOf)

/** A command with its full name, such as 'plan diff'. */
interface Meant {
  readonly name: string
  readonly entry: VerbEntry
}

const all: readonly Meant[] = verbTable.flatMap(entry => [
  { name: nameOf(entry), entry },
  ...(entry.more ?? []).map(subcommand => ({
    name: `${nameOf(entry)} ${nameOf(subcommand)}`,
    entry: subcommand,
  })),
])

/** Returns the arguments before `--`. The rest belong to the remote command. */
const ours = (argv: readonly string[]): readonly string[] =>
  argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv

function meantBy(argv: readonly string[]): Meant | undefined {
  const first = argv.findIndex(word => verbs.includes(word))
  const [word, next] = first < 0 ? [] : argv.slice(first)
  return all.find(({ name }) => name === `${word} ${next}`) ?? all.find(({ name }) => name === word)
}

/** Converts a yargs error message into a usage error, with a suggestion for a mistyped name. */
export function misuse(message: string, typed: readonly string[]): Quit {
  const argv = ours(typed)
  const command = meantBy(argv)
  const help = `runbook ${command === undefined ? '' : `${command.name} `}--help`
  const flag = unknownFlag(argv, command)
  if (flag !== undefined) return flag
  const [, word] = /^Unknown (?:argument|command)s?: ([^,\n]+)/.exec(message) ?? []
  if (word !== undefined && command !== undefined)
    return new Quit(
      'usage',
      `${command.name} takes no '${word}'`,
      command.name === 'exec' ? 'the command stands behind --: runbook exec m1 -- docker ps' : help,
    )
  if (word !== undefined) {
    const near = nearest(word, verbs)
    const which = near === undefined ? `commands: ${verbs.join(', ')}` : `did you mean \`runbook ${near}\`?`
    return new Quit('usage', `unknown command '${word}'`, which)
  }
  if (message.startsWith('Not enough non-option arguments') && command !== undefined)
    return new Quit('usage', `${command.name} needs ${command.entry.needs ?? 'more'}`, help)
  const [, name = '', given = '', choices = ''] =
    /Argument: ([^,]+), Given: (.*), Choices: (.*)/.exec(message) ?? []
  if (name !== '') return new Quit('usage', `${name} cannot be ${given}`, `one of ${choices}`)
  return new Quit('usage', message.replaceAll(/\s*\n\s*/g, ' '), help)
}

const switches = Object.entries(flags).flatMap(([name, flag]) =>
  'type' in flag && flag.type === 'boolean' ? [name, ...('alias' in flag ? [flag.alias] : [])] : [],
)

/**
 * Rejects arguments that yargs would silently misread: a boolean flag with a value such as `--dry-run=yes` (read as
 * false), and a repeated list flag (only the last is kept).
 */
export function requireSense(argv: readonly string[]): void {
  const twice = listedTwice(ours(argv))
  if (twice !== undefined)
    throw new Quit('usage', `--${twice} stands there twice`, `name all in one: --${twice} ONE,OTHER`)
  for (const word of ours(argv)) {
    const [, dashes = '', flag = '', value = ''] = /^(--?)([^=]+)=(.*)$/s.exec(word) ?? []
    const name = flag.replace(/^no-/, '').replaceAll(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)
    if (![...switches, ...anywhere].includes(name) || ['true', 'false'].includes(value)) continue
    throw new Quit('usage', `${dashes}${flag} takes no '${value}'`, `${dashes}${flag} alone says yes`)
  }
}

function unknownFlag(argv: readonly string[], command: Meant | undefined): Quit | undefined {
  const own: readonly FlagName[] = command?.entry.flags ?? []
  const known = [...own, ...anywhere]
  const typed = argv.flatMap(word => /^--(?:no-)?([^=]+)/.exec(word)?.[1] ?? [])
  const unknown = typed.find(name => !known.includes(name))
  if (unknown === undefined) return undefined
  const near = nearest(unknown, known)
  const elsewhere = all.filter(({ entry }) => entry.flags.some(flag => flag === unknown))
  if (elsewhere.length > 0)
    return new Quit(
      'usage',
      `${command?.name ?? 'runbook'} has no flag --${unknown}`,
      `it belongs to ${elsewhere.map(({ name }) => name).join(', ')}`,
    )
  const help =
    near === undefined ? `flags: ${known.map(flag => `--${flag}`).join(' ')}` : `did you mean --${near}?`
  return new Quit('usage', `unknown flag --${unknown}`, help)
}
