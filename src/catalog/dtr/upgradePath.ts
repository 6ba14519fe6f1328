import { isVersionAtLeast } from '../../plan/version.ts'
import type { DtrSpec } from '../../playbook/topology.ts'
import { minorVersionOf, findUpgradePath, specAtVersion, type UpgradePath } from '../hops.ts'

/** Minor versions in order. An upgrade cannot skip a minor version. */
const MINOR_VERSIONS = ['2.5', '2.6', '2.7', '2.8', '2.9', '2.10']

/** Patch release to install when an upgrade passes through a minor version. All exist in Mirantis' repository. */
const INTERMEDIATE_RELEASES: { readonly [line: string]: string } = {
  '2.6': '2.6.15',
  '2.7': '2.7.8',
  '2.8': '2.8.2',
  '2.9': '2.9.30',
}

/** Returns the versions that an upgrade must install in turn, including the target. */
export function dtrUpgradePath(from: string, to: string, newest?: string): UpgradePath {
  return findUpgradePath({ lines: MINOR_VERSIONS, stations: INTERMEDIATE_RELEASES }, from, to, newest)
}

/** Returns the DTR settings with the version and image changed to `version`. */
export function withDtrVersion(dtr: DtrSpec, version: string): DtrSpec {
  return specAtVersion(dtr, 'dtr', version, getDtrImageRepository)
}

/** Returns the image repository that publishes a DTR version. */
export function getDtrImageRepository(version: string): string {
  if (isVersionAtLeast(version, '2.10.0')) return 'registry.mirantis.com/msr'
  const firstRelease = INTERMEDIATE_RELEASES[minorVersionOf(version)]
  return isVersionAtLeast(version, '2.9.0') ||
    (firstRelease !== undefined && isVersionAtLeast(version, firstRelease))
    ? 'mirantis'
    : 'docker'
}
