import { forEachConcurrently } from '../../adapters/imageCopy/concurrency.ts'
import { VENDOR_API } from '../../adapters/imageCopy/login.ts'
import { type Registry, withRegistry } from '../../adapters/imageCopy/registry.ts'
import { fetchAllPages } from '../../adapters/imageCopy/requests.ts'
import type { RegistrySpec } from '../../playbook/topology.ts'
import {
  type DtrOnlyFeature,
  dtrOnlyFeatures,
  parseNamesFromDtrFeatureResponse,
} from '../../procedures/migrate/dtrOnlyFeatures.ts'
import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import type { Clock } from '../../run/runtime.ts'
import { formatLines, formatTitledList } from './copyText.ts'

const PARALLEL = 8

/** Repository settings of one kind that the migration does not copy. */
export interface UnmigratedEntry {
  readonly what: string
  readonly repository: string
  readonly names: readonly string[]
}

export interface UnmigratedData {
  readonly left: readonly UnmigratedEntry[]
  /** Kinds of data that could not be listed, with the HTTP status of the failed request. */
  readonly untold: readonly { readonly what: string; readonly code: number }[]
}

/** Lists the per-repository data in DTR's own API that the migration does not copy. */
export async function listUnmigratedData(source: OpenImageRegistry, clock: Clock): Promise<UnmigratedData> {
  const { repositories: base } = source
  if (base === undefined) return { left: [], untold: [] }
  const left: UnmigratedEntry[] = []
  const untold = new Map<string, number>()
  const ask = async ({ request }: Registry, repository: string, feature: DtrOnlyFeature): Promise<void> => {
    const get = (at: string) => request(VENDOR_API, { method: 'GET', at }, [200])
    const names: string[] = []
    try {
      for await (const { body } of fetchAllPages(get, `${base}/${repository}/${feature.path}?pageSize=100`)) {
        const page = parseNamesFromDtrFeatureResponse(feature, body)
        if (page === undefined) untold.set(feature.what, 200)
        else names.push(...page)
      }
    } catch (error) {
      if (!(error instanceof RegistryError) || error.status === undefined) throw error
      // Repositories owned by a user have no teams, which DTR reports with status 400.
      if (error.status !== 400) untold.set(feature.what, error.status)
    }
    if (names.length > 0) left.push({ what: feature.what, repository, names })
  }
  await withRegistry(source, { clock, maxConnections: PARALLEL }, registry =>
    forEachConcurrently(registry.repositories.list(), PARALLEL, async repository => {
      for (const feature of dtrOnlyFeatures)
        if (!untold.has(feature.what)) await ask(registry, repository, feature)
    }),
  )
  const order = dtrOnlyFeatures.map(({ what }) => what)
  return {
    left: left.sort(
      (a, b) => order.indexOf(a.what) - order.indexOf(b.what) || (a.repository < b.repository ? -1 : 1),
    ),
    untold: [...untold].map(([what, code]) => ({ what, code })),
  }
}

/**
 * @param used images that swarm services reference by digest; undefined if they could not be listed
 * @param openRegistry set if the destination is the open-source registry
 */
export function describeUnmigratedData(
  { left, untold }: UnmigratedData,
  used: readonly string[] | undefined,
  openRegistry: RegistrySpec | undefined,
): string {
  const kinds = [...new Set(left.map(({ what }) => what))]
  const describeEntriesOfKind = (kind: string): readonly string[] =>
    left
      .filter(({ what }) => what === kind)
      .map(({ repository, names }) => `  ${repository}: ${names.join(', ')}`)
  return formatLines([
    'not migrated:',
    ...kinds.flatMap(what => formatTitledList(`  ${what}`, describeEntriesOfKind(what))),
    ...untold.map(({ what, code }) => `  ${what}: DTR did not list them (${code}); check in DTR`),
    `  accounts and their rights: ${describeFateOfAccounts(openRegistry)}`,
    '  access tokens, scan results, and the history of events',
    used === undefined
      ? "  untagged images that DTR does not list: the manager did not report which of them the swarm's services use"
      : `  untagged images that DTR does not list, except ${used.length} that the swarm's services use`,
  ])
}

function describeFateOfAccounts(openRegistry: RegistrySpec | undefined): string {
  if (!openRegistry)
    return 'for Harbor, `migrate settings export` converts accounts, rights, webhooks and pruning policies'
  const users = Object.keys({ ...openRegistry.users })
  if (users.length === 0) return 'anybody may pull and push'
  return `each of ${users.join(', ')} may pull and push everything`
}
