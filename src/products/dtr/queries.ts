import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import type { DtrSpec, ReplicaSpec, Topology, UcpSpec } from '../../playbook/topology.ts'
import { ucpPingQuery } from '../ucp/facts.ts'
import { buildManagerUrl } from './commands.ts'
import {
  loginManagerFact,
  clusterFact,
  helperFact,
  interruptedRunFact,
  memberFact,
  pingFact,
  versionReachedFact,
  replicaFact,
  healthReportsFact,
  settingsFact,
  unhealthyMemberFact,
  webCertificateFact,
} from './facts.ts'

export interface DtrTopology {
  readonly topology: Topology
  readonly ucp: UcpSpec
  readonly dtr: DtrSpec
}

/** Bundles the cluster description with its UCP and DTR sections. Returns undefined if it has no UCP or no DTR replicas. */
export function asDtrTopology(topology: Topology): DtrTopology | undefined {
  const { ucp, dtr } = topology
  return ucp && dtr && dtr.replicas.length > 0 ? { topology, ucp, dtr } : undefined
}

/** Builds the query that asks one DTR replica (`viaReplica`) about the state of another (`id`). */
export function dtrMemberQuery(dtrTopology: DtrTopology, viaReplica: ReplicaSpec, id: string) {
  return factQuery(memberFact, viaReplica.host, { ...adminQueryArgs(dtrTopology, viaReplica), id })
}

export const HEALTHY_MEMBER = { ok: true, fresh: true, present: true }

export function buildMemberHealthyCheck(dtrTopology: DtrTopology, via: ReplicaSpec, id: string): Check {
  return { ...dtrMemberQuery(dtrTopology, via, id), is: HEALTHY_MEMBER }
}

export function buildPingHealthyCheck(replica: ReplicaSpec): Check {
  return { ...dtrPingQuery(replica), is: { code: 200, healthy: true, database: true } }
}

export function interruptedRunQuery({ host, id }: ReplicaSpec) {
  return factQuery(interruptedRunFact, host, { id })
}

export function wasInstallOrJoinInterrupted(replica: ReplicaSpec, facts: Facts): boolean {
  return lookUpAnswer(interruptedRunQuery(replica), facts)?.ours === true
}

export function buildReplicaHealthyOrAbsentCheck(
  dtrTopology: DtrTopology,
  viaReplica: ReplicaSpec,
  id: string,
): Check {
  return {
    ...factQuery(unhealthyMemberFact, viaReplica.host, { ...adminQueryArgs(dtrTopology, viaReplica), id }),
    is: { unwell: false },
  }
}

export function dtrReplicaQuery({ host }: Pick<ReplicaSpec, 'host'>) {
  return factQuery(replicaFact, host)
}

export function dtrHelperContainerQuery({ host }: Pick<ReplicaSpec, 'host'>) {
  return factQuery(helperFact, host)
}

export function dtrPingQuery({ host, httpsPort }: ReplicaSpec) {
  return factQuery(pingFact, host, { port: httpsPort })
}

export function dtrClusterQuery(dtrTopology: DtrTopology, replica: ReplicaSpec) {
  return factQuery(clusterFact, replica.host, adminQueryArgs(dtrTopology, replica))
}

export function dtrSettingsQuery(dtrTopology: DtrTopology, replica: ReplicaSpec) {
  return factQuery(settingsFact, replica.host, adminQueryArgs(dtrTopology, replica))
}

export function queryUcpManagerUsedForDtrLogins(dtrTopology: DtrTopology, replica: ReplicaSpec) {
  const { topology, ucp } = dtrTopology
  const addressByManager = Object.fromEntries(
    ucp.managers.map(host => [host, new URL(buildManagerUrl(topology, ucp, host)).host]),
  )
  return factQuery(loginManagerFact, replica.host, {
    ...adminQueryArgs(dtrTopology, replica),
    managers: addressByManager,
  })
}

export function healthReportsQuery(dtrTopology: DtrTopology, replica: ReplicaSpec) {
  return factQuery(healthReportsFact, replica.host, adminQueryArgs(dtrTopology, replica))
}

