import { objectOrEmpty, getProperty } from '../os/text.ts'
import { matchesSubset } from '../plan/check.ts'
import { type Facts, lookUpAnswer, factKey } from '../plan/fact.ts'
import type { Check, HostName, FactRef, Json } from '../plan/step.ts'
import { swarmNodesQuery } from '../products/docker/swarmFacts.ts'
import { dtrReplicaQuery, dtrHelperContainerQuery } from '../products/dtr/queries.ts'
import { diagnoseHost, getHalt } from './hosts.ts'

const HELP = '`runbook status` names the next command'

/** Returns why no wait brings a node to the swarm state that a check expects. */
export function findSwarmDeadEnd({ host, is }: Check, facts: Facts): string | undefined {
  if (getHalt(facts, host) === 'locked') return `${host} stays locked until it gets the swarm's key; ${HELP}`
  return matchesSubset({ quorum: true }, is) && diagnoseHost(facts, host).is === 'givenUp'
    ? `the swarm has gone on without ${host}, which has to join it again; ${HELP}`
    : undefined
}

export function listDtrCauseQueries(hosts: readonly HostName[]): readonly FactRef[] {
  return hosts.flatMap(host => [
    dtrReplicaQuery({ host }),
    dtrHelperContainerQuery({ host }),
    swarmNodesQuery(host),
  ])
}

/** Returns the ids of the replicas that have containers on the hosts; undefined if a host cannot tell, or DTR's installer is at work. */
function listSettledReplicas(hosts: readonly HostName[], facts: Facts): readonly string[] | undefined {
  const answers = hosts.map(host => lookUpAnswer(dtrReplicaQuery({ host }), facts))
  const isInstalling = hosts.some(host => lookUpAnswer(dtrHelperContainerQuery({ host }), facts)?.running)
  if (isInstalling || answers.includes(undefined)) return undefined
  return answers.flatMap(replicas =>
    Object.entries(replicas ?? {}).flatMap(([id, { containers }]) => (containers > 0 ? id : [])),
  )
}

/** Returns why no wait gives DTR the healthy members that a check expects. */
export function findDtrClusterDeadEnd(
  check: Check,
  facts: Facts,
  hosts: readonly HostName[],
): string | undefined {
  const status = facts.get(factKey(check))
  const installed = listSettledReplicas(hosts, facts)
  if (!installed || !matchesSubset({ writable: true }, status)) return undefined
  const listed = listMemberIds(status)
  const gone = matchesSubset({ whole: true }, check.is) && listed.find(id => !installed.includes(id))
  if (gone) return `DTR lists replica ${gone}, which has no containers on any host of this plan; ${HELP}`
  // A replica that has just joined is listed only with its first health report.
  const hostReplicas = listSettledReplicas([check.host], facts) ?? []
  const dropped = listMemberIds(check.is).find(id => !listed.includes(id) && !hostReplicas.includes(id))
  return dropped && `DTR has gone on without replica ${dropped}, which has to join it again; ${HELP}`
}

/** Returns why no wait makes a replica serve. */
export function findDtrReplicaDeadEnd(
  { host, is }: Check,
  facts: Facts,
  hosts: readonly HostName[],
): string | undefined {
  const expectsService = matchesSubset({ database: true }, is) || matchesSubset({ code: 200 }, is)
  if (!expectsService) return undefined
  if (listSettledReplicas([host], facts)?.length === 0) return `${host} has no containers of DTR; ${HELP}`
  const nodes = hosts.flatMap(manager => lookUpAnswer(swarmNodesQuery(manager), facts) ?? [])
  const isRemoved = nodes.length > 0 && !nodes.some(({ hostname }) => hostname === host)
  return isRemoved ? `the swarm has gone on without ${host}, which has to join it again; ${HELP}` : undefined
}

function listMemberIds(status: Json | undefined): readonly string[] {
  return Object.keys(objectOrEmpty(getProperty(status, 'members')))
}
