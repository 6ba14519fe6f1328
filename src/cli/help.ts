import yargs, { type Argv } from 'yargs'
import {
  type Command,
  findJsonFlag,
  getDefaultFile,
  getOwnFlags,
  listCommandsBelow,
  listOperands,
  PARSER_CONFIGURATION,
  takesFileFlag,
  type TypedLine,
} from './commandTree.ts'
import { type Flag, globalFlags } from './flags.ts'
import { createUnknownCommandError } from './usageErrors.ts'

/** The command groups on the help screen. Any command that is not listed here appears under 'More'. */
const GROUPS = {
  Start: 'new sandbox demo examples init import',
  Change: 'validate plan apply status update',
  Review: 'show config graph approve ci rehearse inspect',
  Runs: 'resume rollback abort abandon history report lock',
  Disasters: 'repair recover backup restore drill',
  Maintain: 'logs exec inventory collect prune-images migrate bundle',
}

const FIRST_STEPS = `First steps:
  runbook new    create a starter playbook, runbook.yml
  runbook plan   preview the changes without making them
  runbook apply  show the plan, prompt for confirmation, and run it
  runbook demo   watch a demo on simulated hosts

More help:
  runbook help COMMAND   show a command's arguments and flags
  runbook help all       describe every command and the global flags
  runbook explain TOPIC  explain an error code, an exit code or a playbook key`

/**
 * Returns the help text if the command line asks for help, and undefined otherwise.
 * @throws CommandError if help is requested for an unknown command
 */
export async function answerHelpRequest(line: TypedLine, columns: number): Promise<string | undefined> {
  const { command, operands, given } = line
  // A trailing `help` normally works like `--help`. But in `runbook exec help -- uptime`, `help` is the name of a host.
  const endsWithHelp = operands.at(-1) === 'help' && command !== undefined && command.name !== 'exec'
  if (given['help'] !== true && given['h'] !== true && !endsWithHelp) return undefined
  const [topic = 'help'] = operands
  if (command === undefined && ['help', 'version'].includes(topic)) return renderOverview()
  if (command === undefined && topic !== 'all') throw createUnknownCommandError(topic)
  const page = yargs([])
    .scriptName('')
    .parserConfiguration(PARSER_CONFIGURATION)
    .detectLocale(false)
    .help(false)
    .version(false)
    .updateStrings({ 'Positionals:': 'Arguments:', 'Options:': command ? 'Flags:' : 'Global flags:' })
    .wrap(Math.min(Math.max(columns, 60), 100) - 1)
  // @ts-expect-error The types of yargs lack this method.
  // oxlint-disable-next-line typescript/no-unsafe-call
  page.usageConfiguration({ 'hide-types': true })
  if (command === undefined) describeAllCommands(page)
  else describeCommand(page, command)
  return `${await page.getHelp()}\n`
}

function listGroups(): readonly (readonly [title: string, names: readonly string[]])[] {
  const groups = Object.entries(GROUPS).map(([title, names]) => [title, names.split(' ')] as const)
  const others = listCommandsBelow().filter(({ name }) => !groups.some(([, names]) => names.includes(name)))
  return [...groups, ['More', others.map(({ name }) => name)]]
}

/** Renders the main help screen. We do not use yargs' list of commands, because it is longer than one screen. */
function renderOverview(): string {
  const rows = listGroups().map(([title, names]) => `  ${title.padEnd(11)}${names.join('  ')}\n`)
  return `Usage: runbook <command> [flags]\n\nCommands:\n${rows.join('')}\n${FIRST_STEPS}\n`
}

function describeAllCommands(page: Argv): void {
  const order = listGroups().flatMap(([, names]) => names)
  const commands = listCommandsBelow().toSorted((a, b) => order.indexOf(a.name) - order.indexOf(b.name))
  for (const { name, entry } of commands) page.command(name, entry.description.split('. ')[0] ?? '')
  page.usage('Usage: runbook <command> [flags]').options(globalFlags)
}

function describeCommand(page: Argv, command: Command): void {
  const { entry } = command
  const paragraphs = [entry.description, ...listOtherSpellings(command)].map(text => `${text}.`)
  page.usage([`Usage: runbook ${formatUsage(command)} [flags]`, ...paragraphs].join('\n\n'))
  for (const { usage, description } of entry.subcommands ?? []) page.command(usage, description)
  for (const [name, describe] of listArguments(command)) page.positional(name, { describe })
  for (const [name, flag] of Object.entries(getOwnFlags(entry)))
    page.option(name, { alias: flag.alias, describe: describeFlag(flag) })
  if (entry.load === undefined)
    page.epilogue(
      `\`runbook help ${listCommandsBelow(command)[0]?.name}\` shows the flags of one subcommand.`,
    )
}

/** Formats the words of a command and its arguments, such as 'backup list <file>'. */
export function formatUsage({ name, entry }: Command): string {
  return [name, ...(entry.load === undefined ? ['<command>'] : listOperands(entry))].join(' ')
}

/** Lists a command's positional arguments with their descriptions. */
export function listArguments(command: Command): readonly (readonly [name: string, text: string])[] {
  const { entry } = command
  const fallback = getDefaultFile(command)
  return Object.entries(entry.positionals ?? {}).map(([name, { describe, choices }]) => {
    const isFile = name === 'file' && takesFileFlag(entry)
    const file = isFile ? ` (also -f FILE${fallback === undefined ? '' : `; default ${fallback}`})` : ''
    return [name, `${describe}${choices === undefined ? '' : `: ${choices.join(', ')}`}${file}`]
  })
}

export function describeFlag({ describe, choices, default: fallback }: Flag): string {
  const more = [
    ...(choices === undefined ? [] : [`one of ${choices.join(', ')}`]),
    ...(fallback === undefined || fallback === false ? [] : [`default ${String(fallback)}`]),
  ]
  return more.length === 0 ? describe : `${describe} (${more.join('; ')})`
}

/** Returns extra lines for a command's help: its alias, and the flags for JSON output. */
export function listOtherSpellings({ entry }: Command): readonly string[] {
  return [
    ...(entry.alias === undefined ? [] : [`Alias: \`runbook ${entry.alias}\``]),
    ...(findJsonFlag(entry) ? ['Prints JSON with --json or --format json'] : []),
  ]
}
