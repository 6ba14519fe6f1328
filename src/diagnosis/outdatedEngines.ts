import { listClusterManagers } from '../compile/clusterSpec.ts'
import { type Facts, lookUpAnswer } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'
import type { Topology } from '../playbook/topology.ts'
import { engineQuery } from '../products/docker/engineState.ts'
import { classifyVersionChange } from '../products/docker/versions.ts'

/** Returns the hosts with an outdated engine in the vendor's upgrade order: managers, workers, DTR hosts. */
export function findOutdatedEngineHosts(topology: Topology, facts: Facts): readonly HostName[] {
  const { docker, dtr } = topology
  const replicaHosts = new Set((dtr?.replicas ?? []).map(({ host }) => host))
  const managers = listClusterManagers(topology)
  const upgradeOrder = (host: HostName): number => {
    if (managers.includes(host)) return 0
    return replicaHosts.has(host) ? 2 : 1
  }
  return docker.hosts
    .filter(host => {
      const version = lookUpAnswer(engineQuery(topology, host), facts)?.version
      return version !== undefined && classifyVersionChange(version, docker.version) === 'upgrade'
    })
    .sort((a, b) => upgradeOrder(a) - upgradeOrder(b))
}
