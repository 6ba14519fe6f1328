import { type Finding, createFinding } from '../../findings/finding.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { checkExtraFlags } from '../extraFlags.ts'
import { checkUcpNetwork } from '../swarm/networkRules.ts'
import { checkManagerCount, checkSwarmSurvivesSiteLoss } from '../swarm/sizing.ts'
import { checkEngineAcceptsUcp, checkUcpVersion } from '../versions.ts'

export function checkUcpSpec(topology: Topology): readonly Finding[] {
  const { ucp } = topology
  if (ucp === undefined) return []
  return [
    ...checkManagerAndReplicaRedundancy(topology, ucp),
    ...checkUcpNetwork(topology, ucp),
    ...checkUcpVersion(topology),
    ...checkEngineAcceptsUcp(topology),
    ...checkExtraFlags('ucp', ucp.extraFlags),
  ]
}

function checkManagerAndReplicaRedundancy(topology: Topology, { managers }: UcpSpec): readonly Finding[] {
  const path = ['ucp', 'managers']
  const count = managers.length
  const findings = [...checkManagerCount(path, count)]
  const replicas = topology.dtr?.replicas.length ?? 0
  if (replicas >= 3 && count < 3) {
    const message = `${replicas} registry replicas, but only ${count} ${count === 1 ? 'manager' : 'managers'}: registry logins fail while UCP is down`
    findings.push(createFinding('RB0325', path, message, 'use 3 managers'))
  }
  if (count >= 3 && replicas > 0 && replicas < 3) {
    const message = `UCP has ${count} managers, but the registry has only ${replicas} ${replicas === 1 ? 'replica' : 'replicas'}`
    findings.push(createFinding('RB0325', ['dtr', 'replicas'], message, 'use 3 replicas'))
  }
  return [...findings, ...checkSwarmSurvivesSiteLoss(topology, path, managers)]
}
