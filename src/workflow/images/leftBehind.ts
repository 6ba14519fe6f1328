import { type DtrOnlyFeature, dtrOnlyFeatures, listEntryNames } from '../../catalog/migrate/left.ts'
import type { OpenImageRegistry } from '../../run/images.ts'
import { forEachConcurrently } from './concurrency.ts'
import { openRegistry } from './registry.ts'
import type { RegistryConnectionOptions } from './connection.ts'

/** Repository settings of one kind that the migration does not copy. */
export interface UnmigratedEntry {
  readonly what: string
  readonly repository: string
  readonly names: readonly string[]
}

/** All data that copying the images does not migrate. */
export interface UnmigratedData {
  readonly left: readonly UnmigratedEntry[]
  /** Kinds of data that could not be listed, with the HTTP status of the failed request. */
  readonly untold: readonly { readonly what: string; readonly code: number }[]
}

/** Lists the per-repository data in DTR's own API that the migration does not copy. */
export async function listUnmigratedData(
  source: OpenImageRegistry,
  options: RegistryConnectionOptions,
): Promise<UnmigratedData> {
  const { repositories: base } = source
  if (base === undefined) return { left: [], untold: [] }
  const registry = await openRegistry(source, options)
  const left: UnmigratedEntry[] = []
  const untold = new Map<string, number>()
  const ask = async (repository: string, extra: DtrOnlyFeature): Promise<void> => {
    const answer = await registry.own(`${base}/${repository}/${extra.path}?pageSize=100`)
    // Repositories owned by a user have no teams, which DTR reports with status 400.
    if ('code' in answer && answer.code === 400) return
    const lists = 'code' in answer ? [undefined] : answer.pages.map(page => listEntryNames(extra, page))
    const names = lists.flatMap(list => list ?? [])
    if (lists.includes(undefined)) untold.set(extra.what, 'code' in answer ? answer.code : 200)
    if (names.length > 0) left.push({ what: extra.what, repository, names })
  }
  try {
    await forEachConcurrently(registry.repositories(), options.most, async repository => {
      for (const extra of dtrOnlyFeatures) if (!untold.has(extra.what)) await ask(repository, extra)
    })
  } finally {
    await registry.close()
  }
  const order = dtrOnlyFeatures.map(({ what }) => what)
  return {
    left: left.sort(
      (a, b) => order.indexOf(a.what) - order.indexOf(b.what) || (a.repository < b.repository ? -1 : 1),
    ),
    untold: [...untold].map(([what, code]) => ({ what, code })),
  }
}
