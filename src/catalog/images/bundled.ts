import type { BundledArchive, Topology } from '../../playbook/topology.ts'
import { names, type Release } from './release.ts'

/** Advice for an incomplete offline bundle. */
export const HELP = 'run `runbook bundle FILE` where there is internet, and copy the folder here'

export function archiveOf(
  { bundle }: Topology,
  { product, version }: Pick<Release, 'product' | 'version'>,
): BundledArchive | undefined {
  return bundle?.archives.find(archive => archive.product === product && archive.version === version)
}

/** Returns why the bundle cannot provide a release; undefined if a quick check finds no problem. */
export function lacking(
  topology: Topology,
  release: Pick<Release, 'product' | 'version'>,
): string | undefined {
  const { bundle } = topology
  if (!bundle) return undefined
  if (bundle.unusable !== undefined) return bundle.unusable
  const archive = archiveOf(topology, release)
  if (archive) return archive.wrong === undefined ? undefined : `${archive.file} ${archive.wrong}`
  const otherVersions = bundle.archives
    .filter(entry => entry.product === release.product)
    .map(entry => entry.version)
  const available =
    otherVersions.length === 0 ? 'it has none of any version' : `it has ${otherVersions.join(', ')}`
  return `${bundle.folder} has no images of ${names[release.product]} ${release.version}: ${available}`
}
