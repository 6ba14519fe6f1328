import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { extraFlagPages, checkExtraFlags } from '../extraFlags.ts'
import { networkPages, checkUcpNetwork } from '../swarm/networkRules.ts'
import {
  checkManagerCount,
  checkSwarmSurvivesSiteLoss,
  sizingPages as managerPages,
} from '../swarm/sizing.ts'
import { checkUcpVersion, versionPages } from '../versions.ts'

const sizingPages: readonly RulePage[] = [
  {
    code: 'RB0325',
    severity: 'warning',
    title: 'Only one of UCP and the registry is highly available',
    why: 'The smallest layout that survives the loss of any host has 3 dedicated managers and 3 dedicated registry workers.',
    fix: 'Use three managers and three registry replicas, or accept the finding with a reason.',
    acceptable: true,
    sources: [
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/configure/set-up-high-availability.md',
    ],
  },
]

export const ucpRulePages: readonly RulePage[] = [
  ...managerPages,
  ...sizingPages,
  ...networkPages,
  ...versionPages,
  ...extraFlagPages,
]

const createFinding = createFindingFactory(sizingPages)

/** Validates the `ucp` section of the playbook without contacting any host. */
export function checkUcpSpec(topology: Topology): readonly Finding[] {
  const { ucp } = topology
  if (ucp === undefined) return []
  return downgradeAcceptedFindings(topology, ucpRulePages, [
    ...checkManagerAndReplicaRedundancy(topology, ucp),
    ...checkUcpNetwork(topology, ucp),
    ...checkUcpVersion(topology),
    ...checkExtraFlags('ucp', ucp.extraFlags),
  ])
}

function checkManagerAndReplicaRedundancy(topology: Topology, { managers }: UcpSpec): readonly Finding[] {
  const path = ['ucp', 'managers']
  const count = managers.length
  const findings = [...checkManagerCount(path, count)]
  const replicas = topology.dtr?.replicas.length ?? 0
  if (replicas >= 3 && count < 3) {
    const message = `${replicas} registry replicas, but ${count} ${count === 1 ? 'manager' : 'managers'}: registry logins fail while UCP is down`
    findings.push(createFinding('RB0325', path, message, 'use 3 managers'))
  }
  if (count >= 3 && replicas > 0 && replicas < 3) {
    const message = `${count} managers, but ${replicas} registry ${replicas === 1 ? 'replica' : 'replicas'}`
    findings.push(createFinding('RB0325', ['dtr', 'replicas'], message, 'use 3 replicas'))
  }
  return [...findings, ...checkSwarmSurvivesSiteLoss(topology, path, managers)]
}
