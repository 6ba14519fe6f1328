/**
 * A marker file in a run's folder records that the run was abandoned. `status`, and `resume` without a run id, ignore such a run.
 */
import { existsSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

type Folder = { readonly folder: string }

const locateNote = ({ folder }: Folder): string => join(folder, 'given-up')

export const isAbandoned = (at: Folder): boolean => existsSync(locateNote(at))

/** True if the user abandoned the run. An empty marker file means that, also when an earlier version of runbook wrote it. */
export const isAbandonedByUser = (at: Folder): boolean =>
  statSync(locateNote(at), { throwIfNoEntry: false })?.size === 0

/** Records who has abandoned a run. Pass 'nobody' to mark the run as no longer abandoned. */
export function markAbandoned(at: Folder, by: 'user' | 'repair' | 'nobody'): void {
  try {
    if (by === 'nobody') rmSync(locateNote(at), { force: true })
    else if (!isAbandonedByUser(at)) writeFileSync(locateNote(at), by === 'user' ? '' : by, { mode: 0o600 })
  } catch {
    // Ignore write errors: the run's folder may belong to another user, and marking the run as abandoned is optional.
  }
}
