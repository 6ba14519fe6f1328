import type { Topology } from '../../playbook/topology.ts'
import { productDisplayNames, type Release } from './release.ts'
import type { BundledArchive } from '../../playbook/bundleSpec.ts'

export const BUNDLE_HELP =
  'run `runbook bundle FILE` on a machine with internet access, and copy the folder here'

export function findBundledArchive(
  { bundle }: Topology,
  { product, version }: Pick<Release, 'product' | 'version'>,
): BundledArchive | undefined {
  return bundle?.archives.find(archive => archive.product === product && archive.version === version)
}

/** Returns why the offline bundle cannot provide the images of a UCP or DTR version, or undefined if it can. */
export function findBundleProblem(
  topology: Topology,
  release: Pick<Release, 'product' | 'version'>,
): string | undefined {
  const { bundle } = topology
  if (!bundle) return undefined
  if (bundle.unusable !== undefined) return bundle.unusable
  const archive = findBundledArchive(topology, release)
  const defect = archive?.wrong
  if (archive) return defect === undefined ? undefined : `${archive.file} ${defect}`
  const otherVersions = bundle.archives
    .filter(entry => entry.product === release.product)
    .map(entry => entry.version)
  const available =
    otherVersions.length === 0 ? 'it has no other version either' : `it has ${otherVersions.join(', ')}`
  return `${bundle.folder} has no images of ${productDisplayNames[release.product]} ${release.version}: ${available}`
}
