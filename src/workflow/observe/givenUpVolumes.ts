import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { diagnoseHost } from '../../diagnosis/hosts.ts'
import { findNodesToRemove } from '../../diagnosis/nodesToRemove.ts'
import type { Finding } from '../../findings/finding.ts'
import { listVolumesOnHosts } from '../../procedures/apply/volumes/otherNode.ts'
import { reportDataOutOfReach } from '../../procedures/apply/volumes/placement.ts'
import { isBackedUp, listTrackedVolumes } from '../../products/volumes/declared.ts'
import { volumeUsageQuery } from '../../products/volumes/facts.ts'
import type { Connection } from './hostSessions.ts'
import { readMissingFacts } from './knownLoss.ts'
import type { ValidPlaybook } from './load.ts'
import type { Observation } from './observation.ts'
import { isRemoval } from '../../products/stepEffects.ts'

/** Warns about the volumes on dead nodes that a plan removes, unless the plan already reports them. */
export async function warnOfVolumesOnRemovedNodes(
  { topology, without }: ValidPlaybook,
  { plan, facts, findings }: Observation,
  isRecovery: boolean,
  connection: Connection,
): Promise<readonly Finding[]> {
  if (listTrackedVolumes(topology).length === 0 || !plan.steps.some(isRemoval)) return []
  const hosts = isRecovery
    ? without
    : findNodesToRemove(topology, facts).flatMap(({ name, alive, why }) =>
        alive || why === 'rebuilt' ? [] : name,
      )
  if (hosts.length === 0) return []
  // A recovery's plan has not queried which nodes hold the volumes, so do that now. Only a manager that sees a swarm leader can
  // answer.
  const manager = getClusterSpec(topology)?.managers.find(host => diagnoseHost(facts, host).seesLeader)
  const queries = isRecovery && manager !== undefined ? [volumeUsageQuery(topology, manager)] : []
  const answers = await readMissingFacts(queries, facts, without, connection)
  const warnings = listVolumesOnHosts(topology, answers, hosts).map(({ volume, host }): Finding => {
    const message = `the only live copy of volume ${volume.name} is on ${host}, which this plan declares lost`
    const help = isBackedUp(volume.decision)
      ? `do not wipe ${host} until the data is back. \`runbook status FILE\` shows how to restore it on another node`
      : `runbook has no backup of the volume; copy it from the disk of ${host} before you wipe that host`
    return { ...reportDataOutOfReach(volume, host, message, help), severity: 'warning' }
  })
  const isReported = ({ code, path }: Finding): boolean =>
    findings.some(other => other.code === code && other.path.join() === path.join())
  const unreported = warnings.filter(warning => !isReported(warning))
  return downgradeAcceptedFindings(topology, unreported)
}
