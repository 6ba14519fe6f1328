// The metadata files of each backup are also saved as a restic snapshot, so that a restore needs nothing but
// the restic repository.
import { parseStored } from '../../plan/stored.ts'
import { isSetName } from '../backupSets/backupSet.ts'
import type { Takeover } from '../backupSets/takeover.ts'

/** A backup in the restic repository, as described by the tags on the snapshot of its metadata files. */
export interface SavedSet {
  readonly snapshot: string
  readonly name: string
  /** An id that distinguishes clusters with the same name, such as a lost swarm and its replacement. */
  readonly cluster: string
  readonly madeMs: number
  /** The number of parts of the backup that have failed a test restore. When this number changes, a new snapshot is saved. */
  readonly failedTrials: number
}

export const formatSavedSetTags = ({
  madeMs,
  failedTrials,
}: Pick<SavedSet, 'madeMs' | 'failedTrials'>): string => `made=${madeMs},failed-trials=${failedTrials}`

/**
 * When a restore replaces one cluster with another, runbook notes that as a "takeover". Takeovers are stored as tags on each
 * backup's snapshot, so that every machine that runs runbook learns of them just by listing the snapshots.
 */
export const formatTakeoverTag = (takeover: Takeover): string =>
  `takeover=${Buffer.from(JSON.stringify(takeover)).toString('base64url')}`

/** Parses the lines of listSets.sh. */
export function parseTakeovers(lines: readonly string[]): readonly Takeover[] {
  const encoded = new Set(lines.flatMap(line => line.match(/(?<=[ ,]takeover=)[\w-]+/g) ?? []))
  return [...encoded].flatMap(
    tag => parseStored<Takeover>('takeover', Buffer.from(tag, 'base64url').toString()).content ?? [],
  )
}

/** Parses the snapshot list that listSets.sh prints. Returns the newest snapshot of each backup, with the oldest backup first. */
export function parseSavedSets(lines: readonly string[]): readonly SavedSet[] {
  const byName = new Map<string, SavedSet>()
  for (const line of lines) {
    const [, snapshot, tags = ''] = /^([0-9a-f]{64}) (.*)$/.exec(line) ?? []
    const readTag = (key: string): string => new RegExp(`(?:^|,)${key}=([^,]*)`).exec(tags)?.[1] ?? ''
    const name = readTag('set')
    if (snapshot === undefined || !isSetName(name)) continue
    byName.set(name, {
      snapshot,
      name,
      cluster: readTag('cluster'),
      madeMs: Number(readTag('made')) || 0,
      failedTrials: Number(readTag('failed-trials')),
    })
  }
  return [...byName.values()].sort((a, b) => a.madeMs - b.madeMs)
}
