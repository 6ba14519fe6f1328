import { getClusterSpec } from '../../compile/clusterSpec.ts'
import {
  findDroppedReplicasAtRest,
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
 * Reports stopped Docker Engines. This is normally a warning.
 * It is an error if the swarm nodes or DTR replicas found on the hosts' disks differ from the playbook.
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
  if (playbookMismatch === undefined)
    return [{ code: 'RB1102', severity: 'warning', path: ['docker'], message: stoppedMessage, help }]
  const message = `${stoppedMessage}, and ${playbookMismatch}`
  return [{ code: 'RB1101', severity: 'error', path: ['docker'], message, help }]
}

/** Reports the hosts on which `apply` would start a manager or a replica that was given up. */
export function checkGivenUpHostsAtRest(topology: Topology, facts: Facts): readonly Finding[] {
  const dropped = mayDeleteDroppedReplicas(topology, facts) ? [] : findDroppedReplicasAtRest(topology, facts)
  const givenUp = [...listStoppedManagersDroppedBySwarm(topology, facts), ...dropped.map(({ host }) => host)]
  const hosts = topology.docker.hosts.filter(host => givenUp.includes(host))
  if (hosts.length === 0) return []
  const isUnlisted = dropped.some(({ id }) => !topology.dtr?.replicas.some(replica => replica.id === id))
  const message = `the cluster has gone on without ${hosts.join(', ')}, and starting Docker Engine there would bring back the old state`
  const command = isUnlisted ? 'apply FILE --prune' : 'recover site-rejoin FILE'
  const help = `keep Docker stopped there; once the rest runs, \`runbook ${command}\` deletes the old state, one host at a time`
  return [createFinding('RB1127', ['docker'], message, help)]
}

function listNodeDifferences(
  topology: Topology,
  facts: Facts,
  stoppedHosts: readonly SleepingHost[],
): readonly string[] {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  const { ucp, prune, absent } = topology
  const describe = (host: HostName): string | undefined => {
    const engine = lookUpAnswer(engineQuery(topology, host), facts)
    const stoppedEngine = stoppedHosts.find(engine => engine.host === host)
    if (engine === undefined) return undefined
    if (!stoppedEngine) {
      const isOutside = diagnoseHost(facts, host).engine !== 'running' || reportsNoSwarm(facts, host)
      return isOutside ? `${host} would have to join` : undefined
    }
    if (!stoppedEngine.readable) return `the engine's data folder on ${host} cannot be read`
    if (stoppedEngine.manager !== managers.includes(host))
      return `${host} has another role than in the playbook`
    if (engine?.asWanted === false) return `${host} has Docker Engine ${engine.version}`
    const version = stoppedEngine.containers['ucp-controller']?.version
    return ucp && stoppedEngine.manager && version !== ucp.version
      ? `${host} has ${version === undefined ? 'no UCP' : `UCP ${version}`}`
      : undefined
  }
  const removals = prune === true || absent !== undefined ? ['members are to be removed'] : []
  return [...[...managers, ...workers].flatMap(host => describe(host) ?? []), ...removals]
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
    return (httpsPort ?? planned.httpsPort) === planned.httpsPort
      ? []
      : [`the replica on ${host} has port ${httpsPort}`]
  })
  const missing = dtr.replicas.filter(
    ({ id, host }) =>
      lookUpAnswer(engineQuery(topology, host), facts) !== undefined &&
      !installed.some(replica => replica.id === id),
  )
  return [...others, ...missing.map(({ id, host }) => `${host} does not have replica ${id}`)]
}