export function dtrWebCertificateQuery({ host, httpsPort }: ReplicaSpec) {
  return factQuery(webCertificateFact, host, { port: httpsPort })
}

export function adminQueryArgs({ ucp }: DtrTopology, { httpsPort }: ReplicaSpec) {
  return { port: httpsPort, username: ucp.adminUsername, password: { ...ucp.adminPassword } }
}

export function buildReplicaUpChecks(dtrTopology: DtrTopology, replica: ReplicaSpec): readonly Check[] {
  const { id } = replica
  return [
    { ...dtrReplicaQuery(replica), is: { [id]: { running: true, version: dtrTopology.dtr.version } } },
    buildPingHealthyCheck(replica),
    { ...dtrClusterQuery(dtrTopology, replica), is: { members: { [id]: { ok: true, fresh: true } } } },
  ]
}

/** Returns checks that a DTR replica is healthy and runs at least `version`. They still pass after a later upgrade. */
export function buildReplicaMinVersionChecks(
  dtrTopology: DtrTopology,
  replica: ReplicaSpec,
  version: string,
): readonly Check[] {
  const { id, host } = replica
  return [
    { ...dtrReplicaQuery(replica), is: { [id]: { running: true } } },
    { ...factQuery(versionReachedFact, host, { id, atLeast: version }), is: { reached: true } },
    buildPingHealthyCheck(replica),
    { ...dtrClusterQuery(dtrTopology, replica), is: { members: { [id]: { ok: true, fresh: true } } } },
  ]
}

/** Returns a check that `replica` sees a healthy DTR cluster, optionally with exactly the given members. */
export function buildClusterHealthyCheck(
  dtrTopology: DtrTopology,
  replica: ReplicaSpec,
  expectedMembers?: readonly Pick<ReplicaSpec, 'id'>[],
): Check {
  const ids = expectedMembers?.map(member => member.id).sort()
  return { ...dtrClusterQuery(dtrTopology, replica), is: { whole: true, ...(ids && { ids }) } }
}

export function getReplicaRunState(
  replica: ReplicaSpec,
  facts: Facts,
): 'absent' | 'stopped' | 'running' | 'unknown' {
  const replicasOnHost = lookUpAnswer(dtrReplicaQuery(replica), facts)
  if (replicasOnHost === undefined) return 'unknown'
  const containers = replicasOnHost?.[replica.id]
  // A DTR replica that lacks some or all of its containers cannot be started, so it counts as absent.
  if (!containers || containers.containers === 0 || containers.half) return 'absent'
  return containers.running ? 'running' : 'stopped'
}

/** Chooses the DTR replica that others join through: the first healthy one, or else the first in the playbook. */
export function chooseContactReplica(
  dtrTopology: DtrTopology,
  facts: Facts,
  leavingIds: ReadonlySet<string> = new Set(),
): ReplicaSpec {
  const staying = dtrTopology.dtr.replicas.filter(replica => !leavingIds.has(replica.id))
  const replicas = staying.length > 0 ? staying : dtrTopology.dtr.replicas
  const responding = replicas.filter(replica => lookUpAnswer(dtrPingQuery(replica), facts)?.code === 200)
  // Prefer a replica that DTR's database lists. A ping is not enough, because a replica dropped from the cluster answers too.
  const isMember = ({ id }: ReplicaSpec): boolean =>
    responding.some(other => lookUpAnswer(dtrClusterQuery(dtrTopology, other), facts)?.members?.[id]?.ok)
  const chosen = responding.find(isMember) ?? responding[0] ?? replicas[0]
  if (!chosen) throw new Error('internal error: DTR has no replicas to query')
  return chosen
}

/** Chooses the UCP manager for DTR's installer: the first healthy one, or else the first in the playbook. */
export function chooseHealthyManager({ ucp }: DtrTopology, facts: Facts): string {
  const healthy = ucp.managers.find(host => lookUpAnswer(ucpPingQuery(ucp, host), facts)?.healthy === true)
  return healthy ?? ucp.managers[0] ?? ''
}
