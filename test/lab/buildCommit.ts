import { join } from 'node:path'
import { must } from './command.ts'

/** Builds a commit of this repository with the dependencies that it had. */
export async function buildCommit(commit: string, folder: string): Promise<void> {
  const script = 'git -C "$1" archive "$2" | tar -x -C "$3" && cd "$3" && npm ci --no-audit --no-fund'
  await must(['sh', '-c', script, 'sh', join(import.meta.dirname, '../..'), commit, folder], {
    timeoutMs: 600_000,
  })
}
