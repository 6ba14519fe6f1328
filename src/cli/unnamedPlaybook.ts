/** The help for a command line that names no playbook, in a folder that has playbooks but not the default one. */
import type { DefaultFileMissing } from '../adapters/terminal/exit.ts'
import { quote } from '../plan/quote.ts'
import { listFilesLike } from '../workflow/observe/environments.ts'
import { splitCommandLine, type TypedCommand } from './typedCommand.ts'

/**
 * Names the playbooks or drills that could be meant. If there is only one, gives the typed command with that file.
 * The file is never used unasked, since the command may change hosts.
 */
export function adviseToNameFile(
  { file: defaultFile, help }: DefaultFileMissing,
  argv: readonly string[],
  cwd: string,
): string | undefined {
  const command = splitCommandLine(argv)
  const [file, ...others] = listFilesLike(defaultFile, cwd)
  if (file === undefined || !command) return help
  if (!lacksOnlyFile(command)) return `runbook ${command.name} --help`
  if (others.length === 0)
    return `there is no ${defaultFile} here. To use ${file}, run: ${formatWithFile(command, quote(file))}`
  const choices = [file, ...others].join(', ')
  return `there is no ${defaultFile} here. Choose one of ${choices}, and run: ${formatWithFile(command, 'FILE')}`
}

function lacksOnlyFile({ entry, parts }: TypedCommand): boolean {
  const positionals = parts.filter(({ flag }) => flag === undefined)
  const fileArguments = parts.filter(({ flag }) => [undefined, 'file', 'playbook'].includes(flag))
  const otherRequired = entry.usage
    .split(' ')
    .filter(word => word.startsWith('<') && !word.startsWith('<file'))
  const namesFile = fileArguments.some(({ value = '' }) => /\.ya?ml$/.test(value))
  return !namesFile && positionals.length >= otherRequired.length
}

function formatWithFile({ entry, head, parts, tail }: TypedCommand, file: string): string {
  const quoteAll = (words: readonly string[]) => words.map(word => quote(word))
  const position = parts.findLastIndex(({ flag }) => flag === undefined) + 1
  const fileWords = entry.flags.includes('playbook') ? ['-f', file] : [file]
  const args = parts.map(({ words }) => quoteAll(words)).toSpliced(position, 0, fileWords)
  return ['runbook', ...head, ...args.flat(), ...quoteAll(tail)].join(' ')
}
