import { isVersionAtLeast, parseVersionNumbers } from '../plan/version.ts'

/** First version of each minor release line whose images are in the `mirantis` repository. */
const FIRST_MIRANTIS_VERSIONS = {
  /** Source: Mirantis/launchpad, pkg/product/mke/config/mke_config.go. */
  ucp: { '3.1': '3.1.15', '3.2': '3.2.8', '3.3': '3.3.2' },
  /** Source: Mirantis/launchpad, pkg/product/mke/config/msr_config.go. */
  dtr: { '2.6': '2.6.15', '2.7': '2.7.8', '2.8': '2.8.2' },
} as const
const firstAlwaysMoved = { ucp: '3.4.0', dtr: '2.9.0' }

/** Returns the public repository of a version's bootstrapper image: the prefix of '/ucp:VERSION' or '/dtr:VERSION'. */
export function getPublicRepository(
  product: 'ucp' | 'dtr',
  version: string,
): 'docker' | 'mirantis' | 'registry.mirantis.com/msr' {
  // With MSR 2.10 the images moved to Mirantis' own registry.
  if (product === 'dtr' && isVersionAtLeast(version, '2.10.0')) return 'registry.mirantis.com/msr'
  if (isVersionAtLeast(version, firstAlwaysMoved[product])) return 'mirantis'
  const line: string = parseVersionNumbers(version).slice(0, 2).join('.')
  const first = (FIRST_MIRANTIS_VERSIONS[product] as { readonly [line: string]: string })[line]
  return first !== undefined && isVersionAtLeast(version, first) ? 'mirantis' : 'docker'
}

/** True for the vendor's public repositories, each of which holds only some versions. */
export function isPublicRepository(repository: string): boolean {
  return /^(?:(?:docker\.io|index\.docker\.io)\/)?(?:docker|mirantis)$|^registry\.mirantis\.com\/msr$/.test(
    repository,
  )
}
