// Asks the swarm for volumes that the playbook does not declare.
// This is separate from coverage.ts, because `runbook validate` loads that file and should not have to load these imports.
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { allServicesQuery } from '../../products/stacks/allServices.ts'
import { listVolumes } from '../../products/volumes/declared.ts'
import { mayHoldData, nameMount } from '../../products/volumes/folders.ts'
import { pickPrimaryManager } from '../../diagnosis/primaryManager.ts'

export function listCoverageQueries(topology: Topology, facts: Facts): readonly FactRef[] {
  const cluster = getClusterSpec(topology)
  return cluster?.managers.length ? [allServicesQuery(pickPrimaryManager(cluster, facts))] : []
}

/** Reports the volumes of the services that the playbook does not deploy. */
export function checkUndeclaredVolumes(topology: Topology, facts: Facts): readonly Finding[] {
  const cluster = getClusterSpec(topology)
  if (!cluster) return []
  const host = pickPrimaryManager(cluster, facts)
  // `--prune` may be about to remove any stack that is not in the playbook, so ignore the services of all stacks.
  const isManaged = (stack: string): boolean =>
    topology.prune ? stack !== '' : (topology.stacks ?? []).some(({ name }) => name === stack)
  const services = (lookUpAnswer(allServicesQuery(host), facts) ?? []).filter(
    ({ name, stack }) => !isManaged(stack) && !(topology.ucp && name.startsWith('ucp-')),
  )
  const declared = listVolumes(topology).map(({ name }) => name)
  const users = new Map(
    services.flatMap(service =>
      (service.mounts ?? []).filter(mayHoldData).map(mount => [nameMount(mount), service] as const),
    ),
  )
  return [...users]
    .filter(([volume]) => !declared.includes(volume))
    .map(([volume, { name: service, stack }]) => {
      const message = `no backup has volume ${volume} of service ${service}, which the playbook does not declare`
      const ofFormerStack =
        stack === ''
          ? ''
          : `. If the playbook once had stack ${stack}, \`runbook apply FILE --prune\` removes it`
      const help = `declare the service and its volume under 'stacks'; or add '{ code: RB0527, volume: ${volume}, reason: WHY }' under 'accept'${ofFormerStack}`
      return { ...createFinding('RB0527', ['backup'], message, help), data: { volume, host } }
    })
}
