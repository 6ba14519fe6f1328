// Reports database backups that may be incomplete, and past restores that left out some data.
import { asRiskUnlessAccepted, isAccepted } from '../../compile/accept.ts'
import { listBackupCaveats, listBackupRecordQueries } from '../../diagnosis/backupFreshness.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'
import type { ListedBackup } from '../../diagnosis/soundBackups.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { getFindingDoc } from '../../findings/registry.ts'
import { COPY_DIFFERS, DATABASE_CHANGED, DUMP_LACKS, UNCHECKED_PIPE } from '../../findings/volumes.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Caveat, Mark } from '../../products/backupSets/assessment.ts'

const DOUBTS = [
  { code: DATABASE_CHANGED, doubt: 'has a database that changed during the copy' },
  { code: DUMP_LACKS, doubt: "is missing some of the server's data" },
  { code: UNCHECKED_PIPE, doubt: 'comes from a shell pipeline that may have failed unnoticed' },
] as const

/** Reports backed-up volumes and database dumps that may be incomplete, even though their checksums are correct. */
export function checkCaveats(topology: Topology, caveats: readonly Caveat[]): readonly Finding[] {
  return DOUBTS.flatMap(({ code, doubt }) =>
    caveats
      .filter(caveat => caveat.code === code)
      .map(({ data }) =>
        createFinding(code, ['backup'], `the newest backup of ${data} ${doubt}`, getFindingDoc(code).fix),
      )
      .map(finding => asRiskUnlessAccepted(topology, finding)),
  )
}

/**
 * Flags the parts of a new backup that may be incomplete, so that a restore prefers an older backup.
 * A part is flagged only if an older backup has a better copy of it.
 */
export function listMarksOfDoubts(
  topology: Topology,
  { set: backupSet, data }: ListedBackup,
  olderBackups: readonly ListedBackup[],
): readonly Mark[] {
  const olderCopies = olderBackups
    .filter(older => older.missing.length === 0 && isBackupOf(backupSet, older.set, 'name'))
    .flatMap(older => older.data)
  return data.flatMap(({ name: part, file, warnings = [] }) => {
    const hasBetterCopy = (code: string): boolean =>
      olderCopies.some(copy => copy.name === part && !copy.doubt && !copy.warnings?.includes(code))
    return DOUBTS.filter(({ code }) => warnings.includes(code))
      .filter(({ code }) => !isAccepted(topology, code) && hasBetterCopy(code))
      .map(({ code, doubt }) => ({ part, file, why: `its copy of ${part} ${doubt} (${code})`, caveat: code }))
  })
}

export function checkDataIsWhole(topology: Topology, facts: Facts): readonly Finding[] {
  const records = listBackupRecordQueries(topology).flatMap(query => lookUpAnswer(query, facts) ?? [])
  const parts = new Set(records.flatMap(({ incomplete = [], reset }) => (reset ? [] : incomplete)))
  const help = `restore it from another backup, or add the missing items from the restore's log and accept ${COPY_DIFFERS}`
  const ofRestores = [...parts].map(part =>
    createFinding(
      COPY_DIFFERS,
      ['backup'],
      `the restore of ${part} is missing data, a grant or a login`,
      help,
    ),
  )
  return [
    ...checkCaveats(topology, listBackupCaveats(topology, facts)),
    ...ofRestores.map(finding => asRiskUnlessAccepted(topology, finding)),
  ]
}
