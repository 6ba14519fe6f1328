import { type Finding, createFinding } from '../../../findings/finding.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { findRuntimeApi } from '../../../products/balancer/programs.ts'
import { chooseHealthyManager, type DtrTopology } from '../../../products/dtr/queries.ts'
import { willEnforceContentTrust } from '../../../products/ucp/trust.ts'
import { adjustFindingToBackupState } from '../../backup/backupRequired.ts'
import type { ObservedDtr } from './changes.ts'

export function checkDtrUpgrade(observed: ObservedDtr): readonly Finding[] {
  const { upgradePath, membership } = observed.changes
  const from = membership.version ?? ''
  const path = ['dtr', 'version']
  const to = observed.dtr.version
  if (upgradePath === undefined) return []
  if (upgradePath.kind === 'downgrade') {
    const newest = membership.newest ?? from
    const description = membership.hasMixedVersions
      ? `an upgrade of the registry from DTR ${from} to ${newest} was interrupted`
      : `the registry is DTR ${from}`
    const message = `${description}, the playbook says ${to}`
    const help = `your checkout may be out of date: run \`git pull\`, or write ${newest} or later`
    return [createFinding('RB0880', path, message, help)]
  }
  if (upgradePath.kind === 'no-station') {
    const { line: minorVersion } = upgradePath
    const message = `from ${from} to ${to} the upgrade must pass through ${minorVersion}, but runbook knows no ${minorVersion} release`
    return [
      createFinding('RB0881', path, message, `upgrade to a ${minorVersion} version of your choice first`),
    ]
  }
  const { versions } = upgradePath
  if (versions.length === 0) return []
  const summary = `the registry is DTR ${from}, the playbook says ${to}: ${versions.length} upgrade${versions.length === 1 ? '' : 's'}, ${[from, ...versions].join(' → ')}`
  const backupFinding = createFinding(
    'RB0882',
    path,
    'an upgrade can only be undone by restoring a backup',
    `${observed.topology.backup ? '' : 'add a `backup:` section and run `runbook backup create FILE`; or: '}back up the registry's metadata and its images by hand, then accept this finding with the place and time of the backup as its reason`,
  )
  return [
    createFinding('RB0851', path, summary, 'an upgrade cannot be undone'),
    adjustFindingToBackupState(backupFinding, observed.topology, observed.facts),
    ...checkContentTrust(observed, observed.facts),
    ...checkBalancerHasHealthChecks(observed.topology),
  ]
}

function checkContentTrust(dtrTopology: DtrTopology, facts: Facts): readonly Finding[] {
  if (!willEnforceContentTrust(dtrTopology.ucp, chooseHealthyManager(dtrTopology, facts), facts)) return []
  const message = 'UCP enforces content trust, so it would reject the images of the new DTR version'
  const help =
    'turn content trust off in UCP, or add ucp.config: {trust_configuration: {require_content_trust: false}} to the playbook, which runbook applies before the upgrade'
  return [createFinding('RB0886', ['ucp'], message, help)]
}

function checkBalancerHasHealthChecks({ loadBalancer }: Topology): readonly Finding[] {
  if (loadBalancer?.dtr === undefined || findRuntimeApi(loadBalancer) !== null) return []
  const message =
    'replicas restart one by one, and this load balancer does not notice: requests to a restarting replica fail for some seconds'
  const help =
    'use haproxy, which checks the health of each replica; with another load balancer, upgrade at a quiet time'
  return [createFinding('RB0889', ['loadBalancer'], message, help)]
}
