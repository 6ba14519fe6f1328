import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import yargs from 'yargs'
import { Parser } from 'yargs/helpers'
import { CommandError } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { rememberSetValues } from '../adapters/terminal/setValues.ts'
import type { CommandEntry } from './commandEntry.ts'
import {
  type Command,
  countRequiredOperands,
  findCommand,
  findJsonFlag,
  type Flags,
  getAcceptedFlags,
  getDefaultFile,
  listNames,
  listOperands,
  PARSER_CONFIGURATION,
  splitCommandLine,
  takesFileFlag,
  type TypedLine,
} from './commandTree.ts'
import { flags, globalFlags } from './flags.ts'
import {
  createMissingOperandError,
  createNoCommandError,
  createSurplusOperandError,
  rejectMisreadFlags,
  toUsageError,
} from './usageErrors.ts'

type Args = { [name: string]: unknown }

/** A command line that is ready to run. */
export interface Invocation extends Command {
  readonly load: NonNullable<CommandEntry['load']>
  readonly args: Readonly<Args>
  /** The NAME=VALUE of each `--set`. */
  readonly set: readonly string[]
  readonly warnings: readonly string[]
}

/** @throws CommandError if the command line is invalid */
export function parseCommandLine(argv: readonly string[]): Invocation {
  const line = splitCommandLine(argv)
  const isPlan = isDryRunWithFlagOfPlan(line)
  const command = isPlan ? findCommand(['plan']) : line.command
  const load = command?.entry.load
  if (command === undefined || load === undefined) throw createNoCommandError(line, argv)
  const { entry } = command
  const accepted: Flags = {
    ...getAcceptedFlags(entry),
    ...(isPlan && { 'dry-run': flags['dry-run'], yes: flags.yes }),
    ...(takesPlaybookForRun(entry, line) && { file: flags.file }),
    ...globalFlags,
  }
  rejectMisreadFlags(argv)
  // Registering a flag with yargs takes time, so register only the flags that appear on the command line.
  const typed = Object.entries(accepted).filter(named => listNames(...named).some(name => name in line.given))
  const parsed = yargs([...argv])
    .parserConfiguration(PARSER_CONFIGURATION)
    .detectLocale(false)
    .help(false)
    .version(false)
    .options(Object.fromEntries(typed))
    .strictOptions()
    .fail(message => {
      throw toUsageError(message, argv, command, accepted)
    })
    .parseSync()
  const [unread] = (parsed['--'] ?? []) as readonly string[]
  if (unread !== undefined && !entry.takesCommand)
    throw new CommandError(
      'usage',
      `${command.name} takes no arguments after --, but got '${unread}'`,
      'remove the --',
    )
  const { set = [], file = [], ...values }: Args = parsed
  const assignments = [set].flat().map(value => requireAssignment(String(value), entry))
  const words = parsed._.slice(command.name.split(' ').length).map(String)
  const operands = bindOperands(command, { ...line, operands: words }, [file].flat().map(String))
  const args = { ...collectFlagValues(values, accepted, entry), ...operands, ...entry.fixedArgs }
  return {
    ...command,
    load,
    args,
    set: assignments,
    warnings: warnOfLostValues(values, accepted, assignments),
  }
}

export async function runInvocation({ load, args, set, warnings }: Invocation, io: Io): Promise<number> {
  for (const warning of warnings) io.err(`warning: ${warning}\n`)
  // Remember the `--set` values now, so that suggested commands include them even if we fail before the playbook is loaded.
  if (typeof args['file'] === 'string' && set.length > 0)
    rememberSetValues(resolve(args['file']), args['file'], set)
  return (await load())(args as never, { ...io, set })
}

/** True for `runbook apply --dry-run` with a flag that only `runbook plan` supports. We run such a command as `runbook plan`. */
function isDryRunWithFlagOfPlan({ command, given }: TypedLine): boolean {
  const plan = command?.name === 'apply' && given['dry-run'] === true ? findCommand(['plan']) : undefined
  if (command === undefined || plan === undefined) return false
  const listAll = ({ entry }: Command) =>
    Object.entries(getAcceptedFlags(entry)).flatMap(([name, flag]) => listNames(name, flag))
  const isFormatOfPlan = 'format' in given && given['format'] !== 'json' && given['format'] !== 'text'
  const ofApply = listAll(command)
  return isFormatOfPlan || listAll(plan).some(name => name in given && !ofApply.includes(name))
}

/** With `--from-host`, the first argument of `resume` and `abandon` is a playbook. */
const takesPlaybookForRun = (entry: CommandEntry, { given }: TypedLine): boolean =>
  entry.flags.includes('from-host') && 'from-host' in given

