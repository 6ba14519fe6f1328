import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findStoppedSwarmHosts, type StoppedEngineHost } from '../docker/stoppedEngine.ts'
import { askEngine, findManagersWithQuorum, getSwarmField } from '../docker/preflight.ts'
import { requiredComponents } from '../dtr/containers.ts'
import { observeMembership } from '../dtr/members.ts'
import { asDtrTopology } from '../dtr/questions.ts'
import { getClusterSpec } from '../swarm/clusterSpec.ts'
import { listSwarmNodes } from '../ucp/leavers.ts'

/** A DTR replica that has containers on a host, whether or not the playbook lists it. */
export interface FoundReplica {
  readonly id: string
  readonly host: HostName
  readonly version: string
  readonly httpsPort?: number
  readonly running: boolean
  /** True if the replica has all of its containers. */
  readonly complete: boolean
}

/** Returns the stopped Docker Engines that must start before the swarm and DTR can list their members. */
export function findEnginesToStart(topology: Topology, facts: Facts): readonly StoppedEngineHost[] {
  const spec = getClusterSpec(topology)
  // A manager that left the playbook stays off, because it could form a second quorum with another old manager.
  const sleepers = findStoppedSwarmHosts(topology, facts).filter(
    engine =>
      topology.docker.hosts.includes(engine.host) || (!engine.manager && findReplicasOn(engine).length > 0),
  )
  if (!spec || sleepers.length === 0) return []
  if (findManagersWithQuorum(spec.managers, facts).length === 0)
    return sleepers.some(engine => engine.manager || !engine.readable) ? sleepers : []
  const wanted = asDtrTopology(topology)
  const database = wanted && observeMembership(wanted, facts).database
  const nodes = listSwarmNodes(spec, facts).map(node => node.hostname)
  const listed = sleepers.filter(({ host }) => nodes.includes(host))
  const mayHoldReplica = listed.some(engine => !engine.readable || findReplicasOn(engine).length > 0)
  return database !== undefined && database !== 'told' && mayHoldReplica ? listed : []
}

/** Lists all replicas on reachable hosts, including those on the disks of stopped Docker Engines. */
export function findReplicas(topology: Topology, facts: Facts): readonly FoundReplica[] {
  const wanted = asDtrTopology(topology)
  if (!wanted) return []
  const awake = observeMembership(wanted, facts)
    .carried.filter(replica => replica.containers > 0)
    .map(replica => ({ ...replica, complete: replica.half !== true }))
  return [...awake, ...findEnginesToStart(topology, facts).flatMap(findReplicasOn)]
}

function findReplicasOn({ host, containers }: StoppedEngineHost): readonly FoundReplica[] {
  const ids = new Set(
    Object.keys(containers).flatMap(name => /^dtr-.*-([0-9a-f]{12})$/.exec(name)?.[1] ?? []),
  )
  return [...ids].map(id => {
    const front = containers[`dtr-nginx-${id}`] ?? { version: '' }
    const complete = requiredComponents(front.version).every(name => `dtr-${name}-${id}` in containers)
    return { ...front, id, host, running: false, complete }
  })
}

/** Reports stopped Docker Engines: a warning if their disks match the playbook, otherwise an error. */
export function checkStoppedEngines(topology: Topology, facts: Facts): readonly Finding[] {
  const sleepers = findEnginesToStart(topology, facts)
  if (sleepers.length === 0) return []
  const [difference] = [...compareNodes(topology, facts, sleepers), ...compareReplicas(topology, facts)]
  const off = `Docker Engine is off on ${sleepers.map(({ host }) => host).join(', ')}, so the cluster cannot list its members`
  const help =
    '`runbook apply FILE` first starts the stopped services, then plans again; `runbook recover power-cut FILE` only starts them'
  return [
    difference === undefined
      ? { code: 'RB1102', severity: 'warning', path: ['docker'], message: off, help }
      : { code: 'RB1101', severity: 'error', path: ['docker'], message: `${off}, and ${difference}`, help },
  ]
}

function compareNodes(
  topology: Topology,
  facts: Facts,
  sleepers: readonly StoppedEngineHost[],
): readonly string[] {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  const { ucp, prune, absent } = topology
  const describe = (host: HostName): string | undefined => {
    const engine = lookUpAnswer(askEngine(topology, host), facts)
    const sleeper = sleepers.find(engine => engine.host === host)
    if (engine === undefined) return undefined
    if (!sleeper) {
      const isOutside = engine?.running !== true || getSwarmField(facts, host, 'state') === 'inactive'
      return isOutside ? `${host} would have to join` : undefined
    }
    if (!sleeper.readable) return `the engine's data folder on ${host} cannot be read`
    if (sleeper.manager !== managers.includes(host)) return `${host} has another role than in the playbook`
    if (engine?.asWanted === false) return `${host} has Docker Engine ${engine.version}`
    const version = sleeper.containers['ucp-controller']?.version
    return ucp && sleeper.manager && version !== ucp.version
      ? `${host} has ${version === undefined ? 'no UCP' : `UCP ${version}`}`
      : undefined
  }
  const removals = prune === true || absent !== undefined ? ['members are to be removed'] : []
  return [...[...managers, ...workers].flatMap(host => describe(host) ?? []), ...removals]
}

function compareReplicas(topology: Topology, facts: Facts): readonly string[] {
  const { dtr } = topology
  if (!dtr) return []
  const found = findReplicas(topology, facts)
  const others = found.flatMap(({ id, host, version, httpsPort, complete }) => {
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
      lookUpAnswer(askEngine(topology, host), facts) !== undefined &&
      !found.some(replica => replica.id === id),
  )
  return [...others, ...missing.map(({ id, host }) => `${host} does not have replica ${id}`)]
}

const fix =
  '`runbook apply FILE` starts the engines and replicas that are there, reads the hosts again, and shows a second plan for the rest. With saved plans, run `runbook recover power-cut FILE` first, then make the plan.'

export const stoppedEnginePages: readonly RulePage[] = [
  {
    code: 'RB1101',
    title: 'Docker is stopped on the hosts, and the data on their disks does not match the playbook',
    severity: 'error',
    why: 'While Docker is stopped, runbook cannot list the members of the swarm or of DTR, so its safety checks do not work. A plan made now could install a second cluster or registry beside the stopped one.',
    fix,
  },
  {
    code: 'RB1102',
    title: 'Docker is stopped on the hosts, so the plan cannot inspect the cluster',
    severity: 'warning',
    why: "The data on the hosts' disks matches the nodes, replicas and versions in the playbook, so starting Docker should bring the cluster back. Settings can only be compared once it is running.",
    fix,
  },
]
