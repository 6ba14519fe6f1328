import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { readDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { findManagersWithQuorum, diagnoseHost, reportsNoSwarm } from '../../diagnosis/hosts.ts'
import { type SleepingHost, diagnoseSwarm } from '../../diagnosis/swarm.ts'
import { listSwarmNodes } from '../../diagnosis/swarmNodes.ts'
import type { Finding } from '../../findings/finding.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { engineQuery } from '../../products/docker/engineState.ts'
import { listRequiredContainers } from '../../products/dtr/containers.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import { getUcpVersion } from '../../products/ucp/facts.ts'
import { findOutdatedEngineHosts } from '../upgrade/engine.ts'

/** A DTR replica that has containers on a host, whether or not the playbook lists it. */
export interface FoundReplica {
  readonly id: string
  readonly host: HostName
  readonly version: string
  readonly httpsPort?: number
  readonly running: boolean
  readonly complete: boolean
}

/** Returns the stopped Docker Engines that must start before the swarm and DTR can list their members. */
export function findEnginesToStart(topology: Topology, facts: Facts): readonly SleepingHost[] {
  const spec = getClusterSpec(topology)
  // Start a manager that has left the playbook only if the swarm still counts on it. Otherwise it may have been given up, and
  // could form a second swarm with another old manager.
  const stoppedHosts = diagnoseSwarm(topology, facts).asleep.filter(
    engine =>
      topology.docker.hosts.includes(engine.host) ||
      (engine.manager
        ? diagnoseSwarm(topology, facts).voters.includes(engine.host)
        : findReplicasOnStoppedHost(engine).length > 0),
  )
  if (!spec || stoppedHosts.length === 0) return []
  if (findManagersWithQuorum(spec.managers, facts).length === 0)
    return stoppedHosts.some(engine => engine.manager || !engine.readable) ? stoppedHosts : []
  // An upgrade and the backup before it need all voters, and no other step starts a manager that has left the playbook.
  const hasFormerManager = stoppedHosts.some(
    ({ host, manager }) => manager && !topology.docker.hosts.includes(host),
  )
  const dtrTopology = asDtrTopology(topology)
  const { database: databaseState, version } = dtrTopology ? readDtrMembership(dtrTopology, facts) : {}
  const isUpgrade =
    findOutdatedEngineHosts(topology, facts).length > 0 ||
    (version !== undefined && version !== topology.dtr?.version) ||
    spec.managers.some(host => ![undefined, topology.ucp?.version].includes(getUcpVersion(host, facts)))
  if (hasFormerManager && isUpgrade) return stoppedHosts
  const swarmHostnames = listSwarmNodes(spec, facts).map(node => node.hostname)
  const stoppedSwarmHosts = stoppedHosts.filter(({ host }) => swarmHostnames.includes(host))
  // Only a running engine shows whether a replica without containers has left its data in volumes.
  const mayHoldVolumes = (host: HostName): boolean =>
    topology.dtr?.replicas.some(replica => replica.host === host) === true
  const mayHoldReplica = stoppedSwarmHosts.some(
    engine => !engine.readable || findReplicasOnStoppedHost(engine).length > 0 || mayHoldVolumes(engine.host),
  )
  return databaseState !== undefined && databaseState !== 'listed' && mayHoldReplica ? stoppedSwarmHosts : []
}

/** Lists all DTR replicas on reachable hosts, including those found on the disk of a host whose Docker Engine is stopped. */
export function findInstalledReplicas(topology: Topology, facts: Facts): readonly FoundReplica[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const replicasOnRunningHosts = readDtrMembership(dtrTopology, facts)
    .installed.filter(replica => replica.containers > 0)
    .map(replica => ({ ...replica, complete: replica.half !== true }))
  return [
    ...replicasOnRunningHosts,
    ...findEnginesToStart(topology, facts).flatMap(findReplicasOnStoppedHost),
  ]
}

function findReplicasOnStoppedHost({ host, containers }: SleepingHost): readonly FoundReplica[] {
  const replicaIdInName = /^dtr-.*-([0-9a-f]{12})$/
  const replicaIds = new Set(Object.keys(containers).flatMap(name => replicaIdInName.exec(name)?.[1] ?? []))
  return [...replicaIds].map(id => {
    const nginxContainer = containers[`dtr-nginx-${id}`] ?? { version: '' }
    const complete = listRequiredContainers(nginxContainer.version).every(
      name => `dtr-${name}-${id}` in containers,
    )
    return { ...nginxContainer, id, host, running: false, complete }
  })
}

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
  const stoppedMessage = `Docker Engine is off on ${stoppedHosts.map(({ host }) => host).join(', ')}, so the cluster cannot list its members`
  const help =
    '`runbook apply FILE` first starts the stopped services, then plans again; `runbook recover power-cut FILE` only starts them'
  if (playbookMismatch === undefined)
    return [{ code: 'RB1102', severity: 'warning', path: ['docker'], message: stoppedMessage, help }]
  const message = `${stoppedMessage}, and ${playbookMismatch}`
  return [{ code: 'RB1101', severity: 'error', path: ['docker'], message, help }]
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
