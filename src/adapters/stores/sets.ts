import type { Topology } from '../../playbook/topology.ts'
import { ASSESSMENT_FILE, type Assessment, parseAssessment } from '../../products/backupSets/assessment.ts'
import {
  type BackupSet,
  archiveFileName,
  nameStorage,
  type PartName,
  parseBackupSet,
  type StoredDataPart,
} from '../../products/backupSets/set.ts'
import { readRecord, type Store, type StoredRecord } from '../../run/store.ts'

interface SetPart {
  readonly part: PartName
  readonly record?: StoredRecord
}

/** Summary of a backup set, built from its metadata without reading the archives. */
export interface SetSummary {
  readonly name: string
  /** Contents of set.json. Absent if that file is missing or invalid. */
  readonly set?: BackupSet
  readonly parts: readonly SetPart[]
  readonly data: readonly StoredDataPart[]
  readonly keptAt?: string
  readonly bytes: number
  /** Reasons why the backup set is incomplete. Empty for a complete backup. */
  readonly missing: readonly string[]
  /** Absent if the set was not assessed yet, or has neither an inventory nor a mark. */
  readonly assessment?: Assessment
}

/** Lists the backup sets in a store, newest first. Sorts by creation time, because a set can have any name. */
export async function listBackupSummaries(store: Store): Promise<readonly SetSummary[]> {
  const names = await store.folders()
  const summaries: SetSummary[] = []
  for (const name of [...names].reverse()) summaries.push(await readBackupSummary(store, name))
  const getSavedAtMs = (summary: SetSummary): number => Date.parse(summary.keptAt ?? '') || 0
  return summaries.sort((a, b) => getSavedAtMs(b) - getSavedAtMs(a))
}

export async function readBackupSummary(store: Store, name: string): Promise<SetSummary> {
  const text = await store.text(`${name}/set.json`)
  const parsed = text === undefined ? undefined : parseBackupSet(text)
  // The backup's folder may have been renamed, so the folder name overrides the name in set.json.
  const set = parsed && { ...parsed, set: name }
  const setRecord = await readRecord(store, `${name}/set.json`)
  const missing: string[] = []
  if (text === undefined) missing.push('its document set.json is not there')
  else if (set === undefined) missing.push('its document set.json is not one of a set')
  const records = new Map<string, StoredRecord>()
  for (const file of [
    ...(set?.parts ?? []).map(archiveFileName),
    ...(set?.data ?? []).map(part => part.file),
  ]) {
    const record = await readRecord(store, `${name}/${file}`)
    if (record) records.set(file, record)
    else missing.push(`${file} was not kept whole`)
  }
  const parts = (set?.parts ?? []).map((part): SetPart => {
    const record = records.get(archiveFileName(part))
    return { part, ...(record && { record }) }
  })
  const data = (set?.data ?? []).flatMap(part => {
    const record = records.get(part.file)
    return record
      ? { ...part, sha256: record.sha256, bytes: record.bytes, count: record.count ?? record.bytes }
      : []
  })
  const sums = await store.text(`${name}/SHA256SUMS`)
  const listed = parseChecksumFile(sums ?? '')
  if (sums === undefined) missing.push('it was never read back whole: no SHA256SUMS')
  else if ([...records].some(([file, { sha256 }]) => listed.get(file) !== sha256))
    missing.push('it was never read back whole: SHA256SUMS names other files')
  const assessment = set && parseAssessment(await store.text(`${name}/${ASSESSMENT_FILE}`))
  return {
    name,
    ...(assessment && { assessment }),
    ...(set && { set }),
    parts,
    data,
    ...(setRecord && { keptAt: setRecord.keptAt }),
    bytes: [...records.values()].reduce((sum, { bytes }) => sum + bytes, 0),
    missing,
  }
}

/**
 * Lists the complete backups with this cluster's name, in the order in which a restore prefers them: those made on the
 * playbook's own hosts, then those without a mark, then the newest.
 */
export function listCompleteSetsBestFirst<Summary extends SetSummary>(
  topology: Topology,
  summaries: readonly Summary[],
): readonly Summary[] {
  const isFromPlaybookHosts = ({ set: backup }: SetSummary): boolean => {
    const { registry, storage, hosts } = topology
    if (backup?.addresses)
      return Object.values(hosts).some(({ address }) => backup.addresses?.includes(address))
    if (backup?.swarm.host !== '') return hosts[backup?.swarm.host ?? '']?.address === backup?.swarm.address
    return isSameRegistry(backup, { externalUrl: registry?.externalUrl ?? '', storage: nameStorage(storage) })
  }
  const rank = (summary: SetSummary): number =>
    (isFromPlaybookHosts(summary) ? 0 : 2) + (summary.assessment?.marked === undefined ? 0 : 1)
  return summaries
    .filter(({ set, missing }) => missing.length === 0 && set?.cluster === topology.name)
    .sort((a, b) => rank(a) - rank(b))
}

/** True if the backup has the open registry's name or its export. Port and scheme may have been edited since. */
function isSameRegistry(
  { registry: backedUp }: BackupSet,
  { externalUrl, storage }: { readonly externalUrl: string; readonly storage: string },
): boolean {
  const hostNameOf = (url = ''): string => url.replace(/^\w+:\/\/|(:\d+)?\/?$/g, '')
  const hasSameExport = storage.startsWith('nfs://') && storage === backedUp?.storage
  return hasSameExport || hostNameOf(backedUp?.externalUrl) === hostNameOf(externalUrl)
}

/** True if both sets were made of one registry. A DTR in a new swarm is another registry, whatever its name. */
export function areOfSameRegistry(a: BackupSet | undefined, b: BackupSet | undefined): boolean {
  if (!a || a.cluster !== b?.cluster) return false
  return b.registry ? isSameRegistry(a, b.registry) : a.swarm.clusterId === b.swarm.clusterId
}

export function parseChecksumFile(text: string): ReadonlyMap<string, string> {
  return new Map(
    text.split('\n').flatMap(line => {
      const [, sum = '', file = ''] = /^([0-9a-f]{64}) {2}(.+)$/.exec(line) ?? []
      return sum === '' ? [] : [[file, sum] as const]
    }),
  )
}
