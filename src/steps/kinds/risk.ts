import { type Finding, createFinding } from '../../findings/finding.ts'
import { isInFolder, normalizePath } from '../../plan/commandPaths.ts'
import { stripHandlerBookkeeping } from '../../plan/markers.ts'
import type { Command, Step, Value } from '../../plan/step.ts'
import { unwrapCommand } from '../../plan/wrapped.ts'
import type { ActionSpec, CommandSpec, StepSpec } from '../../playbook/steps.ts'
import type { StepEntry } from '../entries.ts'
import { deletesData } from './kindTable.ts'
import type { StepDraft } from './stepKind.ts'

/**
 * Returns the risk level of a user-defined step.
 * A step that deletes data is always rated irreversible, so that a lower `risk:` cannot be used to avoid an approval.
 * For a command step, runbook can only guess whether it deletes data. There, an explicit `risk:` or `undo:` wins.
 */
export function determineStepRisk(
  declaredRisk: StepSpec['risk'],
  action: ActionSpec,
  draft: StepDraft,
): Pick<Step, 'risk' | 'inferredRisk'> {
  const isDestructive =
    action.kind === 'command'
      ? declaredRisk === undefined &&
        action.undo === undefined &&
        listCommandTexts(action, draft).some(isDestructiveCommand)
      : declaredRisk !== 'irreversible' && deletesData(action) && draft.run.length > 0
  return isDestructive
    ? { risk: 'irreversible', inferredRisk: true }
    : { risk: declaredRisk ?? draft.risk ?? 'none' }
}

export function reportUnderstatedRiskOfDeletion({ spec, path }: StepEntry): readonly Finding[] {
  const { risk, name, actions } = spec
  if (risk === undefined || risk === 'irreversible' || !actions.some(deletesData)) return []
  const message = `step '${name}' deletes data, so it is irreversible although it says 'risk: ${risk}'`
  return [createFinding('RB0960', [...path, 'risk'], message, "delete 'risk'")]
}

/** Temporary and cache folders. Deleting files there does not count as data loss. */
const SCRATCH_FOLDERS = ['/tmp', '/var/tmp', '/run', '/var/cache', '/var/lib/apt/lists', '/dev/shm']

/** Matches what may precede a program's name in a shell command: keywords, sudo, variables and a system folder. */
const COMMAND_PREFIX = /^(?:(?:then|else|do|sudo|exec|(?:ba)?sh -c|\w+=\S*)\s+)*(?:\/usr)?(?:\/s?bin\/)?/

const DESTRUCTIVE_COMMANDS = [
  /^(?:userdel|deluser|groupdel|delgroup|dropdb|lvremove|vgremove|shred|wipefs|mkfs(?:\.\w+)?) /,
  /^(?:apt|apt-get|dnf|yum)(?: -\S+)* (?:remove|purge|erase) /,
  /^docker volume (?:rm|prune)\b/,
]

/** Returns the command as it is written, which is all that is known of an undecided step, and as the plan shows it. */
function listCommandTexts({ argv = [], shell }: CommandSpec, { run: [op] }: StepDraft): readonly string[] {
  const toText = (word: Value): string =>
    typeof word === 'string' ? word : 'join' in word ? word.join.map(toText).join('') : '$VALUE'
  const toLine = (words: Command['argv']): string => unwrapCommand(words).map(toText).join(' ')
  const planned = op && 'exec' in op ? stripHandlerBookkeeping(op.exec) : undefined
  return [shell ?? toLine([argv].flat()), toLine(planned?.argv ?? [])]
}

/** True if a command line visibly deletes data. The content of scripts and the values of the shell's variables are not known. */
function isDestructiveCommand(line: string): boolean {
  return line
    .replaceAll(/\$\{\{.*?\}\}/g, '$VALUE')
    .replaceAll(/(?:-exec(?:dir)?|\|\s*xargs(?: -\S+)*) (?:\S*\/)?rm\b/g, '-delete')
    .replaceAll(/\bcd (\S+)\s*(?:&&|;|\n)\s*rm(?: -\S+)* (?![-/$"'])/g, 'rm $1/')
    .split(/&&|\|\||[;|\n]/)
    .map(command => command.replaceAll(/["']/g, '').trim().replace(COMMAND_PREFIX, ''))
    .some(
      command =>
        DESTRUCTIVE_COMMANDS.some(pattern => pattern.test(command)) || deletesNonTemporaryPath(command),
    )
}

function deletesNonTemporaryPath(command: string): boolean {
  const [program, ...args] = command.split(/\s+/)
  if (program !== 'rm' && !(program === 'find' && args.includes('-delete'))) return false
  return args.some(arg => arg.startsWith('/') && !isTemporaryPath(arg))
}

/** True if a path is in a temporary or cache folder. Paths with `..` never count, because they could lead anywhere. */
function isTemporaryPath(path: string): boolean {
  return (
    !path.split('/').includes('..') && SCRATCH_FOLDERS.some(folder => isInFolder(normalizePath(path), folder))
  )
}
