import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { BUNDLE_HELP, findBundleProblem } from './bundled.ts'

export const bundleRulePages: readonly RulePage[] = [
  {
    code: 'RB0230',
    severity: 'warning',
    title: 'The offline bundle lacks a UCP or DTR version that the playbook names',
    why: 'The offline bundle lacks the images of a version that the playbook names. runbook would refuse to install or upgrade to that version. A cluster that already runs it is not affected.',
    fix: 'Run `runbook bundle FILE` where there is internet, and copy the whole folder beside the playbook.',
  },
]

const createFinding = createFindingFactory(bundleRulePages)

export function checkBundleHasReleases(topology: Topology): readonly Finding[] {
  const { ucp, dtr } = topology
  const releases = [
    ...(ucp ? [{ product: 'ucp', version: ucp.version } as const] : []),
    ...(dtr ? [{ product: 'dtr', version: dtr.version } as const] : []),
  ]
  const problems = new Set(releases.flatMap(release => findBundleProblem(topology, release) ?? []))
  return [...problems].map(message => createFinding('RB0230', ['bundle'], message, BUNDLE_HELP))
}
