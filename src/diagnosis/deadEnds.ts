import { objectOrEmpty, getProperty } from '../os/text.ts'
import { matchesSubset } from '../plan/check.ts'
import { type Facts, lookUpAnswer, factKey } from '../plan/fact.ts'
import type { Check, HostName, FactRef, Json } from '../plan/step.ts'
import { swarmNodesQuery } from '../products/docker/swarmFacts.ts'
import { dtrReplicaQuery, dtrHelperContainerQuery } from '../products/dtr/queries.ts'
import { getHaltReason, wasGivenUp } from './hosts.ts'
import { isMissingFromNodeList } from './swarmNodes.ts'

const HELP = '`runbook status` shows what to run next'

const describeRemovedNode = (host: HostName): string =>
  `the swarm has removed ${host}, which has to rejoin; ${HELP}`

export function explainWhySwarmCheckCannotPass(
  { host, is: expected }: Check,
  facts: Facts,
): string | undefined {
  if (getHaltReason(facts, host) === 'locked')
    return `${host} stays locked until it gets the swarm's unlock key; ${HELP}`
  const expectsLeader = matchesSubset({ quorum: true }, expected)
  return expectsLeader && wasGivenUp(facts, host) ? describeRemovedNode(host) : undefined
}

export function listQueriesToExplainFailedDtrCheck(hosts: readonly HostName[]): readonly FactRef[] {
  return hosts.flatMap(host => [
    dtrReplicaQuery({ host }),
    dtrHelperContainerQuery({ host }),
    swarmNodesQuery(host),
  ])
}

/**
 * Returns the ids of the DTR replicas that have containers on the given hosts.
 * Returns undefined if a host did not answer, or if DTR's installer is still running on a host.
 */
function listInstalledReplicaIds(hosts: readonly HostName[], facts: Facts): readonly string[] | undefined {
  const answers = hosts.map(host => lookUpAnswer(dtrReplicaQuery({ host }), facts))
  const isInstalling = hosts.some(host => lookUpAnswer(dtrHelperContainerQuery({ host }), facts)?.running)
  if (isInstalling || answers.includes(undefined)) return undefined
  return answers.flatMap(replicas =>
    Object.entries(replicas ?? {}).flatMap(([id, { containers }]) => (containers > 0 ? id : [])),
  )
}

export function explainWhyDtrMembersCheckCannotPass(
  check: Check,
  facts: Facts,
  hosts: readonly HostName[],
): string | undefined {
  const { host, is: expectedStatus } = check
  const actualStatus = facts.get(factKey(check))
  const installedIds = listInstalledReplicaIds(hosts, facts)
  const hasQuorum = matchesSubset({ writable: true }, actualStatus)
  if (!installedIds || !hasQuorum) return undefined
  const memberIds = listMemberIds(actualStatus)
  const expectsAllMembersUp = matchesSubset({ whole: true }, expectedStatus)
  const ghostId = expectsAllMembersUp && memberIds.find(id => !installedIds.includes(id))
  if (ghostId)
    return `DTR lists replica ${ghostId}, which has no containers on any host of this plan; ${HELP}`
  // A replica that has containers on this host may still be joining, so do not report it as removed.
  // DTR lists a new replica only after the replica's first health report.
  const maybeJoiningIds = listInstalledReplicaIds([host], facts) ?? []
  const removedId = listMemberIds(expectedStatus).find(id => ![...memberIds, ...maybeJoiningIds].includes(id))
  return removedId && `DTR has removed replica ${removedId}, which has to rejoin; ${HELP}`
}

export function explainWhyDtrReplicaWillNeverServe(
  { host, is: expected }: Check,
  facts: Facts,
  hosts: readonly HostName[],
): string | undefined {
  const expectsHealthyPing =
    matchesSubset({ database: true }, expected) || matchesSubset({ code: 200 }, expected)
  if (!expectsHealthyPing) return undefined
  if (listInstalledReplicaIds([host], facts)?.length === 0) return `${host} has no DTR containers; ${HELP}`
  const nodes = hosts.flatMap(manager => lookUpAnswer(swarmNodesQuery(manager), facts) ?? [])
  return isMissingFromNodeList(nodes, host) ? describeRemovedNode(host) : undefined
}

function listMemberIds(status: Json | undefined): readonly string[] {
  return Object.keys(objectOrEmpty(getProperty(status, 'members')))
}
