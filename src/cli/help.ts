import { wrapText } from '../views/layout.ts'
import { type Flag, globalFlags } from './flags.ts'
import { findJsonFlag } from './spellings.ts'
import {
  type Command,
  describeCommand,
  getDefaultFile,
  listCommandsBelow,
  listFlags,
  listSpellings,
  splitCommandLine,
  takesFileFlag,
} from './typedCommand.ts'
import { createUnknownCommandError } from './usageErrors.ts'

type Row = readonly [name: string, text: string]

/** The commands by their purpose. All that are not named here are listed under 'More'. */
const GROUPS = {
  Start: 'new sandbox demo examples init import',
  Change: 'validate plan apply status',
  Review: 'show config graph approve ci rehearse inspect',
  Runs: 'resume rollback abort abandon history lock',
  Disasters: 'repair recover backup restore drill',
  Maintain: 'logs exec inventory collect prune-images migrate bundle update reset',
}

const FIRST_STEPS: readonly Row[] = [
  ['runbook new', 'create a starter playbook, runbook.yml'],
  ['runbook plan', 'preview the changes without making them'],
  ['runbook apply', 'show the plan, prompt for confirmation, and run it'],
  ['runbook demo', 'watch a demo on simulated hosts'],
]

const MORE_HELP: readonly Row[] = [
  ['runbook help COMMAND', "show a command's arguments and flags"],
  ['runbook help all', 'describe every command and the global flags'],
  ['runbook explain TOPIC', 'explain an error code, an exit code or a playbook key'],
]

/** Returns the help that a command line asks for, or undefined if `help` is only one of its values. @throws CommandError */
export function answerHelpRequest(argv: readonly string[], columns: number): string | undefined {
  const width = Math.min(Math.max(columns, 60), 100) - 1
  const words = argv.filter(word => word !== '--help' && word !== '-h')
  const first = words.find(word => !word.startsWith('-'))
  const isAsked = words.length < argv.length || first === 'help'
  const topic = first === 'help' ? words.toSpliced(words.indexOf(first), 1) : words
  const command = splitCommandLine(topic)
  if (command !== undefined) {
    // In `exec help -- uptime`, `help` names a host.
    const last = command.name === 'exec' ? undefined : command.parts.at(-1)
    return isAsked || (last?.flag === undefined && last?.value === 'help')
      ? renderCommand(command, width)
      : undefined
  }
  if (!isAsked) return undefined
  if (first !== 'help') return renderOverview(width)
  const name = topic.find(word => !word.startsWith('-')) ?? 'help'
  if (name === 'help' || name === 'version') return renderOverview(width)
  if (name === 'all') return renderAllCommands(width)
  throw createUnknownCommandError(name)
}

function listGroups(): readonly (readonly [string, readonly Command[]])[] {
  const all = listCommandsBelow()
  const groups = Object.entries(GROUPS).map(
    ([title, names]) =>
      [title, names.split(' ').flatMap(name => all.filter(command => command.name === name))] as const,
  )
  return [
    ...groups,
    ['More', all.filter(command => !groups.some(([, members]) => members.includes(command)))],
  ]
}

function renderOverview(width: number): string {
  const groups = listGroups().map(([title, members]): Row => [
    title,
    members.map(({ name }) => name).join('  '),
  ])
  return [
    'Usage: runbook <command> [flags]\n',
    renderRows('Commands', groups, width),
    renderRows('First steps', FIRST_STEPS, width),
    renderRows('More help', MORE_HELP, width),
  ].join('\n')
}

function renderAllCommands(width: number): string {
  const sections = listGroups().map(([title, members]) => {
    const rows = members.map((command): Row => [command.name.padEnd(10), getShortDescription(command)])
    return renderRows(title, rows, width)
  })
  const flagRows = globalFlags.map(({ word, about }): Row => [word, about])
  return [...sections, renderRows('Global flags', flagRows, width)].join('\n')
}

function getShortDescription(command: Command): string {
  return describeCommand(command).split('. ')[0] ?? ''
}

function renderCommand(command: Command, width: number): string {
  const below = listCommandsBelow(command)
  const paragraphs = [describeCommand(command), ...listOtherSpellings(command)]
  const subcommandRows = below.map((child): Row => [
    child.name.split(' ').at(-1) ?? '',
    describeCommand(child),
  ])
  const sections = [
    `Usage: runbook ${formatUsage(command)} [flags]\n`,
    ...paragraphs.map(text => `${wrapText(`${text}.`, width).join('\n')}\n`),
    renderRows('Subcommands', subcommandRows, width),
    renderRows('Arguments', listArguments(command), width),
    command.entry.hidesFlags || below.some(({ action }) => action !== undefined)
      ? `\`runbook help ${below[0]?.name}\` shows the flags of one subcommand.\n`
      : renderRows('Flags', listFlagRows(command), width),
  ]
  return sections.filter(section => section !== '').join('\n')
}

function listFlagRows(command: Command): readonly Row[] {
  return listFlags(command).map(([name, flag]) => [listSpellings(name, flag).join(', '), describeFlag(flag)])
}

/** Formats the words of a command and its arguments, such as 'backup list <file>'. */
export function formatUsage({ name, entry, action }: Command): string {
  return [name, ...entry.usage.split(' ').slice(action === undefined ? 1 : 2)].join(' ')
}

/** Lists a command's positional arguments with their descriptions, except the one that chooses an action. */
export function listArguments(command: Command): readonly Row[] {
  const { entry } = command
  const fallback = getDefaultFile(command)
  return Object.entries(entry.positionals ?? {})
    .slice(entry.actions === undefined ? 0 : 1)
    .map(([name, { describe, choices }]) => {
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

/** Returns a sentence, if any, about the other ways to type this command or its flag for JSON. */
export function listOtherSpellings(command: Command): readonly string[] {
  const jsonFlag = findJsonFlag(command)
  const hasJson = listFlags(command).some(([name]) => name === jsonFlag)
  const sentences = [
    ...(command.entry.alias === undefined ? [] : [`Alias: \`runbook ${command.entry.alias}\``]),
    ...(hasJson ? ['Prints JSON with --json or --format json'] : []),
  ]
  return sentences.length === 0 ? [] : [sentences.join('. ')]
}

function renderRows(title: string, rows: readonly Row[], width: number): string {
  if (rows.length === 0) return ''
  const indent = Math.max(...rows.map(([name]) => name.length)) + 4
  const lines = rows.flatMap(([name, text]) =>
    wrapText(text, width - indent).map((line, i) => (i === 0 ? `  ${name}` : '').padEnd(indent) + line),
  )
  return `${title}:\n${lines.join('\n')}\n`
}
