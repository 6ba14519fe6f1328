// The result of a scheduled `runbook status`, reduced to what notifications and the team's status page need.
import { escapeToOneLine } from '../plan/visible.ts'
import type { StatusReport } from '../views/status.ts'
import type { ChildResult } from '../adapters/terminal/childProcess.ts'
import { spawnRunbookRetryingReadOnly } from './child.ts'
import { formatVerdict } from '../views/statusVerdict.ts'

export interface ClusterHealth {
  readonly name: string
  readonly verdict: StatusReport['verdict']
  /** The first line of `status`. */
  readonly headline: string
  /** The causes and the advice. */
  readonly text: string
  /**
   * When the newest backup was made, and when a backup was last restored or test-restored. In RFC 3339 format; absent if
   * unknown.
   */
  readonly backupAt?: string
  readonly restoreAt?: string
}

/** Runs `runbook status` and parses its report. `health` is undefined if the command failed without printing a report. */
export async function readHealth(
  target: readonly string[],
  cwd: string,
): Promise<{ child: ChildResult; health?: ClusterHealth }> {
  const child = await spawnRunbookRetryingReadOnly(['status', ...target, '--json'], cwd)
  if (!child.out.endsWith('}\n')) return { child }
  const report = JSON.parse(child.out) as StatusReport
  const { name, verdict, backup, lastRestore, backupTrials = [], causes, advice, next, at } = report
  const toTime = (ageSeconds: number): string => new Date(Date.parse(at) - ageSeconds * 1000).toISOString()
  const restoreAges = [lastRestore, ...backupTrials.map(({ passed }) => passed)].flatMap(
    one => one?.ageSeconds ?? [],
  )
  const lines = [
    ...causes.map(({ hosts, problem }) => (hosts.length > 0 ? `${hosts.join(', ')}: ${problem}` : problem)),
    ...advice.map(({ say }) => `advice: ${say}`),
    ...next.slice(0, 1).map(command => `next: ${command}`),
  ]
  const health = {
    name,
    verdict,
    headline: escapeToOneLine(formatVerdict(report)),
    text: lines.map(escapeToOneLine).join('\n'),
    ...(backup && 'ageSeconds' in backup && { backupAt: toTime(backup.ageSeconds) }),
    ...(restoreAges.length > 0 && { restoreAt: toTime(Math.min(...restoreAges)) }),
  }
  return { child, health }
}
