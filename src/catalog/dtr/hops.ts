import { atLeast } from '../../plan/version.ts'
import type { DtrSpec } from '../../playbook/topology.ts'
import { lineOf, pathAlong, releasedAs, type UpgradePath } from '../hops.ts'

/** Minor versions in order. An upgrade cannot skip a minor version. */
const lines = ['2.5', '2.6', '2.7', '2.8', '2.9', '2.10']

/** Patch release to install when an upgrade passes through a minor version. All exist in Mirantis' repository. */
const stations: { readonly [line: string]: string } = {
  '2.6': '2.6.15',
  '2.7': '2.7.8',
  '2.8': '2.8.2',
  '2.9': '2.9.30',
}

/** Returns the versions that an upgrade must install in turn, including the target. */
export function upgradePath(from: string, to: string, newest?: string): UpgradePath {
  return pathAlong({ lines, stations }, from, to, newest)
}

/** Returns the DTR settings with the version and image changed to `version`. */
export function atVersion(dtr: DtrSpec, version: string): DtrSpec {
  return releasedAs(dtr, 'dtr', version, prefixOf)
}

/** Returns the image repository that publishes a DTR version. */
export function prefixOf(version: string): string {
  if (atLeast(version, '2.10.0')) return 'registry.mirantis.com/msr'
  const firstRelease = stations[lineOf(version)]
  return atLeast(version, '2.9.0') || (firstRelease !== undefined && atLeast(version, firstRelease))
    ? 'mirantis'
    : 'docker'
}
