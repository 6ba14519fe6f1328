import type { HostName } from '../../plan/step.ts'
import { listPossiblyStartedCommands } from './openCommands.ts'
import type { StoredRun } from './runFolder.ts'

/** True if a run is only maintenance, and none of its commands could harm a repair. A collector that still runs would delete new pushes. */
export function canAbandonRunForRepair(run: StoredRun, unreachableHosts: readonly HostName[]): boolean {
  const command = run.origin.by?.verb
  const isGarbageCollection = command === 'collect'
  if (!isGarbageCollection && command !== 'backup') return false
  const mayStillDoHarm = listPossiblyStartedCommands(run).some(
    ({ step, host }) => step.risk === 'irreversible' || unreachableHosts.includes(host),
  )
  return !mayStillDoHarm
}
