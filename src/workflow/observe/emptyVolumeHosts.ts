import type { Io } from '../../adapters/terminal/io.ts'
import { diagnoseHost } from '../../diagnosis/hosts.ts'
import { listHostsWithData, listMissingVolumes } from '../../diagnosis/volumes.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { DATA_LOST } from '../../findings/volumes.ts'
import type { Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { listVolumeQueries } from '../../procedures/apply/volumes/converge.ts'
import { getVolumePlaybookPath, isBackedUp, listTrackedVolumes } from '../../products/volumes/declared.ts'
import type { Connection } from './hostSessions.ts'
import { readMissingFacts } from './knownLoss.ts'
import type { ValidPlaybook } from './load.ts'
import { addLostDataItems } from './lostDataItems.ts'
import type { Observation } from './observation.ts'
import { isJoinStep } from '../../procedures/apply/swarm/join.ts'

/**
 * Swarm services with volumes are pinned to a node by its hostname. If a recovery rejoins a wiped host under that name, these
 * services would start with empty volumes. This reports such a data loss in the same way as `runbook apply`.
 */
export async function checkWipedVolumeHostsAboutToJoin(
  playbook: ValidPlaybook,
  observation: Observation,
  connection: Connection,
  io: Io,
): Promise<readonly Finding[]> {
  const { topology, without } = playbook
  const joins = observation.plan.steps.filter(isJoinStep)
  const wiped = joins
    .map(({ host }) => host)
    .filter(host => diagnoseHost(observation.facts, host).is === 'empty')
  if (wiped.length === 0) return []
  const silent = [...without, ...observation.unreachable.keys()]
  const queries = listVolumeQueries(topology, observation.facts)
  const facts = await readMissingFacts(queries, observation.facts, silent, connection)
  const lost = listMissingVolumes(topology, facts).filter(({ host = '' }) => wiped.includes(host))
  const hasNoLeader = observation.plan.steps.some(({ kind }) => kind === 'docker.refound')
  if (lost.length === 0) return hasNoLeader ? warnOfUnlocatedVolumes(playbook, facts, wiped) : []
  const paths = lost.map(({ volume }) => getVolumePlaybookPath(volume).join())
  const withVolumeFacts = { ...observation, facts, findings: [] }
  const { findings } = await addLostDataItems(playbook, withVolumeFacts, connection, io)
  return findings.filter(({ path }) => paths.includes(path.join()))
}

/**
 * Warns about volumes that were not found on any node, and so may have been on a wiped host. This is not an error, because a
 * swarm without a leader cannot tell which node had a volume.
 */
function warnOfUnlocatedVolumes(
  { topology, without }: ValidPlaybook,
  facts: Facts,
  wiped: readonly HostName[],
): readonly Finding[] {
  const unlocated = listTrackedVolumes(topology).filter(
    volume => isBackedUp(volume.decision) && listHostsWithData(topology, facts, volume).length === 0,
  )
  const help = `recover with --give-up ${[...without, ...wiped].join(',')}; \`runbook status FILE\` then shows what to restore`
  return unlocated.map(volume => {
    const message = `volume ${volume.name} was not found on any node. If it was on ${wiped.join(' or ')}, its service starts empty when that host joins`
    return { ...createFinding(DATA_LOST, getVolumePlaybookPath(volume), message, help), severity: 'warning' }
  })
}
