// Health is tracked for the restic repository as a whole. restic deduplicates data across backups, so damage
// cannot be attributed to a single backup.
import { createScriptProbe } from '../../os/scriptCall.ts'
import { requireStringArg } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import { parseOrReport } from '../../plan/stored.ts'
import type { ResticSpec } from '../../playbook/restic.ts'
import { identifyRepository } from '../backupSets/snapshot.ts'

export type RepositoryHealth = {
  /** Increases with each change. If the hosts have different versions of this file, the highest revision wins. */
  readonly revision: number
  /** The time of the last successful check of the repository, or 0 if no check has succeeded yet. */
  readonly checkedAtMs: number
  /**
   * The activity that discovered damaged data, such as 'a restore', or '' if no damage is known. The value is reset only when a
   * check of all data in the repository succeeds.
   */
  readonly damageFoundBy: string
  /** The number of consecutive failed attempts to prune the repository. */
  readonly failedPrunings: number
  /** The number of backups whose snapshots were missing from the repository at the last check. */
  readonly lostSets: number
  /** True if the last backup could not copy its metadata files into the restic repository. */
  readonly lacksSetFiles: boolean
}

export const UNCHECKED_REPOSITORY: RepositoryHealth = {
  revision: 0,
  checkedAtMs: 0,
  damageFoundBy: '',
  failedPrunings: 0,
  lostSets: 0,
  lacksSetFiles: false,
}

export const getHealthNotePath = (cluster: string, restic: ResticSpec): string =>
  `/var/lib/runbook/restic.${cluster}.${identifyRepository(restic)}.json`

export const resticHealthFact: Fact<RepositoryHealth> = {
  name: 'restic.health',
  about:
    "This host's record of a restic repository's health, args {path}: null, or {revision, checkedAtMs, damageFoundBy, failedPrunings, lostSets, lacksSetFiles}.",
  scope: 'host',
  volatile: true,
  probe: createScriptProbe('[ ! -e "$1" ] || exec cat "$1"', 'runbook-restic-health', ['path']),
  parse({ code, stdout }, args, _masked, report) {
    if (code !== 0) return undefined
    if (stdout === '') return null
    return parseOrReport<RepositoryHealth>('repositoryHealth', stdout, requireStringArg(args, 'path'), report)
  },
}
