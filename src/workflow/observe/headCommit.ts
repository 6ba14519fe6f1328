import { spawnSync } from 'node:child_process'
import type { PlaybookVersion } from '../../diagnosis/record.ts'

/** Reads the commit that a folder has checked out. Returns undefined without git or a repository. */
export function readHeadCommit(folder: string): PlaybookVersion['commit'] {
  const { status, stdout } = spawnSync('git', ['log', '-1', '--no-show-signature', '--format=%H %ct'], {
    cwd: folder,
    encoding: 'utf8',
  })
  const [id = '', seconds] = status === 0 ? stdout.trim().split(' ') : []
  return id === '' ? undefined : { id, seconds: Number(seconds) }
}
