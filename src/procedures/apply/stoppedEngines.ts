import { getClusterSpec } from '../../compile/clusterSpec.ts'
import type { LeftoverReplica } from '../../diagnosis/dtrMembers.ts'
import {
  listStoppedReplicasDroppedByDtr,
  listStoppedManagersDroppedBySwarm,
} from '../../diagnosis/givenUpAtRest.ts'
import { diagnoseHost, reportsNoSwarm } from '../../diagnosis/hosts.ts'
import { findEnginesToStart, findInstalledReplicas } from '../../diagnosis/sleepingCluster.ts'
import type { SleepingHost } from '../../diagnosis/swarm.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { engineQuery } from '../../products/docker/engineState.ts'
import { mayDeleteDroppedReplicas } from './docker/droppedReplicas.ts'

/**
 * Warns about hosts on which Docker is stopped.
 * This becomes an error if their swarm nodes or DTR replicas do not match the playbook.
 */
export function checkStoppedEngines(topology: Topology, facts: Facts): readonly Finding[] {
  const stoppedHosts = findEnginesToStart(topology, facts)
  if (stoppedHosts.length === 0) return []
  const [playbookMismatch] = [
    ...listNodeDifferences(topology, facts, stoppedHosts),
    ...listReplicaDifferences(topology, facts),
  ]
  const stoppedMessage = `Docker Engine is off on ${stoppedHosts.map(({ host }) => host).join(', ')}, so not all members can be listed`
  const help =
    '`runbook apply FILE` first starts the stopped services, then plans again; `runbook recover power-cut FILE` only starts them'
  if (playbookMismatch === undefined) return [createFinding('RB1102', ['docker'], stoppedMessage, help)]
  const message = `${stoppedMessage}, and ${playbookMismatch}`
  return [createFinding('RB1101', ['docker'], message, help)]
}

/**
 * Reports stopped hosts with a swarm manager or DTR replica that the cluster has since removed.
 * `runbook apply` would start Docker there, and so bring back the outdated state.
 */
export function checkNoStoppedHostWouldReviveOldState(topology: Topology, facts: Facts): readonly Finding[] {
  const willApplyDeleteOldReplicas = mayDeleteDroppedReplicas(topology, facts)
  const oldReplicas = willApplyDeleteOldReplicas ? [] : listStoppedReplicasDroppedByDtr(topology, facts)
  const oldManagers = listStoppedManagersDroppedBySwarm(topology, facts)
  const hostsWithOldState = [...oldManagers, ...oldReplicas.map(({ host }) => host)]
  const hosts = topology.docker.hosts.filter(host => hostsWithOldState.includes(host))
  if (hosts.length === 0) return []
  const isInPlaybook = ({ id }: LeftoverReplica) => topology.dtr?.replicas.some(replica => replica.id === id)
  const message = `the cluster has continued without ${hosts.join(', ')}, and starting Docker Engine there would bring back the old state`
  const command = oldReplicas.every(isInPlaybook) ? 'recover site-rejoin FILE' : 'apply FILE --prune'
  const help = `keep Docker stopped there; once the other hosts are running, \`runbook ${command}\` deletes the old state, one host at a time`
  return [createFinding('RB1127', ['docker'], message, help)]
}

function listNodeDifferences(
  topology: Topology,
  facts: Facts,
  stoppedHosts: readonly SleepingHost[],
): readonly string[] {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  const { ucp, prune, absent } = topology
  const describeDifference = (host: HostName): string | undefined => {
    const engine = lookUpAnswer(engineQuery(topology, host), facts)
    const stoppedEngine = stoppedHosts.find(stopped => stopped.host === host)
    if (engine === undefined) return undefined
    if (!stoppedEngine) {
      const isOutside = diagnoseHost(facts, host).engine !== 'running' || reportsNoSwarm(facts, host)
      return isOutside ? `${host} would have to join` : undefined
    }
    if (!stoppedEngine.readable) return `the engine's data folder on ${host} cannot be read`
    if (stoppedEngine.manager !== managers.includes(host))
      return `${host} has a different role in the playbook`
    if (engine?.asWanted === false) return `${host} has Docker Engine ${engine.version}`
    const version = stoppedEngine.containers['ucp-controller']?.version
    return ucp && stoppedEngine.manager && version !== ucp.version
      ? `${host} has ${version === undefined ? 'no UCP' : `UCP ${version}`}`
      : undefined
  }
  const removals = prune === true || absent !== undefined ? ['some members must be removed'] : []
  return [...[...managers, ...workers].flatMap(host => describeDifference(host) ?? []), ...removals]
}

function listReplicaDifferences(topology: Topology, facts: Facts): readonly string[] {
  const { dtr } = topology
  if (!dtr) return []
  const installed = findInstalledReplicas(topology, facts)
  const others = installed.flatMap(({ id, host, version, httpsPort, complete }) => {
    const planned = dtr.replicas.find(replica => replica.id === id && replica.host === host)
    if (!planned) return [`${host} has replica ${id}, which the playbook does not name`]
    if (!complete) return [`${host} has only a part of replica ${id}`]
    if (version !== dtr.version) return [`${host} has DTR ${version}`]
    const hasOtherPort = (httpsPort ?? planned.httpsPort) !== planned.httpsPort
    return hasOtherPort ? [`the replica on ${host} has port ${httpsPort}`] : []
  })
  const missing = dtr.replicas.filter(
    ({ id, host }) =>
      lookUpAnswer(engineQuery(topology, host), facts) !== undefined &&
      !installed.some(replica => replica.id === id),
  )
  return [...others, ...missing.map(({ id, host }) => `${host} does not have replica ${id}`)]
}