function requireAssignment(value: string, entry: CommandEntry): string {
  if (/^[A-Za-z_]\w*=/.test(value)) return value
  const forBackup = entry.flags.includes('backup') ? '. To name a backup, write --backup NAME' : ''
  const help = `a name and its value: --set release=r4${forBackup}`
  throw new CommandError('usage', `--set cannot be '${value}'`, help)
}

/**
 * Converts yargs' result into the handler's arguments, with camelCase names. yargs returns an array for a repeated flag, which we
 * resolve according to the flag's `repeats` setting.
 */
function collectFlagValues(parsed: Args, accepted: Flags, entry: CommandEntry): Args {
  const args: Args = '--' in parsed ? { '--': parsed['--'] } : {}
  for (const [name, { repeats, default: fallback }] of Object.entries(accepted)) {
    const values = [parsed[name] ?? fallback ?? []].flat()
    if (values.length === 0) continue
    if (repeats === 'refuse' && values.length > 1) {
      const help =
        name === 'inventory'
          ? 'run the command once for each inventory'
          : `list all values in one flag: --${name} ONE,OTHER`
      throw new CommandError('usage', `--${name} was given twice`, help)
    }
    if (repeats === 'list') args[Parser.camelCase(name)] = values.map(String)
    else args[Parser.camelCase(name)] = repeats === 'join' ? values.map(String).join() : values.at(-1)
  }
  const jsonFlag = args['json'] === true || args['format'] === 'json' ? findJsonFlag(entry) : undefined
  return jsonFlag === undefined ? args : { ...args, [jsonFlag]: jsonFlag === 'json' || 'json' }
}

/**
 * Returns a warning for each flag that was repeated although only its last value is used. The warnings omit the values, because
 * they may be secret.
 */
function warnOfLostValues(parsed: Args, accepted: Flags, set: readonly string[]): readonly string[] {
  const repeatedFlags = Object.keys(accepted).filter(
    name => accepted[name]?.repeats === undefined && new Set([parsed[name]].flat()).size > 1,
  )
  const variables = [...new Set(set)].map(assignment => `set ${assignment.split('=')[0]}`)
  const repeatedVariables = new Set(variables.filter((name, i) => variables.indexOf(name) !== i))
  return [...repeatedFlags, ...repeatedVariables].map(
    name => `--${name} was given more than once; only the last value counts`,
  )
}

/**
 * Assigns the positional arguments to their names in the usage string. We cannot let yargs do this, because a required file
 * argument may also come from `-f FILE`, or be omitted in favour of the default playbook.
 */
function bindOperands(command: Command, line: TypedLine, flaggedFiles: readonly string[]): Args {
  const { entry } = command
  const files = flaggedFiles.length > 0 ? flaggedFiles : listDefaultFileIfOmitted(command, line)
  const words = [...line.operands, ...files]
  if (words.length < countRequiredOperands(entry)) throw createMissingOperandError(command)
  const args: Args = {}
  for (const operand of listOperands(entry)) {
    const name = operand.replaceAll(/\W/g, '')
    const [word] = words
    const choices = entry.positionals?.[name]?.choices
    if (word !== undefined && choices?.includes(word) === false)
      throw new CommandError('usage', `${name} cannot be "${word}"`, `one of "${choices.join('", "')}"`)
    if (operand.endsWith('..]')) args[name] = words.splice(0)
    else if (word !== undefined) args[name] = words.shift()
  }
  // Some commands take their playbook as `--playbook`. For consistency with the other commands, also accept the playbook as an
  // extra positional argument, as in `runbook new drill FILE` and `runbook exec HOST FILE`.
  const lacksPlaybook = entry.flags.includes('playbook') && !('playbook' in line.given || 'f' in line.given)
  if (lacksPlaybook && /\.ya?ml$/.test(words[0] ?? '')) args['playbook'] = words.shift()
  if (words[0] !== undefined) throw createSurplusOperandError(command, words[0], line)
  return args
}

function listDefaultFileIfOmitted(command: Command, line: TypedLine): readonly string[] {
  const { name, entry } = command
  const isForRun = takesPlaybookForRun(entry, line)
  const isOnlyFileMissing = line.operands.length === Math.max(0, countRequiredOperands(entry) - 1)
  if (!isOnlyFileMissing || !(takesFileFlag(entry) || isForRun)) return []
  const mayBePlaybook = isForRun || name === 'drill stop'
  const candidates = [getDefaultFile(command), mayBePlaybook ? flags.playbook.default : undefined]
  const file = candidates.find(candidate => candidate !== undefined && existsSync(candidate))
  return file === undefined ? [] : [file]
}
