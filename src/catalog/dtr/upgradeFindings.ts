import type { Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import { downgradeIfBackedUp } from '../backup/wanted.ts'
import { findRuntimeApi } from '../loadBalancer/programs.ts'
import { getContentTrustSetting, getContentTrustOffConfig } from '../ucp/trust.ts'
import { createDtrFinding } from './find.ts'
import type { DtrChanges } from './changes.ts'
import { chooseHealthyManager, type DtrTopology } from './questions.ts'

/** Reports a pending upgrade and anything that blocks it. */
export function checkDtrUpgrade(
  dtrTopology: DtrTopology,
  changes: DtrChanges,
  facts: Facts,
): readonly Finding[] {
  const { upgradePath, membership } = changes
  const from = membership.version ?? ''
  const path = ['dtr', 'version']
  const to = dtrTopology.dtr.version
  switch (upgradePath?.kind) {
    case undefined:
      return []
    case 'downgrade': {
      const newest = membership.newest ?? from
      const description = membership.hasMixedVersions
        ? `an upgrade of the registry from DTR ${from} to ${newest} stopped half way`
        : `the registry is DTR ${from}`
      return [
        createDtrFinding(
          'RB0880',
          path,
          `${description}, the playbook says ${to}`,
          `write ${newest}, or later`,
        ),
      ]
    }
    case 'no-station':
      return [
        createDtrFinding(
          'RB0881',
          path,
          `from ${from} to ${to} the upgrade must pass through ${upgradePath.line}, but runbook knows no ${upgradePath.line} release`,
          `upgrade to a ${upgradePath.line} version of your choice first`,
        ),
      ]
    case 'hops':
  }
  if (upgradePath.versions.length === 0) return []
  const balancer = dtrTopology.topology.loadBalancer
  return [
    createDtrFinding(
      'RB0851',
      path,
      `the registry is DTR ${from}, the playbook says ${to}: ${upgradePath.versions.length} upgrade${upgradePath.versions.length === 1 ? '' : 's'}, ${[from, ...upgradePath.versions].join(' → ')}`,
      'an upgrade cannot be undone',
    ),
    downgradeIfBackedUp(
      createDtrFinding(
        'RB0882',
        path,
        'an upgrade can only be undone by restoring a backup',
        "back up the registry's metadata and its images by hand, then accept this finding with the place and time of the backup as its reason",
      ),
      dtrTopology.topology,
      facts,
    ),
    ...(getContentTrustSetting(dtrTopology.ucp, chooseHealthyManager(dtrTopology, facts), facts) === true &&
    getContentTrustOffConfig(dtrTopology.ucp) === undefined
      ? [
          createDtrFinding(
            'RB0886',
            ['ucp'],
            'UCP enforces content trust, and refuses the images of an upgrade',
            'write ucp.config: {trust_configuration: {require_content_trust: false}}, which is set first; or switch it off in UCP',
          ),
        ]
      : []),
    ...(balancer?.dtr !== undefined && findRuntimeApi(balancer) === null
      ? [
          createDtrFinding(
            'RB0889',
            ['loadBalancer'],
            'replicas restart one by one, and this load balancer does not notice: requests to a restarting replica fail for some seconds',
            'use haproxy, which checks the health of each replica; with another load balancer, upgrade at a quiet time',
          ),
        ]
      : []),
  ]
}
