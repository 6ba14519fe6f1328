import { join } from 'node:path'
import { must } from './command.ts'

/** Builds a commit of this repository with the dependencies that it had. */
export async function buildCommit(commit: string, folder: string): Promise<void> {
  const install = 'npm ci --prefer-offline --no-audit --no-fund'
  const script = `git -C "$1" archive "$2" | tar -x -C "$3" && cd "$3" && ${install}`
  await must(['sh', '-c', script, 'sh', join(import.meta.dirname, '../..'), commit, folder], {
    timeoutMs: 600_000,
  })
}
