import { spawnSync } from 'node:child_process'
import { existsSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { PlaybookVersion } from '../../diagnosis/record.ts'

/** True if this folder may be inside a git repository. The check for `HEAD` detects a bare repository. */
function mayBeInRepository(folder: string): boolean {
  if (['.git', 'HEAD'].some(name => existsSync(join(folder, name)))) return true
  const parent = dirname(realpathSync(folder))
  return parent !== folder && mayBeInRepository(parent)
}

/** Reads the commit that a folder has checked out. Returns undefined without git or a repository. */
export function readHeadCommit(folder: string): PlaybookVersion['commit'] {
  // Avoid spawning git needlessly: spawning gets slower as this process's memory grows.
  if (!existsSync(folder) || !mayBeInRepository(folder)) return undefined
  const { status, stdout } = spawnSync('git', ['log', '-1', '--no-show-signature', '--format=%H %ct'], {
    cwd: folder,
    encoding: 'utf8',
  })
  const [id = '', seconds] = status === 0 ? stdout.trim().split(' ') : []
  return id === '' ? undefined : { id, seconds: Number(seconds) }
}

/** True if the folder's HEAD is older than this commit. If both have the same timestamp, their ancestry decides. */
export function isCheckoutOlder(folder: string, commit: PlaybookVersion['commit']): boolean {
  const head = commit && readHeadCommit(folder)
  if (!head || head.id === commit.id) return false
  const canHistoryBreakTie = head.seconds === commit.seconds && /^[0-9a-f]+$/.test(commit.id)
  if (!canHistoryBreakTie) return head.seconds < commit.seconds
  return spawnSync('git', ['merge-base', '--is-ancestor', head.id, commit.id], { cwd: folder }).status === 0
}
