import { type Finding, createFinding } from '../../findings/finding.ts'
import { isInFolder, normalizePath } from '../../plan/commandPaths.ts'
import { stripHandlerBookkeeping } from '../../plan/markers.ts'
import type { Command, Step, Value } from '../../plan/step.ts'
import { unwrapCommand } from '../../plan/wrapped.ts'
import type { ActionSpec, CommandSpec } from '../../playbook/steps.ts'
import { findGroupOwningRescueOrAlways, type StepEntry } from '../entries.ts'
import { deletesData } from './kindTable.ts'
import { isXargsRm, listShellCommands, withoutWrappers } from './shellCommands.ts'
import type { StepDraft } from './stepKind.ts'
import { usesItem } from '../../plan/itemValues.ts'

/**
 * Returns the risk level of a user-defined step. Deleting data is rated irreversible, so that `risk:` cannot bypass an approval.
 * Commands and HTTP requests are an exception. runbook only guesses what they delete, so their `risk:` or `undo:` is trusted.
 */
export function determineStepRisk(
  entry: StepEntry,
  action: ActionSpec,
  draft: StepDraft,
): Pick<Step, 'risk' | 'inferredRisk'> {
  return isDestructive(entry, action, draft)
    ? { risk: 'irreversible', inferredRisk: true }
    : { risk: entry.spec.risk ?? draft.risk ?? 'none' }
}

function isDestructive(entry: StepEntry, action: ActionSpec, draft: StepDraft): boolean {
  const { risk: declaredRisk } = entry.spec
  // A DELETE in `rescue` or `always` is assumed to be a cleanup, such as removing an alert silence that the run has created.
  if (action.kind === 'http')
    return declaredRisk === undefined && action.method === 'DELETE' && !findGroupOwningRescueOrAlways(entry)
  if (action.kind !== 'command')
    return declaredRisk !== 'irreversible' && deletesData(action) && draft.run.length > 0
  return (
    declaredRisk === undefined &&
    action.undo === undefined &&
    listCommandTexts(action, draft).some(
      line => isDestructiveCommand(line) || deletesUnseenFiles(line) || deletesItem(line, draft),
    )
  )
}

export function reportUnderstatedRiskOfDeletion({ spec, path }: StepEntry): readonly Finding[] {
  const { risk, name, actions } = spec
  if (risk === undefined || risk === 'irreversible' || !actions.some(deletesData)) return []
  const message = `step '${name}' deletes data, so it is irreversible despite 'risk: ${risk}'`
  return [createFinding('RB0960', [...path, 'risk'], message, "delete 'risk'")]
}

export function explainRiskOfUnseenDeletion({ spec, path }: StepEntry): readonly Finding[] {
  const isRatedForIt = (action: ActionSpec): boolean =>
    action.kind === 'command' &&
    action.undo === undefined &&
    deletesUnseenFiles(getWrittenCommandText(action))
  if (spec.risk !== undefined || !spec.actions.some(isRatedForIt)) return []
  const message = `step '${spec.name}' counts as irreversible, since the plan cannot see which files 'xargs rm' gets`
  return [createFinding('RB0971', path, message, "write 'risk: none' if the files are disposable")]
}

/** True if the command runs `xargs rm` on files that we cannot identify. In `find /some/path | xargs rm`, the path is known. */
function deletesUnseenFiles(line: string): boolean {
  const commands = listShellCommands(line)
  return commands.some((command, i) => isXargsRm(command) && !commands[i - 1]?.startsWith('find /'))
}

/** True if a command may delete a path that comes from a loop item, and that item is unknown until run time. */
function deletesItem(line: string, { run }: StepDraft): boolean {
  const mayBeItem = (path: string): boolean => /^["']?\$/.test(path)
  return (
    listDeletedPaths(listShellCommands(line.replaceAll(/\$\{\{.*?\}\}/g, 'VALUE'))).some(mayBeItem) &&
    usesItem(run)
  )
}

/** Temporary and cache folders. Deleting files there does not count as data loss. */
const SCRATCH_FOLDERS = ['/tmp', '/var/tmp', '/run', '/var/cache', '/var/lib/apt/lists', '/dev/shm']

const DESTRUCTIVE_COMMANDS = [
  /^(?:userdel|deluser|groupdel|delgroup|dropdb|pg_dropcluster|lvremove|vgremove|shred|wipefs|mkfs(?:\.\w+)?) /,
  /^(?:apt|apt-get|dnf|yum)(?: -\S+)* (?:remove|purge|erase) /,
  /^docker volume (?:rm|prune)\b/,
]

const SQL_CLIENT = /^(?:psql|mysql|mariadb)(?: |$)/

const toText = (word: Value): string =>
  typeof word === 'string' ? word : 'join' in word ? word.join.map(toText).join('') : '$VALUE'
const toLine = (words: Command['argv']): string => unwrapCommand(words).map(toText).join(' ')

const getWrittenCommandText = ({ argv = [], shell }: CommandSpec): string => shell ?? toLine([argv].flat())

/** Returns a command both as written and as evaluated. Before the host has been queried, only the written form may be complete. */
function listCommandTexts(action: CommandSpec, { run: [op] }: StepDraft): readonly string[] {
  const planned = op && 'exec' in op ? stripHandlerBookkeeping(op.exec) : undefined
  return [getWrittenCommandText(action), toLine(planned?.argv ?? [])]
}

/** True if a command line visibly deletes data. The content of scripts and the values of the shell's variables are not known. */
function isDestructiveCommand(line: string): boolean {
  const commands = listShellCommands(line)
  const dropsDatabase = /\bdrop\s+database\b/i.test(line) && commands.some(one => SQL_CLIENT.test(one))
  return (
    dropsDatabase ||
    commands.some(command => DESTRUCTIVE_COMMANDS.some(pattern => pattern.test(command))) ||
    listDeletedPaths(commands).some(path => path.startsWith('/') && !isTemporaryPath(path))
  )
}

/** Lists the arguments of each `rm`, and of each `find` that deletes what it finds. */
function listDeletedPaths(commands: readonly string[]): readonly string[] {
  return commands.flatMap((command, i) => {
    const [program, ...args] = command.split(' ')
    if (program === 'find') return deletesWhatItFinds(command, commands[i + 1]) ? args : []
    if (program !== 'rm') return []
    const [, folder] = /^cd (\S+)$/.exec(commands[i - 1] ?? '') ?? []
    const operand = args.find(arg => !arg.startsWith('-')) ?? ''
    const isInThatFolder = folder !== undefined && /^[^/$]/.test(operand)
    return isInThatFolder ? [...args, `${folder}/${operand}`] : args
  })
}

function deletesWhatItFinds(find: string, nextCommand = ''): boolean {
  const executed = find.split(/ -exec(?:dir)? /).slice(1)
  const executesRm = executed.some(command => /^(?:\S*\/)?rm\b/.test(withoutWrappers(command)))
  return executesRm || find.split(' ').includes('-delete') || isXargsRm(nextCommand)
}

/** True if a path is in a temporary or cache folder. Paths with `..` never count, because they could lead anywhere. */
function isTemporaryPath(path: string): boolean {
  return (
    !path.split('/').includes('..') && SCRATCH_FOLDERS.some(folder => isInFolder(normalizePath(path), folder))
  )
}
