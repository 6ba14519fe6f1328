import { compareVersions, parseVersionNumbers } from '../plan/version.ts'

/** The versions that an upgrade installs in turn, or the reason why the upgrade is impossible. */
export type UpgradePath =
  | { readonly kind: 'hops'; readonly versions: readonly string[] }
  | { readonly kind: 'downgrade' }
  /** The upgrade must pass through a minor version for which runbook knows no release to install. */
  | { readonly kind: 'no-station'; readonly line: string }

/**
 * A long upgrade passes through several versions. This counts the version changes that come before and after the current plan.
 */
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
   * Minimum versions for upgrading to a minor version.
   * An installation older than `least` cannot upgrade directly, and is first upgraded to the release `stop`.
   */
  readonly entries?: { readonly [line: string]: { readonly least: string; readonly stop: string } }
}

/**
 * Returns the versions that an upgrade installs in turn, one for each minor version up to the target.
 * @param newest the newest version on any host after an interrupted upgrade; the path never goes below it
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
    const defaultRelease = stations[line]
    const isReached =
      minorVersionOf(newest) === line &&
      (defaultRelease === undefined || compareVersions(newest, defaultRelease) > 0)
    const release = isReached ? newest : defaultRelease
    if (release === undefined) return { kind: 'no-station', line }
    versions.push(release)
  }
  versions.push(to)
  return {
    kind: 'hops',
    versions: versions.flatMap((version, i) => {
      const before = versions[i - 1] ?? from
      const entry =
        minorVersionOf(before) === minorVersionOf(version) ? undefined : entries[minorVersionOf(version)]
      if (!entry || compareVersions(before, entry.least) >= 0) return [version]
      // An interrupted upgrade may have left some hosts beyond the required intermediate release. Never downgrade those hosts.
      const stop = compareVersions(newest, entry.stop) > 0 ? newest : entry.stop
      return minorVersionOf(stop) === minorVersionOf(version) ? [version] : [stop, version]
    }),
  }
}

interface ImageSpec {
  readonly version: string
  readonly repository: string
  readonly image: string
}

/** Returns the UCP or DTR settings for another version. The image repository changes to that version's default, unless it is custom. */
export function withVersionAndMatchingImage<Spec extends ImageSpec>(
  settings: Spec,
  product: 'ucp' | 'dtr',
  version: string,
  defaultRepositoryOf: (version: string) => string,
): Spec {
  if (version === settings.version) return settings
  const currentRepository = settings.image.slice(0, settings.image.lastIndexOf(`/${product}:`))
  const repository =
    currentRepository === defaultRepositoryOf(settings.version)
      ? defaultRepositoryOf(version)
      : currentRepository
  return { ...settings, version, repository, image: `${repository}/${product}:${version}` }
}

export function minorVersionOf(version: string): string {
  return parseVersionNumbers(version).slice(0, 2).join('.')
}
