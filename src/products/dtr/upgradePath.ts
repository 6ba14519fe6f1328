import { isVersionAtLeast } from '../../plan/version.ts'
import type { DtrSpec } from '../../playbook/topology.ts'
import { minorVersionOf, findUpgradePath, withVersionAndMatchingImage, type UpgradePath } from '../hops.ts'

/** DTR's minor versions in order. An upgrade cannot skip a minor version. */
const MINOR_VERSIONS = ['2.5', '2.6', '2.7', '2.8', '2.9', '2.10']

/** The DTR patch release to install when an upgrade passes through a minor version. */
const INTERMEDIATE_RELEASES: { readonly [line: string]: string } = {
  '2.6': '2.6.15',
  '2.7': '2.7.8',
  '2.8': '2.8.2',
  '2.9': '2.9.30',
}

/** Returns the DTR versions that an upgrade must install in turn, including the target. */
export function findDtrUpgradePath(from: string, to: string, newest?: string): UpgradePath {
  return findUpgradePath({ lines: MINOR_VERSIONS, stations: INTERMEDIATE_RELEASES }, from, to, newest)
}

export function withDtrVersion(dtr: DtrSpec, version: string): DtrSpec {
  return withVersionAndMatchingImage(dtr, 'dtr', version, getDtrImageRepository)
}

export function getDtrImageRepository(version: string): string {
  if (isVersionAtLeast(version, '2.10.0')) return 'registry.mirantis.com/msr'
  const firstMirantisRelease = INTERMEDIATE_RELEASES[minorVersionOf(version)]
  if (firstMirantisRelease !== undefined && isVersionAtLeast(version, firstMirantisRelease)) return 'mirantis'
  return isVersionAtLeast(version, '2.9.0') ? 'mirantis' : 'docker'
}
