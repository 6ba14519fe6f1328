import { spawnSync } from 'node:child_process'
import { decodeText } from '../../plan/encoding.ts'
import { Quit } from '../terminal/exit.ts'

/** Runs git in a folder. Returns its output, or undefined if it fails. @throws Quit if git cannot read the folder */
export function readGit(folder: string, argv: readonly string[]): string | undefined {
  const result = spawnSync('git', argv, { cwd: folder })
  if (result.error !== undefined) throw new Quit('usage', `git cannot be run: ${result.error.message}`)
  const complaint = result.stderr.toString().trim()
  // In containers the checkout often belongs to another user, which git refuses. Pass on git's message, which has the fix.
  if (/dubious ownership|not a git repository/.test(complaint))
    throw new Quit('usage', `git cannot read ${folder}: ${complaint}`)
  return result.status === 0 ? decodeText(result.stdout) : undefined
}

export function resolveCommit(folder: string, name: string): string | undefined {
  return readGit(folder, ['rev-parse', '--verify', '--quiet', '--end-of-options', `${name}^{commit}`])?.trim()
}

/** True if `ancestor` is `commit` or part of its history. Both must be full hashes. */
export function isAncestor(folder: string, ancestor: string, commit: string): boolean {
  return readGit(folder, ['merge-base', '--is-ancestor', '--end-of-options', ancestor, commit]) !== undefined
}
