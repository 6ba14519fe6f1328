// Refuses a full restore of another cluster's backup onto a running cluster. A full restore replaces nothing that works, so its
// main effect would be to block the running cluster's traffic to the other cluster.
import { listClusterManagers } from '../../compile/clusterSpec.ts'
import type { Context } from '../../compile/product.ts'
import { lockableHosts } from '../../compile/usedHosts.ts'
import { findDtrMembership } from '../../diagnosis/dtrMembers.ts'
import { isActiveNode } from '../../diagnosis/hosts.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import { stepDefaults } from '../../os/steps.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Op, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { noteUnfinishedScript } from '../../products/copy/scripts.ts'
import { listBackedUpServices } from '../../products/customServices/data.ts'
import { registryMemberQuery } from '../../products/registry/facts.ts'
import { mustRestoreVolumesIntoRunningSwarm } from '../restore/scope.ts'
import type { RestoreSource } from '../restore/steps.ts'
import { readCopyHost } from './findings.ts'

/**
 * Saves the backup's name on a host while the restore is unfinished, so that a failed restore can be retried although the cluster
 * already runs. An empty name deletes the saved name.
 */
export const buildNoteUnfinishedOp = (backupName: string): Op =>
  scriptOp(noteUnfinishedScript, 'runbook-copy-unfinished', [backupName], 60)

export function buildFinishSteps({ topology, after }: Context): readonly Step[] {
  return lockableHosts(topology).map(host => ({
    ...stepDefaults,
    id: `restore.finishCopy@${host}`,
    kind: 'restore.finishCopy',
    title: `Record on ${host} that the restore is complete`,
    section: 'Restore',
    host,
    needs: after,
    run: [buildNoteUnfinishedOp('')],
    goal: [],
    withinSeconds: 0,
    takes: { p50Seconds: 1, p90Seconds: 5 },
  }))
}

/**
 * Refuses a full restore of another cluster's backup onto a cluster that already runs, because the restore would restrict the
 * running cluster's network traffic.
 */
export function checkNoClusterRuns(
  topology: Topology,
  facts: Facts,
  { set }: RestoreSource,
): readonly Finding[] {
  const { name, registry, dtr } = topology
  const answers = lockableHosts(topology).flatMap(host => readCopyHost(topology, facts, host) ?? [])
  if (topology.isResumed || answers.some(({ unfinished }) => unfinished.includes(set.set))) return []
  const hasSwarm = listClusterManagers(topology).some(host => isActiveNode(facts, host))
  const wasApplied = answers.some(({ cluster }) => cluster.includes(name))
  // An installed registry package does not prove that a registry runs here, because the package survives a wipe or a reset.
  const hasRegistry = registry?.hosts.some(host => {
    const member = lookUpAnswer(registryMemberQuery(registry, host), facts)
    return member && (member.serves || member.loaded || wasApplied)
  })
  const hasServiceData = listBackedUpServices(topology).length > 0
  if (!hasSwarm && !hasRegistry && !(wasApplied && hasServiceData)) return []
  const getsDtr = dtr && set.dtr && !findDtrMembership(topology, facts)?.installed.length
  const getsImages = registry && set.images?.kind === 'copy' && !(hasSwarm && hasRegistry)
  const getsData =
    getsDtr || getsImages || hasServiceData || mustRestoreVolumesIntoRunningSwarm(topology, facts, set)
  const outcome = getsData ? 'add only the missing data' : 'restore nothing'
  const message = `${name} already runs, so a full restore from ${set.cluster} would ${outcome}, and cut it off from the network`
  const help = `check that the two playbooks are not swapped. To replace some data of ${name}, name it with --volume. To replace all, first run \`runbook reset FILE\`, and delete the volumes that it keeps`
  const ifWanted = getsData ? `. To add the missing data, accept RB0940 in the playbook of ${name}` : ''
  return [createFinding('RB0940', ['hosts'], message, help + ifWanted)]
}
