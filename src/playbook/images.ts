import { isVersionAtLeast, parseVersionNumbers } from '../plan/version.ts'

/** For each minor release of UCP and DTR, the first version published under `mirantis` instead of `docker`. */
const FIRST_MIRANTIS_VERSIONS: Record<'ucp' | 'dtr', { readonly [releaseLine: string]: string }> = {
  /** The UCP versions are taken from Mirantis Launchpad's source file mke_config.go. */
  ucp: { '3.1': '3.1.15', '3.2': '3.2.8', '3.3': '3.3.2' },
  /** The DTR versions are taken from Mirantis Launchpad's source file msr_config.go. */
  dtr: { '2.6': '2.6.15', '2.7': '2.7.8', '2.8': '2.8.2' },
}
const MIRANTIS_ONLY_SINCE = { ucp: '3.4.0', dtr: '2.9.0' }

export function getVendorImageRepository(
  product: 'ucp' | 'dtr',
  version: string,
): 'docker' | 'mirantis' | 'registry.mirantis.com/msr' {
  // Since version 2.10, DTR (renamed MSR) is published in Mirantis' own registry instead of on Docker Hub.
  if (product === 'dtr' && isVersionAtLeast(version, '2.10.0')) return 'registry.mirantis.com/msr'
  if (isVersionAtLeast(version, MIRANTIS_ONLY_SINCE[product])) return 'mirantis'
  const releaseLine = parseVersionNumbers(version).slice(0, 2).join('.')
  const firstMovedVersion = FIRST_MIRANTIS_VERSIONS[product][releaseLine]
  const hasMoved = firstMovedVersion !== undefined && isVersionAtLeast(version, firstMovedVersion)
  return hasMoved ? 'mirantis' : 'docker'
}

/** True for the public image repositories of Docker and Mirantis, as opposed to a private mirror. */
export function isVendorImageRepository(repository: string): boolean {
  return /^(?:(?:docker\.io|index\.docker\.io)\/)?(?:docker|mirantis)$|^registry\.mirantis\.com\/msr$/.test(
    repository,
  )
}
