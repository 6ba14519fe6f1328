import { compareVersions, parseVersionNumbers } from '../plan/version.ts'

/** The sequence of versions that an upgrade passes, or the reason why none exists. */
export type UpgradePath =
  | { readonly kind: 'hops'; readonly versions: readonly string[] }
  | { readonly kind: 'downgrade' }
  /** The upgrade must pass through a minor version for which runbook knows no release to install. */
  | { readonly kind: 'no-station'; readonly line: string }

/** Numbers of upgrade steps that come before and after the current ones, in an upgrade through several versions. */
export interface SurroundingHops {
  readonly before: number
  readonly after: number
}

export const noSurroundingHops: SurroundingHops = { before: 0, after: 0 }

/** A product's minor versions in order, with the release to install when an upgrade passes through each. */
export interface ReleaseLines {
  readonly lines: readonly string[]
  readonly stations: { readonly [line: string]: string }
  /**
   * For each minor version: the oldest release that can upgrade to it (`least`), and the release that older ones
   * install first (`stop`).
   */
  readonly entries?: { readonly [line: string]: { readonly least: string; readonly stop: string } }
}

/**
 * Returns the versions that an upgrade installs, including the target. Minor versions are never skipped.
 * @param newest the newest version on any host after an interrupted upgrade; no intermediate version may be older
 */
export function findUpgradePath(
  { lines, stations, entries = {} }: ReleaseLines,
  from: string,
  to: string,
  newest = from,
): UpgradePath {
  if (compareVersions(newest, to) > 0) return { kind: 'downgrade' }
  if (compareVersions(from, to) === 0) return { kind: 'hops', versions: [] }
  const [start, end] = [lines.indexOf(minorVersionOf(from)), lines.indexOf(minorVersionOf(to))]
  if (start < 0 || end < 0) return { kind: 'no-station', line: minorVersionOf(start < 0 ? from : to) }
  const versions: string[] = []
  for (const line of lines.slice(start + 1, Math.max(start + 1, end))) {
    const known = stations[line]
    const isReached =
      minorVersionOf(newest) === line && (known === undefined || compareVersions(newest, known) > 0)
    const station = isReached ? newest : known
    if (station === undefined) return { kind: 'no-station', line }
    versions.push(station)
  }
  versions.push(to)
  return {
    kind: 'hops',
    versions: versions.flatMap((version, i) => {
      const before = versions[i - 1] ?? from
      const entry =
        minorVersionOf(before) === minorVersionOf(version) ? undefined : entries[minorVersionOf(version)]
      if (!entry || compareVersions(before, entry.least) >= 0) return [version]
      // If some hosts already run a release newer than the required intermediate one, use theirs.
      // Skip it if it is in the target minor version.
      const stop = compareVersions(newest, entry.stop) > 0 ? newest : entry.stop
      return minorVersionOf(stop) === minorVersionOf(version) ? [version] : [stop, version]
    }),
  }
}

/** The playbook fields that determine a product's installer image. */
interface ImageSpec {
  readonly version: string
  readonly repository: string
  readonly image: string
}

/** Returns the spec for another version. The image moves to that version's default repository unless it is custom. */
export function specAtVersion<Spec extends ImageSpec>(
  spec: Spec,
  name: 'ucp' | 'dtr',
  version: string,
  defaultRepositoryOf: (version: string) => string,
): Spec {
  if (version === spec.version) return spec
  const currentRepository = spec.image.slice(0, spec.image.lastIndexOf(`/${name}:`))
  const repository =
    currentRepository === defaultRepositoryOf(spec.version) ? defaultRepositoryOf(version) : currentRepository
  return { ...spec, version, repository, image: `${repository}/${name}:${version}` }
}

/** Returns the minor version, such as '2.7' for '2.7.6'. */
export function minorVersionOf(version: string): string {
  return parseVersionNumbers(version).slice(0, 2).join('.')
}
