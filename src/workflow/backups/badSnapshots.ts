import type { Plan } from '../../plan/step.ts'
import type { Run } from '../../run/fold.ts'
import { findDownloadedFile } from '../../products/backupSets/snapshot.ts'
import { findResticUse, showsDamage } from '../../products/restic/commands.ts'

export interface BadSnapshot {
  /** Path of the small file in the backup store that refers to this restic snapshot. */
  readonly pointer: string
  readonly is: 'missing' | 'unreadable'
}

/** Lists the missing or damaged restic snapshots that made a run fail. Repeating the run would not help. */
export function listBadSnapshots({ steps }: Plan, run: Run): readonly BadSnapshot[] {
  const found: BadSnapshot[] = []
  for (const step of steps) {
    const { failure } = run.steps.get(step.id) ?? {}
    if (failure?.why !== 'exit') continue
    const messages = failure.lastLines.join('\n')
    const missingId = /has no snapshot ([0-9a-f]{64})/.exec(messages)?.[1]
    if (missingId === undefined && !showsDamage(messages)) continue
    const download = missingId
      ? steps.flatMap(other => other.run).find(op => findResticUse(op)?.snapshot?.startsWith(missingId))
      : step.run.find(op => findResticUse(op)?.snapshot)
    const pointer = download && findDownloadedFile(download)
    if (pointer) found.push({ pointer, is: missingId ? 'missing' : 'unreadable' })
  }
  return found
}
