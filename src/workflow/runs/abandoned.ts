/** The note in a run's folder that it was given up. Neither `status` nor `resume` without a run id goes on with such a run. */
import { existsSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

type Folder = { readonly folder: string }

const locateNote = ({ folder }: Folder): string => join(folder, 'given-up')

export const isAbandoned = (at: Folder): boolean => existsSync(locateNote(at))

/** The user's note is empty, as in earlier versions. */
export const isAbandonedByUser = (at: Folder): boolean =>
  statSync(locateNote(at), { throwIfNoEntry: false })?.size === 0

/** Notes who has given a run up, or takes that back. */
export function markAbandoned(at: Folder, by: 'user' | 'repair' | 'nobody'): void {
  try {
    if (by === 'nobody') rmSync(locateNote(at), { force: true })
    else if (!isAbandonedByUser(at)) writeFileSync(locateNote(at), by === 'user' ? '' : by, { mode: 0o600 })
  } catch {
    // Ignore write errors: the run's folder may belong to another user, and marking the run as abandoned is optional.
  }
}
