// The parts of a drill that concern the playbook's declared services.
import { createFinding, type Finding } from '../../findings/finding.ts'
import type { Drill, Phase } from '../../plan/drill.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { DrillFile } from '../../playbook/generated/drill.gen.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getDataFolder } from '../../products/ownServices/data.ts'
import { listOwnServices } from '../../products/ownServices/declared.ts'

interface Client {
  readonly service?: NonNullable<Drill['canaries']['service']>
  readonly every?: { readonly read: string; readonly write?: string }
  readonly findings: readonly Finding[]
}

/** Chooses the member whose client the drill uses: that of `canaries.from`, or else one that no fault strikes, if there is one. */
export function resolveServiceClient(
  { canaries = {} }: DrillFile,
  topology: Topology,
  phases: readonly Phase[],
): Client {
  const faults = phases.flatMap((phase, i) =>
    phase.kind === 'fault'
      ? phase.faults.map((fault, k) => ({ ...fault, path: ['phases', i, 'fault', 'faults', k] }))
      : [],
  )
  const services = listOwnServices(topology)
  const findings = faults.flatMap(({ do: kind, service, hosts, path }) => {
    const { members = [] } = services.find(({ name }) => name === service) ?? {}
    const stranger = hosts.find(
      host => !members.some(member => member.host === host && getDataFolder(member)),
    )
    if (kind !== 'lose-service' || stranger === undefined) return []
    const help = "'service' names one of the playbook's services, whose 'data' has 'copy' or 'folder'"
    return createFinding(
      'RB1420',
      path,
      `${stranger} has no data folder of a service '${service ?? ''}'`,
      help,
    )
  })
  if (canaries.service === undefined) return { findings }
  const usable = services.filter(({ members }) => members[0]?.commands['client.read'] !== undefined)
  const { name, members = [] } = usable.find(({ name }) => name === canaries.service) ?? {}
  const member =
    members.find(({ host }) => host === canaries.from) ??
    members.find(({ host }) => !faults.some(({ hosts }) => hosts.includes(host))) ??
    members[0]
  if (name === undefined || !member) {
    const help = suggestName(
      canaries.service,
      usable.map(({ name }) => name),
      "services with 'client'",
    )
    return {
      findings: [
        ...findings,
        createFinding(
          'RB1420',
          ['canaries', 'service'],
          `${topology.name} has no service '${canaries.service}' with a client`,
          help,
        ),
      ],
    }
  }
  const every = canaries.serviceEvery ?? '1s'
  return {
    service: { name, host: member.host },
    every: { read: every, ...(member.commands['client.write'] && { write: every }) },
    findings,
  }
}
