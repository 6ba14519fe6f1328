import type { Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import { unlessBackedUp } from '../backup/wanted.ts'
import { trustOf, trustSwitchedOff } from '../ucp/trust.ts'
import { find } from './find.ts'
import type { Changes } from './changes.ts'
import { managerOf, type Wanted } from './questions.ts'

/** Reports a pending upgrade and anything that blocks it. */
export function versions(wanted: Wanted, changes: Changes, facts: Facts): readonly Finding[] {
  const { way, census } = changes
  const from = census.version ?? ''
  const path = ['dtr', 'version']
  const to = wanted.dtr.version
  switch (way?.kind) {
    case undefined:
      return []
    case 'downgrade': {
      const newest = census.newest ?? from
      const description = census.mixed
        ? `an upgrade of the registry from DTR ${from} to ${newest} stopped half way`
        : `the registry is DTR ${from}`
      return [find('RB0880', path, `${description}, the playbook says ${to}`, `write ${newest}, or later`)]
    }
    case 'no-station':
      return [
        find(
          'RB0881',
          path,
          `from ${from} to ${to} the upgrade must pass through ${way.line}, but runbook knows no ${way.line} release`,
          `upgrade to a ${way.line} version of your choice first`,
        ),
      ]
    case 'hops':
  }
  if (way.versions.length === 0) return []
  const balancer = wanted.topology.loadBalancer
  return [
    find(
      'RB0851',
      path,
      `the registry is DTR ${from}, the playbook says ${to}: ${way.versions.length} upgrade${way.versions.length === 1 ? '' : 's'}, ${[from, ...way.versions].join(' → ')}`,
      'an upgrade cannot be undone',
    ),
    unlessBackedUp(
      find(
        'RB0882',
        path,
        'an upgrade cannot be undone: only a backup leads back',
        "back up the registry's metadata and its images by hand, then accept this finding with the place and time of the backup as its reason",
      ),
      wanted.topology,
      facts,
    ),
    ...(trustOf(wanted.ucp, managerOf(wanted, facts), facts) === true &&
    trustSwitchedOff(wanted.ucp) === undefined
      ? [
          find(
            'RB0886',
            ['ucp'],
            'UCP enforces content trust, and refuses the images of an upgrade',
            'write ucp.config: {trust_configuration: {require_content_trust: false}}, which is set first; or switch it off in UCP',
          ),
        ]
      : []),
    ...(balancer !== undefined && balancer.kind !== 'haproxy' && balancer.dtr !== undefined
      ? [
          find(
            'RB0889',
            ['loadBalancer'],
            'replicas restart one by one, and nothing tells this balancer: clients meet a restarting one for seconds',
            'haproxy asks each member; with another balancer choose a quiet hour',
          ),
        ]
      : []),
  ]
}
