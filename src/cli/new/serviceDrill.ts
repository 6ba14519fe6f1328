// The drill in which a declared service loses its data on all members.
import { formatInlineYaml } from '../../playbook/inlineYaml.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getDataFolder, listBackedUpServices } from '../../products/ownServices/data.ts'
import type { OwnService } from '../../products/ownServices/declared.ts'
import { writeDeclarePhase, writeDrillHead, writeFaultAndDetectPhases } from './drillParts.ts'

/** Finds a backed-up service that has a folder to lose, and a client that notices. */
export function findServiceToLose(topology: Topology): OwnService | undefined {
  return listBackedUpServices(topology).find(({ members }) =>
    members.every(member => getDataFolder(member) && member.commands['client.read']),
  )
}

export const describeServiceLoss = ({ name }: OwnService): string => `${name} loses its data on all members`

export function writeServiceDrill(service: OwnService, name: string, cluster: string): string {
  const hosts = service.members.map(({ host }) => host)
  const fault = { do: 'lose-service', service: service.name, on: { hosts } }
  return `${writeDrillHead(name, formatInlineYaml(describeServiceLoss(service)), cluster)}
objectives:
  rto: { read: 15m }
  rpo: { data: 1h }

canaries: ${formatInlineYaml({ service: service.name })}

phases:
  - backup: {}
  # The data is moved aside on each disk. What is written from the backup until now is only there.
${writeFaultAndDetectPhases(fault)}
${writeDeclarePhase('May the service go back to its backup?')}
  - recover: { recipe: service-loss }
  - verify: { within: 10m, soak: 10s }
`
}
