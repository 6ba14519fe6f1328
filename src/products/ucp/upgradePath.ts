import { isVersionAtLeast } from '../../plan/version.ts'
import type { UcpSpec } from '../../playbook/topology.ts'
import { minorVersionOf, findUpgradePath, withVersionAndMatchingImage, type UpgradePath } from '../hops.ts'

/** UCP's minor versions in order. An upgrade cannot skip a minor version. */
const MINOR_VERSIONS = ['3.0', '3.1', '3.2', '3.3', '3.4', '3.5', '3.6', '3.7', '3.8', '3.9']

/** The UCP patch release to install when an upgrade passes through a minor version. */
const INTERMEDIATE_RELEASES: { readonly [line: string]: string } = {
  '3.1': '3.1.15',
  '3.2': '3.2.8',
  '3.3': '3.3.2',
  '3.4': '3.4.7',
  '3.5': '3.5.12',
  '3.6': '3.6.8',
  '3.7': '3.7.15',
  '3.8': '3.8.12',
}

/**
 * According to the release notes of UCP (now MKE) 3.9, an upgrade must start from 3.8.11 or later. Clusters that use MetalLB must
 * start from 3.8.12 or later.
 */
const MIN_VERSION_BEFORE = { '3.9': { least: '3.8.11', stop: '3.8.12' } }

export function findUcpUpgradePath(from: string, to: string, newestRunning?: string): UpgradePath {
  const releases = { lines: MINOR_VERSIONS, stations: INTERMEDIATE_RELEASES, entries: MIN_VERSION_BEFORE }
  return findUpgradePath(releases, from, to, newestRunning)
}

/** True if an upgrade would replace etcd with an older one, as from MKE 3.4.12 and later to 3.5.0 through 3.5.5. */
export function wouldDowngradeEtcd(from: string, to: string): boolean {
  const isBetween = (version: string, first: string, end: string): boolean =>
    isVersionAtLeast(version, first) && !isVersionAtLeast(version, end)
  const runsUcpWithNewerEtcd = isBetween(from, '3.4.12', '3.5.0')
  const targetsUcpWithOlderEtcd = isBetween(to, '3.5.0', '3.5.6')
  return runsUcpWithNewerEtcd && targetsUcpWithOlderEtcd
}

export function ucpSpecAtVersion(ucp: UcpSpec, version: string): UcpSpec {
  return withVersionAndMatchingImage(ucp, 'ucp', version, getUcpImageOrganization)
}

export function getUcpImageOrganization(version: string): 'docker' | 'mirantis' {
  const firstMirantisRelease = INTERMEDIATE_RELEASES[minorVersionOf(version)]
  if (firstMirantisRelease !== undefined && isVersionAtLeast(version, firstMirantisRelease)) return 'mirantis'
  return isVersionAtLeast(version, '3.4.0') ? 'mirantis' : 'docker'
}
