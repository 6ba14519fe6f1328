import { getClusterSectionName, getClusterSpec } from '../../compile/clusterSpec.ts'
import { listSpareHosts } from '../../compile/usedHosts.ts'
import { lacksManagerState, listKnownManagers } from '../../diagnosis/orphans.ts'
import { diagnoseHost, getHaltReason, isActiveNode, isEngineStopped } from '../../diagnosis/hosts.ts'
import { findSwarmOutage } from '../apply/swarm/nodeFindings.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { machineQuery } from '../../os/facts.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { FactRef, Host, HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { type BackupSet, listManagersOfBackup } from '../../products/backupSets/backupSet.ts'
import { engineQuery, getSwarmField } from '../../products/docker/engineState.ts'
import { swarmQuery } from '../../products/docker/swarmFacts.ts'
import { classifyVersionChange } from '../../products/docker/versions.ts'
import { dtrReplicaQuery } from '../../products/dtr/queries.ts'
import { ucpNodeQuery } from '../../products/ucp/facts.ts'
import { listNodesThatMustLeaveLostSwarm } from './leaveLostSwarm.ts'
import { hasDtrSurvived, hasUcpSurvived, mustRestoreVolumesIntoRunningSwarm } from './scope.ts'
import { mayRestore, managesSwarmOf, needsNewSwarm } from '../../diagnosis/backupOwner.ts'
import { listSilentHosts } from './silentHosts.ts'
import { checkRaftLogIsNotPassedOver } from './raftLogFindings.ts'

export function listRestoreQueries(topology: Topology): readonly FactRef[] {
  const spec = getClusterSpec(topology)
  if (!spec) return []
  return [...new Set([...spec.managers, ...spec.workers])].flatMap(host =>
    topology.ucp
      ? [swarmQuery(host), ucpNodeQuery(host), engineQuery(topology, host), dtrReplicaQuery({ host })]
      : [swarmQuery(host), engineQuery(topology, host)],
  )
}

/** Checks that the playbook's versions match the backup, and that no other cluster runs on the hosts. */
export function checkSwarmRestore(
  topology: Topology,
  backupSet: BackupSet,
  facts: Facts,
): readonly Finding[] {
  const mismatches = checkPlaybookFitsBackup(topology, backupSet, facts)
  const isOtherKind = backupSet.parts.includes('ucp') !== (topology.ucp !== undefined)
  return isOtherKind || doesRestoreKeepRunningCluster(topology, facts, backupSet)
    ? mismatches
    : [
        ...mismatches,
        ...checkRunningCluster(topology, backupSet, facts),
        ...checkSilentFormerManagers(topology, backupSet, facts),
      ]
}

/**
 * Refuses the restore while a former manager is unreachable, because it may have newer swarm state than the backup.
 * The user can declare that manager lost by adding it to `absent.nodes`.
 */
function checkSilentFormerManagers(
  topology: Topology,
  backupSet: BackupSet,
  facts: Facts,
): readonly Finding[] {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  if (!managers.every(host => lacksManagerState(topology, facts, host))) return []
  const knownToNodes = [...managers, ...workers].flatMap(host => listKnownManagers(topology, facts, host))
  const wasManager = (host: Host): boolean =>
    knownToNodes.includes(host.name) ||
    listManagersOfBackup(backupSet).some(one => one.name === host.name && one.address === host.address)
  const silent = listSilentHosts(topology, facts)
  const silentSpares = listSpareHosts(topology).filter(host => silent.includes(host))
  const formerManagers = Object.values(topology.hosts).filter(
    host => silentSpares.includes(host.name) && wasManager(host),
  )
  return formerManagers.map(({ name }) => {
    const message = `${name} was a manager and does not answer, so it may have a newer state of the swarm than the backup`
    const help = `bring ${name} back, and list it as a manager again. If it is gone for good, add it to \`absent.nodes\``
    return createFinding('RB0534', ['hosts', name], message, help, name)
  })
}

function doesRestoreKeepRunningCluster(topology: Topology, facts: Facts, backupSet: BackupSet): boolean {
  if (mustRestoreVolumesIntoRunningSwarm(topology, facts, backupSet)) return true
  if (backupSet.dtr === undefined) return false
  return hasUcpSurvived(topology, facts, backupSet) && !hasDtrSurvived(topology, facts, backupSet)
}

/** Compares the playbook with the backup, for the parts that have to be restored. */
export function checkPlaybookFitsBackup(
  topology: Topology,
  backupSet: BackupSet,
  facts: Facts,
): readonly Finding[] {
  const { ucp, storage } = topology
  const restoresCluster = !doesRestoreKeepRunningCluster(topology, facts, backupSet)
  const dtr =
    !hasUcpSurvived(topology, facts, backupSet) && hasDtrSurvived(topology, facts, backupSet)
      ? undefined
      : topology.dtr
  const findings: Finding[] = []
  const checkVersion = (product: 'UCP' | 'DTR', declared: string, archived: string): void => {
    if (archived === '' || declared === archived) return
    const path = [product.toLowerCase(), 'version']
    const message = `backup ${backupSet.set} was made with ${product} ${archived}, but the playbook says ${declared}`
    const help = `set the version to ${archived}: a backup can only be restored with its own version; upgrade afterwards`
    findings.push(createFinding('RB0531', path, message, help))
  }
  const spec = getClusterSpec(topology)
  const hadUcp = backupSet.parts.includes('ucp')
  if (!spec || hadUcp !== (ucp !== undefined)) {
    const message = `backup ${backupSet.set} is of a swarm ${hadUcp ? 'with' : 'without'} UCP, and the playbook declares ${!spec ? 'none' : `one ${ucp ? 'with' : 'without'} it`}`
    const help = "restore with the playbook from the backup's papers.tar"
    return [createFinding('RB0531', [], message, help)]
  }
  if (ucp && restoresCluster) checkVersion('UCP', ucp.version, backupSet.versions.ucp)
  if (dtr) checkVersion('DTR', dtr.version, backupSet.versions.dtr)
  if (!mayRestore(topology, backupSet)) {
    const message = `backup ${backupSet.set} belongs to the cluster ${backupSet.cluster}, but the playbook is for ${topology.name}`
    const help = 'use the playbook of the cluster that was backed up, or name it with --from to make a copy'
    findings.push(createFinding('RB0531', ['name'], message, help))
  }
  if (restoresCluster) findings.push(...checkRaftLogIsNotPassedOver(topology, facts, backupSet))
  // With local storage, DTR's images are in a Docker volume that is named after the replica's id.
  // If the backup has no images, that volume is the only copy, so the playbook must keep the id.
  const needsOwnVolume = storage.kind === 'local' && backupSet.images?.kind !== 'copy' && !topology.original
  if (
    needsOwnVolume &&
    dtr &&
    backupSet.dtr &&
    !dtr.replicas.some(({ id }) => id === backupSet.dtr?.replicaId)
  ) {
    const message = `the backup was made from the replica on ${backupSet.dtr.host} (${backupSet.dtr.replicaId}), which is not in the playbook`
    const help = `add {host: ${dtr.replicas[0]?.host}, id: ${backupSet.dtr.replicaId}} to dtr.replicas`
    findings.push(createFinding('RB0532', ['dtr', 'replicas'], message, help))
  }
  if (dtr && storage.kind === 'nfs' && /^2\.6\.[0-3]$/.test(dtr.version)) {
    const message = `DTR ${dtr.version} erases all tags when it is restored onto NFS`
    const help =
      'this backup cannot be restored with 2.6.4: restore onto a volume that you mount yourself (storage: {kind: path})'
    findings.push(createFinding('RB0533', ['storage'], message, help))
  }
  const restoresRaftLog = restoresCluster && !needsNewSwarm(topology, facts, backupSet)
  return [...findings, ...(restoresRaftLog ? checkEngineVersion(topology, backupSet, facts) : [])]
}

/** Reports if the swarm would be restored with a different Docker Engine version than it was backed up with. */
function checkEngineVersion(topology: Topology, backupSet: BackupSet, facts: Facts): readonly Finding[] {
  const { host, clusterId } = backupSet.swarm
  if (backupSet.versions.engine === '' || getSwarmField(facts, host, 'clusterId') === clusterId) return []
  const installed = lookUpAnswer(engineQuery(topology, host), facts)
  const version = installed?.asWanted ? installed.version.replace(/[+~-].*$/, '') : topology.docker.version
  const change = classifyVersionChange(backupSet.versions.engine, version)
  if (change === 'stay') return []
  const message = `the swarm was backed up with Docker Engine ${backupSet.versions.engine}, but would be restored with ${version}`
  const help = `set docker.version to ${backupSet.versions.engine}, and name its packages in docker.install`
  const finding =
    change === 'downgrade'
      ? createFinding('RB0531', ['docker', 'version'], message, help)
      : createFinding('RB0543', ['docker', 'version'], message, `to restore with the same version, ${help}`)
  return [{ ...finding, host }]
}

function checkRunningCluster(topology: Topology, backupSet: BackupSet, facts: Facts): readonly Finding[] {
  const spec = getClusterSpec(topology)
  if (!spec) return []
  const isInBackedUpSwarm = (host: HostName): boolean => managesSwarmOf(facts, host, backupSet)
  const survivors = spec.managers.filter(isInBackedUpSwarm)
  // Refuse to restore a manager while other managers still run the backed-up swarm, since that would create a second swarm.
  const restoredOn = needsNewSwarm(topology, facts, backupSet) ? undefined : backupSet.swarm.host
  if (restoredOn && survivors.length > 0 && !survivors.includes(restoredOn)) {
    const path = [getClusterSectionName(topology), 'managers']
    const message = `the swarm of backup ${backupSet.set} still runs on ${survivors.join(', ')}, so a restore on ${backupSet.swarm.host} would create a second swarm`
    const help = `run \`runbook apply\` to rejoin ${backupSet.swarm.host} to the running swarm; \`runbook recover\` shows what is lost`
    return [{ ...createFinding('RB0534', path, message, help), host: backupSet.swarm.host }]
  }
  const cleared = listNodesThatMustLeaveLostSwarm(topology, backupSet, facts)
  return spec.managers.flatMap(host => {
    if (isInBackedUpSwarm(host) || cleared.includes(host)) return []
    const findings: Finding[] = []
    const { is } = diagnoseHost(facts, host)
    if (is === 'unknown' || is === 'unreadable' || is === 'asleep') {
      // Report a manager that does not answer, because it may still be in the old swarm.
      // Skip the manager that we restore on, since the restore script checks that host itself.
      if (survivors.length === 0 && host !== restoredOn)
        findings.push(...reportUnresponsiveManager(host, facts))
    } else if (is !== 'empty') {
      const state = getHaltReason(facts, host) ?? (isActiveNode(facts, host) ? 'active' : 'pending')
      const message = `${host} is in a swarm (${state}), so a restore would create a second swarm`
      const help =
        findSwarmOutage(facts, host, getClusterSectionName(topology))?.help ??
        `${KEEP_OR_DISCARD}, or \`docker swarm leave --force\` on ${host}`
      findings.push({ ...createFinding('RB0534', ['hosts', host], message, help), host })
    }
    if (lookUpAnswer(ucpNodeQuery(host), facts)) {
      const help = `no part of UCP may run on any node, but ${KEEP_OR_DISCARD}`
      findings.push({ ...createFinding('RB0534', ['hosts', host], `UCP is on ${host} already`, help), host })
    }
    return findings
  })
}

const KEEP_OR_DISCARD =
  'it may have data that no backup has: see `runbook status FILE`. To discard it, first check the backup with `runbook backup verify FILE`, then run `runbook reset FILE`'

/** Reports a manager whose Docker Engine is not answering and might still be in the old swarm. Skips unreachable and lost hosts. */
function reportUnresponsiveManager(host: HostName, facts: Facts): readonly Finding[] {
  if (!lookUpAnswer(machineQuery(host), facts)) return []
  const isStopped = isEngineStopped(facts, host)

  const message = `Docker Engine on ${host} ${isStopped ? 'is stopped' : 'does not answer'} and may still be in a swarm, so a restore could create a second swarm`
  const help = `run \`systemctl restart docker\` on ${host}, then run the restore again`
  return [{ ...createFinding('RB0534', ['hosts', host], message, help), host }]
}
