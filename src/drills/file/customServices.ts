// Handles the parts of a drill file that refer to custom services: the systemd services under `services:` in the playbook.
import { createFinding, type Finding } from '../../findings/finding.ts'
import type { Drill, Phase } from '../../plan/drill.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { DrillFile } from '../../playbook/generated/drill.gen.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getDataFolder } from '../../products/customServices/data.ts'
import { listCustomServices } from '../../products/customServices/declared.ts'

interface Client {
  readonly service?: NonNullable<Drill['canaries']['service']>
  readonly every?: { readonly read: string; readonly write?: string }
  readonly findings: readonly Finding[]
}

function listFaultsWithPaths(phases: readonly Phase[]) {
  return phases.flatMap((phase, i) =>
    phase.kind === 'fault'
      ? phase.faults.map((fault, k) => ({ ...fault, path: ['phases', i, 'fault', 'faults', k] }))
      : [],
  )
}

export const listHostsWithFaults = (phases: readonly Phase[]): readonly string[] =>
  listFaultsWithPaths(phases).flatMap(({ hosts }) => hosts)

/**
 * A `lose-service` fault takes away a service's data folder. Reports an error if the fault targets a host without such a folder.
 */
export function checkServiceFaults(topology: Topology, phases: readonly Phase[]): readonly Finding[] {
  const services = listCustomServices(topology)
  return listFaultsWithPaths(phases).flatMap(({ do: kind, service = '', hosts, path }) => {
    const { members = [] } = services.find(({ name }) => name === service) ?? {}
    const hostWithoutData = hosts.find(
      host => !members.some(member => member.host === host && getDataFolder(member)),
    )
    if (kind !== 'lose-service' || hostWithoutData === undefined) return []
    const message = `${hostWithoutData} has no data folder of a service '${service}'`
    const help = "set 'service' to a service of the playbook whose 'data' has 'copy' or 'folder'"
    return createFinding('RB1420', path, message, help)
  })
}

/**
 * Chooses the host that sends test requests to a custom service. Among the service's hosts, the order of preference is:
 * 1. the host that `canaries.from` names in the drill file
 * 2. a host that the drill does not break
 * 3. the first host
 */
export function resolveServiceClient(
  { canaries = {} }: DrillFile,
  topology: Topology,
  faultyHosts: readonly string[],
): Client {
  if (canaries.service === undefined) return { findings: [] }
  const servicesWithClient = listCustomServices(topology).filter(
    ({ members }) => members[0]?.commands['client.read'] !== undefined,
  )
  const { name, members = [] } = servicesWithClient.find(({ name }) => name === canaries.service) ?? {}
  const member =
    members.find(({ host }) => host === canaries.from) ??
    members.find(({ host }) => !faultyHosts.includes(host)) ??
    members[0]
  if (name === undefined || !member) {
    const knownNames = servicesWithClient.map(service => service.name)
    const message = `${topology.name} has no service '${canaries.service}' with a client`
    const help = suggestName(canaries.service, knownNames, "services with 'client'")
    return { findings: [createFinding('RB1420', ['canaries', 'service'], message, help)] }
  }
  const interval = canaries.serviceEvery ?? '1s'
  return {
    service: { name, host: member.host },
    every: { read: interval, ...(member.commands['client.write'] && { write: interval }) },
    findings: [],
  }
}
