/**
 * Helps a user who named no playbook, when the default playbook does not exist but the folder has other playbooks.
 */
import type { DefaultFileMissing } from '../adapters/terminal/exit.ts'
import { DEFAULT_PLAYBOOK } from '../adapters/terminal/options.ts'
import { quote } from '../plan/quote.ts'
import { listFilesLike } from '../workflow/observe/environments.ts'
import { listArgsBeforeSeparator, listOperands, splitCommandLine } from './commandTree.ts'

export function findOnlyPlaybook(): string | undefined {
  const playbooks = listFilesLike(DEFAULT_PLAYBOOK, '.')
  return playbooks.length === 1 ? playbooks[0] : undefined
}

/**
 * Returns a hint that names the playbooks or drills in the current folder. If there is just one file, the hint is the user's
 * command with that file added. We only suggest the file, because a command that changes hosts must never guess it.
 */
export function adviseToNameFile(
  { file: defaultFile, help }: DefaultFileMissing,
  argv: readonly string[],
  cwd: string,
): string | undefined {
  const { command, operands, given } = splitCommandLine(argv)
  const [file, ...others] = listFilesLike(defaultFile, cwd)
  if (file === undefined || !command) return help
  const { name, entry } = command
  const otherRequired = listOperands(entry).filter(word => word.startsWith('<') && word !== '<file>')
  const typedFiles = [...operands, given['f'], given['file'], given['playbook']]
  const namesFile = typedFiles.some(word => /\.ya?ml$/.test(String(word)))
  if (namesFile || operands.length < otherRequired.length) return `runbook ${name} --help`
  const lastWord = operands.at(-1) ?? name.split(' ').at(-1) ?? ''
  const words = listArgsBeforeSeparator(argv)
  const position = words.lastIndexOf(lastWord) + 1 || words.length
  const formatWithFile = (path: string): string => {
    const fileWords =
      entry.flags.includes('playbook') && !(name === 'new' && operands.length > 0) ? ['-f', path] : [path]
    return ['runbook', ...argv.toSpliced(position, 0, ...fileWords)].map(word => quote(word)).join(' ')
  }
  if (others.length === 0)
    return `there is no ${defaultFile} here. To use ${file}, run: ${formatWithFile(file)}`
  const choices = [file, ...others].join(', ')
  return `there is no ${defaultFile} here. Choose one of ${choices}, and run: ${formatWithFile('FILE')}`
}
