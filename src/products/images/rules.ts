import { type Finding, createFinding } from '../../findings/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { BUNDLE_HELP, findBundleProblem } from './bundled.ts'

export function checkBundleHasReleases(topology: Topology): readonly Finding[] {
  const { ucp, dtr } = topology
  const releases = [
    ...(ucp ? [{ product: 'ucp', version: ucp.version } as const] : []),
    ...(dtr ? [{ product: 'dtr', version: dtr.version } as const] : []),
  ]
  const problems = new Set(releases.flatMap(release => findBundleProblem(topology, release) ?? []))
  return [...problems].map(message => createFinding('RB0230', ['bundle'], message, BUNDLE_HELP))
}
