import { type BackupSet, fileOf, type PartName, readSet } from '../../../catalog/backup/set.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { readRecord, type Store, type StoredRecord } from '../../../run/store.ts'

/** What one file of a set is, as its record says. */
interface SetPart {
  readonly part: PartName
  readonly record?: StoredRecord
}

/** One folder of a store, as far as it can be told without reading archives. */
export interface SeenSet {
  readonly name: string
  /** Absent: its document is missing or no document of a set. */
  readonly set?: BackupSet
  readonly parts: readonly SetPart[]
  readonly keptAt?: string
  readonly bytes: number
  /** Why it is not complete; empty: it is. */
  readonly missing: readonly string[]
}

/** What a store has, newest first: by when it was begun, since a set may have any name. @throws DepotError */
export async function seenSets(store: Store): Promise<readonly SeenSet[]> {
  const names = await store.folders()
  const seen: SeenSet[] = []
  for (const name of [...names].reverse()) seen.push(await seenSet(store, name))
  const begunMs = ({ keptAt }: SeenSet): number => (keptAt === undefined ? 0 : Date.parse(keptAt) || 0)
  return seen.sort((a, b) => begunMs(b) - begunMs(a))
}

/** One set by its name. @throws DepotError */
export async function seenSet(store: Store, name: string): Promise<SeenSet> {
  const text = await store.text(`${name}/set.json`)
  const read = text === undefined ? undefined : readSet(text)
  // Somebody may have given its folder another name.
  const set = read && { ...read, set: name }
  const own = await readRecord(store, `${name}/set.json`)
  const parts: SetPart[] = []
  const missing: string[] = []
  if (text === undefined) missing.push('its document set.json is not there')
  else if (set === undefined) missing.push('its document set.json is not one of a set')
  for (const part of set?.parts ?? []) {
    const record = await readRecord(store, `${name}/${fileOf(part)}`)
    parts.push({ part, ...(record && { record }) })
    if (record === undefined) missing.push(`${fileOf(part)} was not kept whole`)
  }
  const sums = await store.text(`${name}/SHA256SUMS`)
  const listed = sumsIn(sums ?? '')
  if (sums === undefined) missing.push('it was never read back whole: no SHA256SUMS')
  else if (parts.some(({ part, record }) => record && listed.get(fileOf(part)) !== record.sha256))
    missing.push('it was never read back whole: SHA256SUMS names other files')
  return {
    name,
    ...(set && { set }),
    parts,
    ...(own && { keptAt: own.keptAt }),
    bytes: parts.reduce((sum, one) => sum + (one.record?.bytes ?? 0), 0),
    missing,
  }
}

/** Returns the complete sets that carry the playbook's name, newest first. Sets of other hosts come last: a playbook may have been copied. */
export function completeSetsOf(topology: Topology, all: readonly SeenSet[]): readonly SeenSet[] {
  const complete = all.filter(({ set, missing }) => missing.length === 0 && set?.cluster === topology.name)
  const isOfTheseHosts = ({ set }: SeenSet): boolean =>
    set?.swarm.host === ''
      ? set.registry?.externalUrl === topology.registry?.externalUrl
      : topology.hosts[set?.swarm.host ?? '']?.address === set?.swarm.address
  return [...complete.filter(isOfTheseHosts), ...complete.filter(seen => !isOfTheseHosts(seen))]
}

/** Parses a SHA256SUMS file into digests by file name. */
export function sumsIn(text: string): ReadonlyMap<string, string> {
  return new Map(
    text.split('\n').flatMap(line => {
      const [, sum = '', file = ''] = /^([0-9a-f]{64}) {2}(.+)$/.exec(line) ?? []
      return sum === '' ? [] : [[file, sum] as const]
    }),
  )
}
