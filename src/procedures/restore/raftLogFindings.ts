// Safety checks for a restore that cannot use the swarm state (the Raft log) of the newest backup.
import { type RestoreSource, pickFirstManager } from './steps.ts'
import { type BackupSet, listManagersOfBackup } from '../../products/backupSets/backupSet.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getClusterSectionName, getClusterSpec } from '../../compile/clusterSpec.ts'
import { isBackupOf, managesSwarmOf, needsNewSwarm } from '../../diagnosis/backupOwner.ts'
import { lacksManagerState } from '../../diagnosis/orphans.ts'
import { listAnsweringHosts } from '../../plan/factChanges.ts'
import { managerPortQuery } from '../../products/docker/managerPort.ts'

const isSwarmGone = (topology: Topology, facts: Facts): boolean =>
  getClusterSpec(topology)?.managers.every(host => lacksManagerState(topology, facts, host)) === true

/**
 * Lists the queries that test whether the old swarm's managers still answer, before a new swarm replaces the old one.
 * A restore onto a cluster with a different name replaces no swarm, and so needs no queries.
 */
export function listFormerManagerQueries(topology: Topology, facts: Facts, backupSet: BackupSet) {
  const replacesSwarm = needsNewSwarm(topology, facts, backupSet) && isBackupOf(topology, backupSet, 'name')
  if (!replacesSwarm || !isSwarmGone(topology, facts)) return []
  const from = pickFirstManager(topology, backupSet)
  return listManagersOfBackup(backupSet).map(({ address }) => managerPortQuery(from, `${address}:2377`))
}

/**
 * Refuses to discard the backed-up swarm state (the Raft log) needlessly.
 * If the backed-up host still exists with the same name and address, the user only has to list it as a manager again.
 */
export function checkRaftLogIsNotPassedOver(
  topology: Topology,
  facts: Facts,
  backupSet: BackupSet,
): readonly Finding[] {
  const { managers = [], workers = [] } = getClusterSpec(topology) ?? {}
  const { host, address } = backupSet.swarm
  const isThere =
    backupSet.parts.includes('swarm') &&
    isBackupOf(topology, backupSet, 'hosts') &&
    (workers.includes(host) || listAnsweringHosts(facts).has(host))
  if (!isThere || managers.some(one => one === host || managesSwarmOf(facts, one, backupSet))) return []
  const message = `in backup ${backupSet.set}, the swarm was archived on ${host} at ${address}, but ${host} is not a manager in the playbook`
  const help = `list ${host} among the managers, so that all configs and secrets come back. To do without them, accept RB0532`
  return [createFinding('RB0532', [getClusterSectionName(topology), 'managers'], message, help)]
}

function checkFormerManagersAreGone(
  topology: Topology,
  facts: Facts,
  backupSet: BackupSet,
): readonly Finding[] {
  const answers = listFormerManagerQueries(topology, facts, backupSet).map(query =>
    lookUpAnswer(query, facts),
  )
  const living = listManagersOfBackup(backupSet).find((_, i) => answers[i]?.open)
  if (!living) return []
  const { name: host, address } = living
  const message = `a swarm manager still answers at ${address}, where ${host} was, so a restore would make a second cluster with older data`
  const help = `if that machine is ${host}, list it among the managers again, and run \`runbook repair FILE\`. To retire it, switch it off. If it belongs to someone else, accept RB0591`
  return [createFinding('RB0591', [getClusterSectionName(topology), 'managers'], message, help)]
}

/**
 * Checks a restore that cannot use the newest backup's swarm state (the Raft log).
 * Warns about what will be lost, and refuses the restore if a manager of the old swarm still answers.
 */
export function checkRestoreWithoutRaftLog(
  topology: Topology,
  facts: Facts,
  { set: chosen, newerSwarmLeftOut, earlierSwarmSet, isNamed }: RestoreSource,
): readonly Finding[] {
  const isNew = needsNewSwarm(topology, facts, chosen)
  if (!isSwarmGone(topology, facts) || !(isNew || newerSwarmLeftOut)) return []
  const path = [getClusterSectionName(topology), 'managers']
  const { set: name, swarm } = newerSwarmLeftOut ?? chosen
  const loss = isNew
    ? 'the swarm is re-created from the playbook, including edits that were never applied. Earlier releases, and manually created secrets and node labels, are not restored'
    : `the swarm comes back without the configs and secrets of the later backup ${name}`
  const wayBack = chosen.parts.includes('swarm')
    ? `these objects can only be restored on a manager named ${swarm.host} at ${swarm.address}`
    : 'the backup has no raft log, so re-create these objects by hand'
  const earlier =
    isNew && earlierSwarmSet !== undefined
      ? `. To get an earlier state of them, and of all data: \`runbook restore FILE --backup ${earlierSwarmSet}\``
      : ''
  const help = topology.original
    ? 'if the copy needs these objects, declare them in the playbook'
    : wayBack + earlier
  const refusals =
    newerSwarmLeftOut && !isNamed ? checkRaftLogIsNotPassedOver(topology, facts, newerSwarmLeftOut) : []
  return [
    ...checkFormerManagersAreGone(topology, facts, chosen),
    ...refusals,
    createFinding('RB0590', path, loss, help),
  ]
}
