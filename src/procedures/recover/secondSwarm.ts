import { getClusterSectionName } from '../../compile/clusterSpec.ts'
import { diagnoseHost, type HostState } from '../../diagnosis/hosts.ts'
import { lacksManagerState, listKnownManagers } from '../../diagnosis/orphans.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { swarmObjectsQuery } from '../../products/docker/forceNewCluster.ts'

/** Returns the running managers of the swarm in which this host sees a leader, or none if it sees no leader. */
export function listManagersOfOwnSwarm(
  topology: Topology,
  facts: Facts,
  host: HostName,
): readonly HostName[] {
  const hostState = diagnoseHost(facts, host)
  const agrees = ({ seesLeader, peers }: HostState): boolean =>
    seesLeader && peers.join() === hostState.peers.join()
  if (!hostState.seesLeader) return []
  return listKnownManagers(topology, facts, host).filter(peer => agrees(diagnoseHost(facts, peer)))
}

/**
 * Reports what would be lost by wiping the managers that were declared lost.
 * They may still run a second swarm, so we compare its contents with the swarm on `primary`.
 */
export function checkStateOfGivenUpManagers(
  topology: Topology,
  facts: Facts,
  primary: HostName,
  givenUp: readonly HostName[],
): readonly Finding[] {
  const path = [getClusterSectionName(topology), 'managers']
  const findings = givenUp.flatMap((host): readonly Finding[] => {
    if (lacksManagerState(topology, facts, host)) return []
    const secondSwarm = listManagersOfOwnSwarm(topology, facts, host)
    const obstacle =
      secondSwarm.length > 0 && explainWhySecondSwarmCannotBeDissolved(facts, primary, host, secondSwarm)
    if (!obstacle) {
      const message = `${host} still has the swarm state from when it was declared lost. Anything that clients have written to that old swarm since is discarded`
      return [{ ...createFinding('RB0542', path, message), host }]
    }
    const hosts = secondSwarm.join(', ')
    const message = `a second swarm runs on ${hosts}, and ${obstacle}`
    const help = `re-create everything that you still need in the swarm of ${primary}. If the second swarm may then be discarded, run docker swarm leave --force on ${hosts}. Then repeat this command`
    return [createFinding('RB0540', path, message, help)]
  })
  const distinct = new Map(findings.map(finding => [finding.message, finding]))
  return [...distinct.values()]
}

function explainWhySecondSwarmCannotBeDissolved(
  facts: Facts,
  primary: HostName,
  secondSwarmHost: HostName,
  secondSwarmManagers: readonly HostName[],
): string | undefined {
  const primaryObjects = lookUpAnswer(swarmObjectsQuery(primary), facts)
  const secondObjects = lookUpAnswer(swarmObjectsQuery(secondSwarmHost), facts)
  if (!primaryObjects || !secondObjects)
    return `its content could not be compared with the swarm of ${primary}`
  const wouldBeLost = secondObjects.filter(
    name => !primaryObjects.includes(name) && !isOwnLeftover(name, primaryObjects),
  )
  if (wouldBeLost.length > 0)
    return `has objects that are missing from the swarm of ${primary}: ${wouldBeLost.join(', ')}`
  const cannotBeMadeLeaderless = secondSwarmManagers.length === 1
  return cannotBeMadeLeaderless ? 'runbook never resets a manager that sees a leader' : undefined
}

const OWN_RECORD_OR_HELPER = /^(config runbook_volume_\d+|\w+ runbook-loader-\d+|network runbook-temporary)$/
const RELEASE_RECORD = /^config (.+)_release_(\d+)(?:_done|_failed|_undone)?$/

/**
 * True if an object in the second swarm is safe to discard, because it is runbook's own bookkeeping or a temporary helper.
 * The record of a newer release is not safe to discard, since it shows that somebody has deployed to the second swarm.
 */
function isOwnLeftover(object: string, primaryObjects: readonly string[]): boolean {
  const [, stack, release] = RELEASE_RECORD.exec(object) ?? []
  if (stack === undefined) return OWN_RECORD_OR_HELPER.test(object)
  return primaryObjects.some(other => {
    const [, otherStack, otherRelease] = RELEASE_RECORD.exec(other) ?? []
    return otherStack === stack && Number(otherRelease) >= Number(release)
  })
}
