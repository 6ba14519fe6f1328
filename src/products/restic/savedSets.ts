// Each backup set's own files are a snapshot too, so that the repository alone is a whole backup.
import { parseStored } from '../../plan/stored.ts'
import { isSetName } from '../backupSets/backupSet.ts'
import type { Takeover } from '../backupSets/takeover.ts'

/** A set, as the tags of its snapshot describe it. */
export interface SavedSet {
  readonly snapshot: string
  readonly name: string
  /** Differs between clusters of the same name, such as a swarm and its successor. */
  readonly cluster: string
  readonly madeMs: number
  /** The number of parts that had failed their trial. The set is saved again when that changes. */
  readonly failedTrials: number
}

export const formatSavedSetTags = ({
  madeMs,
  failedTrials,
}: Pick<SavedSet, 'madeMs' | 'failedTrials'>): string => `made=${madeMs},failed-trials=${failedTrials}`

/** Each saved set has the cluster's takeovers as tags, so that one listing tells them to every controller. */
export const formatTakeoverTag = (takeover: Takeover): string =>
  `takeover=${Buffer.from(JSON.stringify(takeover)).toString('base64url')}`

/** Parses the lines of listSets.sh. */
export function parseTakeovers(lines: readonly string[]): readonly Takeover[] {
  const encoded = new Set(lines.flatMap(line => line.match(/(?<=[ ,]takeover=)[\w-]+/g) ?? []))
  return [...encoded].flatMap(
    tag => parseStored<Takeover>('takeover', Buffer.from(tag, 'base64url').toString()).content ?? [],
  )
}

/** Parses the lines of listSets.sh. Returns the last snapshot of each set, oldest set first. */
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
