import { spawnSync } from 'node:child_process'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { tryDecodeText } from '../../plan/encoding.ts'

function runGit(folder: string, argv: readonly string[]) {
  const result = spawnSync('git', argv, { cwd: folder })
  if (result.error !== undefined)
    throw new CommandError('usage', `git cannot be run: ${result.error.message}`)
  const errorText = result.stderr.toString().trim()
  // Pass on git's own error, which explains the fix, if the folder is not a repository or belongs to another user.
  if (/dubious ownership|not a git repository/.test(errorText))
    throw new CommandError('usage', `git cannot read ${folder}: ${errorText}`)
  return { output: result.status === 0 ? result.stdout : undefined, errorText }
}

/** Runs git in a folder. Returns its output, or undefined if it fails. @throws CommandError if git cannot read the folder */
export function tryGitCommand(folder: string, argv: readonly string[]): string | undefined {
  return runGit(folder, argv).output?.toString()
}

export function requireGitOutput(folder: string, argv: readonly string[]): string {
  return requireGitBytes(folder, argv).toString()
}

function requireGitBytes(folder: string, argv: readonly string[]): Buffer {
  const { output, errorText } = runGit(folder, argv)
  if (output !== undefined) return output
  throw new CommandError(
    'usage',
    `git ${argv.join(' ')} failed in ${folder}: ${errorText}`,
    'the checkout may be partial or damaged: clone it again, with its whole history',
  )
}

/** Returns a file's content at the given git commit. Returns undefined only if the commit has no such file. */
export function readCommittedFile(folder: string, commit: string, name: string): string | undefined {
  const isListed = requireGitOutput(folder, ['ls-tree', commit, '--', name]) !== ''
  if (!isListed) return undefined
  const text = tryDecodeText(requireGitBytes(folder, ['show', `${commit}:./${name}`]), `${name} at ${commit}`)
  if (typeof text === 'string') return text
  throw new CommandError('invalid', text.message, 'save it as UTF-8, and commit it')
}

export function resolveCommit(folder: string, name: string): string | undefined {
  const argv = ['rev-parse', '--verify', '--quiet', '--end-of-options', `${name}^{commit}`]
  return tryGitCommand(folder, argv)?.trim()
}

/** True if `ancestor` is `commit` or part of its history. Both must be full hashes. */
export function isAncestor(folder: string, ancestor: string, commit: string): boolean {
  const argv = ['merge-base', '--is-ancestor', '--end-of-options', ancestor, commit]
  return tryGitCommand(folder, argv) !== undefined
}

/** Returns the name that a local or remote branch has on the Git host (GitHub, GitLab), such as 'main' for 'origin/main'. */
export function findBranchName(folder: string, branch: string): string | undefined {
  const fullName = tryGitCommand(folder, ['rev-parse', '--symbolic-full-name', branch]) ?? ''
  return /^refs\/(?:heads|remotes\/[^/]+)\/(.+)$/m.exec(fullName)?.[1]
}
