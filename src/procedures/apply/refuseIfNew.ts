/**
 * Keeps `runbook apply` from making a cluster unsafe, for example with a bad number of managers or incompatible UCP and Docker
 * versions. If the cluster is already in that state, perhaps after losing a manager, the user only gets a warning.
 */
import { listClusterManagers } from '../../compile/clusterSpec.ts'
import { findDtrMembership, isDtrGone } from '../../diagnosis/dtrMembers.ts'
import { type Group, listListed } from '../../diagnosis/nextMove.ts'
import { readManagers } from '../../diagnosis/nodeGroups.ts'
import { readReplicas } from '../../diagnosis/replicaGroup.ts'
import { type Finding, means } from '../../findings/finding.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { engineQuery } from '../../products/docker/engineState.ts'
import { ucpNodeQuery } from '../../products/ucp/facts.ts'
import { refusesOldClients } from '../../products/versions.ts'

/**
 * Turns a warning into an error if the plan would create the problem: an unsafe number of managers or replicas, or an
 * incompatible Docker version. A warning that the playbook lists under `accept:` is not changed.
 */
export function withErrorsForWhatIsNew(
  findings: readonly Finding[],
  topology: Topology,
  facts: Facts,
): readonly Finding[] {
  return findings.map(finding =>
    finding.severity === 'warning' && isNew(finding, topology, facts)
      ? { ...finding, severity: 'error' }
      : finding,
  )
}

function isNew(finding: Finding, topology: Topology, facts: Facts): boolean {
  const isAboutDtr = finding.path[0] === 'dtr'
  if (means(finding, 'poorMemberCount')) {
    const readGroup = isAboutDtr ? readReplicas : readManagers
    return !hasWantedCount(readGroup({ topology, facts, lost: [] }))
  }
  if (!means(finding, 'tooOldForEngine')) return false
  const lacksProduct = isAboutDtr ? lacksDtr : lacksUcp
  return wouldEnginesBeginToRefuseOldClients(topology, facts) || lacksProduct(topology, facts)
}

/**
 * True if the cluster already has as many managers (or DTR replicas) as the playbook asks for.
 * We count both with and without the dead members that were removed from the playbook, and either count may match.
 */
function hasWantedCount(group: Group): boolean {
  const isYetToBeCreated = group.members.every(({ state }) => state === 'empty')
  if (isYetToBeCreated) return false
  const wantedCount = group.members.filter(({ isWanted }) => isWanted).length
  const listed = listListed(group)
  const remaining = listed.filter(({ isWanted, state }) => isWanted || state === 'up')
  return listed.length === wantedCount || remaining.length === wantedCount
}

function wouldEnginesBeginToRefuseOldClients(topology: Topology, facts: Facts): boolean {
  const engines = topology.docker.hosts.map(host => lookUpAnswer(engineQuery(topology, host), facts))
  const isNoneInstalled = engines.every(engine => engine === null)
  return isNoneInstalled || engines.some(engine => engine && !refusesOldClients(engine.version))
}

function lacksDtr(topology: Topology, facts: Facts): boolean {
  const membership = findDtrMembership(topology, facts)
  return membership !== undefined && isDtrGone(membership, facts)
}

function lacksUcp(topology: Topology, facts: Facts): boolean {
  return listClusterManagers(topology).every(host => lookUpAnswer(ucpNodeQuery(host), facts) === null)
}
