// All short histories of backups, and the rule for which one a restore takes. This file imports nothing of the program.

/** One backup. Two controllers make them, and `here` is the one that restores. */
export interface Made {
  readonly controller: 'here' | 'there'
  /** Each backup is in its controller's folder, and some are in the shared restic repository too. */
  readonly isInRestic: boolean
  readonly cluster: 'old' | 'new'
  readonly state: 'sound' | 'marked' | 'damaged'
}

export interface History {
  readonly oldestFirst: readonly Made[]
  /** The number of backups from before the new cluster took over. Absent if an earlier version did that, and left no note. */
  readonly takeoverAfter?: number
}

export const KINDS_OF_BACKUP: readonly Made[] = (['here', 'there'] as const).flatMap(controller =>
  [false, true].flatMap(isInRestic =>
    (['old', 'new'] as const).flatMap(cluster =>
      (['sound', 'marked', 'damaged'] as const).map(state => ({ controller, isInRestic, cluster, state })),
    ),
  ),
)

/** Lists the histories that begin with these backups, each with every possible time of the takeover. */
export function* listHistories(oldestFirst: readonly Made[], maxLength: number): Generator<History> {
  yield { oldestFirst }
  const firstNew = oldestFirst.findIndex(({ cluster }) => cluster === 'new')
  const latest = firstNew < 0 ? oldestFirst.length : firstNew
  for (let takeoverAfter = 0; takeoverAfter <= latest; takeoverAfter++) yield { oldestFirst, takeoverAfter }
  if (oldestFirst.length === maxLength) return
  for (const next of KINDS_OF_BACKUP) yield* listHistories([...oldestFirst, next], maxLength)
}

/**
 * Returns the position of the backup that a restore takes, or undefined if it must take none.
 * - Every configured store is listed: this controller's folder, and the repository.
 * - A backup made by a cluster that was already replaced is never the default. Without a note, a backup of its successor shows that.
 * - The default is the newest sound backup, or else the newest marked one. A damaged one is not restored.
 * - A single named backup is restored, whoever made it. If it is damaged or in no store, the default applies.
 */
export function chooseByRule({ oldestFirst, takeoverAfter }: History, named?: number): number | undefined {
  const listed = [...oldestFirst.entries()].filter(([, one]) => one.controller === 'here' || one.isInRestic)
  if (listed.some(([position, { state }]) => position === named && state !== 'damaged')) return named
  const replacedFrom = takeoverAfter ?? listed.find(([, { cluster }]) => cluster === 'new')?.[0] ?? Infinity
  const eligible = listed.filter(([position, { cluster }]) => cluster === 'new' || position < replacedFrom)
  const findNewest = (wanted: Made['state']) => eligible.findLast(([, { state }]) => state === wanted)?.[0]
  return findNewest('sound') ?? findNewest('marked')
}
