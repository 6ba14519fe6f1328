import type { Facts } from '../../plan/fact.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { observeMembership } from '../dtr/members.ts'
import { asDtrTopology } from '../dtr/questions.ts'
import { getClusterSpec } from '../swarm/clusterSpec.ts'
import { listSwarmNodes } from '../ucp/leavers.ts'
import { classifyNodeState } from './nodeState.ts'
import { getSwarmOutage, getSwarmField } from './preflight.ts'
import { findOutdatedEngineHosts } from './upgrade.ts'

export const upgradeQuorumPage: RulePage = {
  code: 'RB0824',
  title: 'An engine upgrade would make the swarm or the registry lose quorum',
  severity: 'error',
  why: 'Upgrading Docker Engine stops all containers on the host for minutes. Another cluster member is already down, so the cluster could lose its quorum. All members must be healthy before an upgrade.',
  fix: 'Set docker.version to the installed version and apply until all members are healthy. Then set the new version.',
  sources: ['https://github.com/docker/docs/commits/main/ee/upgrade.md'],
}

interface Voter {
  readonly host: HostName
  readonly isUp: boolean
}

/** Reports an engine upgrade that would cost the swarm or DTR its quorum because a member is already down. */
export function checkUpgradeKeepsQuorum(topology: Topology, facts: Facts): readonly Finding[] {
  const outdatedHosts = findOutdatedEngineHosts(topology, facts)
  if (outdatedHosts.length === 0) return []
  const unknownGroup = findGroupWithUnknownMembers(topology, facts, outdatedHosts)
  if (unknownGroup)
    return [
      {
        code: upgradeQuorumPage.code,
        severity: upgradeQuorumPage.severity,
        message: `Docker Engine on host ${unknownGroup.host} cannot be upgraded safely: runbook could not list the members of the ${unknownGroup.group}, so the quorum may already be lost`,
        path: ['docker', 'version'],
        host: unknownGroup.host,
        help: 'set docker.version back to the installed version, run apply until all cluster members are healthy, then set the new version again',
      },
    ]
  const groups: readonly (readonly [string, readonly Voter[]])[] = [
    ['registry', listReplicaVoters(topology, facts)],
    ['swarm', listManagerVoters(topology, facts)],
  ]
  return groups.flatMap(([name, voters]) => {
    const up = voters.filter(voter => voter.isUp)
    const down = voters.filter(voter => !voter.isUp)
    const majority = Math.floor(voters.length / 2) + 1
    const host = outdatedHosts.find(host => up.some(voter => voter.host === host))
    if (down.length === 0 || host === undefined || up.length - 1 >= majority) return []
    return [
      {
        code: upgradeQuorumPage.code,
        severity: upgradeQuorumPage.severity,
        message: `Docker Engine on ${host} cannot be upgraded safely: only ${up.length} of ${voters.length} members of the ${name} are up (down: ${down.map(candidate => candidate.host).join(', ')})`,
        path: ['docker', 'version'],
        host,
        help: 'set docker.version back to the installed version, run apply until all cluster members are healthy, then set the new version again',
      },
    ]
  })
}

/** Finds an outdated host whose swarm or DTR cluster exists but does not report its members. */
function findGroupWithUnknownMembers(
  topology: Topology,
  facts: Facts,
  outdatedHosts: readonly HostName[],
): { readonly group: string; readonly host: HostName } | undefined {
  const managerHosts = (getClusterSpec(topology)?.managers ?? []).filter(
    host => getSwarmField(facts, host, 'manager') === true || getSwarmOutage(facts, host),
  )
  const hasLeader = managerHosts.some(host => getSwarmField(facts, host, 'quorum') === true)
  const dtrTopology = asDtrTopology(topology)
  const census = dtrTopology && observeMembership(dtrTopology, facts)
  const replicaHosts =
    census?.database === 'listed'
      ? []
      : (census?.installed ?? [])
          .filter(candidate => candidate.containers > 0)
          .map(candidate => candidate.host)
  for (const [group, hosts] of [
    ['swarm', hasLeader ? [] : managerHosts] as const,
    ['registry', replicaHosts] as const,
  ]) {
    const host = outdatedHosts.find(host => hosts.includes(host))
    if (host !== undefined) return { group, host }
  }
  return undefined
}

function listReplicaVoters(topology: Topology, facts: Facts): readonly Voter[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  return observeMembership(dtrTopology, facts).members.map(({ host, state, id }) => ({
    host: host ?? id,
    isUp: state === 'healthy',
  }))
}

function listManagerVoters(topology: Topology, facts: Facts): readonly Voter[] {
  const spec = getClusterSpec(topology)
  if (!spec) return []
  return listSwarmNodes(spec, facts)
    .filter(node => node.role === 'manager')
    .map(node => {
      const host = node.hostname
      return { host, isUp: classifyNodeState(node) === 'up' && getSwarmOutage(facts, host) === undefined }
    })
}
