import { matches } from '../../plan/check.ts'
import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { Check, Json } from '../../plan/step.ts'
import type { DtrSpec, ReplicaSpec, Topology, UcpSpec } from '../../playbook/topology.ts'
import { ucpUrl } from './commands.ts'
import {
  asked,
  cluster,
  helper,
  mark,
  memberOf,
  ping,
  reached,
  replica,
  reports,
  settings,
  unwell,
  webCertificate,
} from './facts.ts'

/** A topology that is known to include both UCP and DTR. */
export interface Wanted {
  readonly topology: Topology
  readonly ucp: UcpSpec
  readonly dtr: DtrSpec
}

/** Returns the topology with its UCP and DTR settings; undefined if it has no UCP or no replicas. */
export function wantedOf(topology: Topology): Wanted | undefined {
  const { ucp, dtr } = topology
  return ucp && dtr && dtr.replicas.length > 0 ? { topology, ucp, dtr } : undefined
}

/** Returns the query for member `id`, sent to the replica `through`. */
export function askMember(wanted: Wanted, through: ReplicaSpec, id: string) {
  return ask(memberOf, through.host, { ...admin(wanted, through), id })
}

export function askMark({ host, id }: ReplicaSpec) {
  return ask(mark, host, { id })
}

/** Returns a check that replica `id` is either a healthy member or not a member at all. */
export function isNotUnwell(wanted: Wanted, through: ReplicaSpec, id: string): Check {
  return { ...ask(unwell, through.host, { ...admin(wanted, through), id }), is: { unwell: false } }
}

/** Returns the query for all DTR containers and volumes on a host. */
export function askReplica({ host }: Pick<ReplicaSpec, 'host'>) {
  return ask(replica, host)
}

export function askHelper({ host }: Pick<ReplicaSpec, 'host'>) {
  return ask(helper, host)
}

export function askPing({ host, httpsPort }: ReplicaSpec) {
  return ask(ping, host, { port: httpsPort })
}

export function askCluster(wanted: Wanted, replica: ReplicaSpec) {
  return ask(cluster, replica.host, admin(wanted, replica))
}

export function askSettings(wanted: Wanted, replica: ReplicaSpec) {
  return ask(settings, replica.host, admin(wanted, replica))
}

/** Returns the query for the UCP manager that authenticates DTR's users. */
export function askAsked(wanted: Wanted, replica: ReplicaSpec) {
  const { topology, ucp } = wanted
  const managers = Object.fromEntries(
    ucp.managers.map(host => [host, new URL(ucpUrl(topology, ucp, host)).host]),
  )
  return ask(asked, replica.host, { ...admin(wanted, replica), managers })
}

export function askReports(wanted: Wanted, replica: ReplicaSpec) {
  return ask(reports, replica.host, admin(wanted, replica))
}

export function askWebCertificate({ host, httpsPort }: ReplicaSpec) {
  return ask(webCertificate, host, { port: httpsPort })
}

/** Returns the port and administrator credentials for an API query. */
export function admin({ ucp }: Wanted, { httpsPort }: ReplicaSpec) {
  return { port: httpsPort, username: ucp.adminUsername, password: { ...ucp.adminPassword } }
}

/** Returns the checks that a replica runs the expected version, responds and is a healthy member. */
export function replicaIsUp(wanted: Wanted, replica: ReplicaSpec): readonly Check[] {
  const { id } = replica
  return [
    { ...askReplica(replica), is: { [id]: { running: true, version: wanted.dtr.version } } },
    { ...askPing(replica), is: { code: 200, healthy: true, database: true } },
    { ...askCluster(wanted, replica), is: { members: { [id]: { ok: true, fresh: true } } } },
  ]
}

/** Returns the checks that a replica is healthy and runs `version` or later, so they still pass after an upgrade. */
export function replicaRuns(wanted: Wanted, replica: ReplicaSpec, version: string): readonly Check[] {
  const { id, host } = replica
  return [
    { ...askReplica(replica), is: { [id]: { running: true } } },
    { ...ask(reached, host, { id, atLeast: version }), is: { reached: true } },
    { ...askPing(replica), is: { code: 200, healthy: true, database: true } },
    { ...askCluster(wanted, replica), is: { members: { [id]: { ok: true, fresh: true } } } },
  ]
}

/** Returns a check that `replica` sees a healthy cluster, optionally with exactly the members `ids`. */
export function clusterIsWhole(wanted: Wanted, replica: ReplicaSpec, ids?: readonly string[]): Check {
  const is: Json = ids === undefined ? { whole: true } : { whole: true, ids: [...ids].sort() }
  return { ...askCluster(wanted, replica), is }
}

export function stateOf(replica: ReplicaSpec, facts: Facts): 'absent' | 'stopped' | 'running' | 'unknown' {
  const replicasOnHost = answerTo(askReplica(replica), facts)
  if (replicasOnHost === undefined) return 'unknown'
  const containers = replicasOnHost?.[replica.id]
  // A replica with only volumes, or only some containers, cannot be started.
  if (!containers || containers.containers === 0 || containers.half) return 'absent'
  return containers.running ? 'running' : 'stopped'
}

/** Chooses the replica that others join through: the first healthy one, or else the first in the playbook. */
export function donorOf(
  wanted: Wanted,
  facts: Facts,
  leavingIds: ReadonlySet<string> = new Set(),
): ReplicaSpec {
  const staying = wanted.dtr.replicas.filter(replica => !leavingIds.has(replica.id))
  const replicas = staying.length > 0 ? staying : wanted.dtr.replicas
  const answering = replicas.filter(replica => answerTo(askPing(replica), facts)?.code === 200)
  // A replica outside the database also responds to pings, so prefer a confirmed member.
  const isMember = ({ id }: ReplicaSpec): boolean =>
    answering.some(other => answerTo(askCluster(wanted, other), facts)?.members?.[id]?.ok)
  const donor = answering.find(isMember) ?? answering[0] ?? replicas[0]
  if (!donor) throw new Error('a registry without replicas')
  return donor
}

/** Chooses the UCP manager for the installer: the first healthy one, or else the first in the playbook. */
export function managerOf({ ucp }: Wanted, facts: Facts): string {
  const healthy = ucp.managers.find(host =>
    matches(
      { healthy: true },
      answerTo({ fact: 'ucp.ping', host, args: { port: ucp.controllerPort } }, facts),
    ),
  )
  return healthy ?? ucp.managers[0] ?? ''
}
