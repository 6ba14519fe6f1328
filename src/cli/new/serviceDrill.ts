// Generates drills for the systemd services declared under `services:`. There are three scenarios: data loss on all hosts, one
// stopped instance, and a series of failures that `runbook apply` can repair.
import { formatInlineYaml } from '../../playbook/inlineYaml.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getDataFolder, listBackedUpServices } from '../../products/customServices/data.ts'
import { hasCommand, listCustomServices, type CustomService } from '../../products/customServices/declared.ts'
import {
  formatDrillPhaseToDeclareDisaster,
  formatDrillHead,
  formatDrillPhasesOfFaultAndDetection,
} from './drillParts.ts'

/**
 * Finds a service suitable for a data loss drill. The service must be backed up, and needs a data folder for the drill to delete
 * and a `client.read` command with which to detect the loss.
 */
export function findServiceForDataLossDrill(topology: Topology): CustomService | undefined {
  // Prefer services that are declared later, because they may depend on earlier services. For example, a database is declared
  // after the key-value store that holds its leader lock.
  const dependentsFirst = listBackedUpServices(topology).toReversed()
  return dependentsFirst.find(({ members }) =>
    members.every(member => getDataFolder(member) && member.commands['client.read']),
  )
}

/**
 * Finds a service suitable for a drill that stops one instance. The service must have more instances than it needs, and a
 * `client.read` command with which to detect an outage.
 */
export function findServiceForMemberStopDrill(topology: Topology): CustomService | undefined {
  const withSpareMember = listCustomServices(topology).filter(
    ({ members, needed }) => members.length > needed,
  )
  return withSpareMember.find(service => hasCommand(service, 'client.read'))
}

export const describeMemberStop = ({ name }: CustomService): string => `One member of ${name} stops`

export function formatMemberStopDrill(service: CustomService, name: string, cluster: string): string {
  const fault = { do: 'stop-service', unit: service.units[0], on: { host: service.members.at(-1)?.host } }
  return `${formatDrillHead(name, formatInlineYaml(describeMemberStop(service)), cluster)}
objectives:
  rto: { read: 1m }

canaries: ${formatInlineYaml({ service: service.name })}

# To practise the loss of all data, give the service's \`data\` a \`folder\` (for SQL, with \`live: true\`), and write a new drill.
phases:
  - fault:
      faults:
        - ${formatInlineYaml({ ...fault, undoAfter: '3h' })}
  - recover: { recipe: apply }
  - verify: { within: 10m, soak: 10s }
`
}

export const describeMemberFailures = ({ name }: CustomService): string =>
  `One member of ${name} loses its data, then each member stops in turn`

/**
 * Formats a drill in which a service's instances fail in several ways. This drill and the data loss drill together test all of
 * the service's commands, except `leader` and `handOver`.
 */
export function formatMemberFailuresDrill(service: CustomService, name: string, cluster: string): string {
  const [first, ...others] = service.members.map(({ host }) => host)
  const stop = { do: 'stop-service', unit: service.units[0] }
  return `${formatDrillHead(name, formatInlineYaml(describeMemberFailures(service)), cluster)}
objectives:
  rpo: { data: 0s }

canaries: ${formatInlineYaml({ service: service.name, from: others.at(-1) })}

phases:
  # The emptied member must join the others, and not found a second cluster.
${formatDrillPhasesOfFaultAndDetection({ do: 'lose-service', service: service.name, on: { host: first } })}
  - recover: { recipe: apply }
  - verify: { within: 10m, soak: 10s }
  # The first member misses some writes, so a cold start must not begin with it.
${formatDrillPhasesOfFaultAndDetection({ ...stop, on: { host: first } })}
${formatDrillPhasesOfFaultAndDetection({ ...stop, on: { hosts: others } })}
  - recover: { recipe: apply }
  - verify: { within: 10m, soak: 10s }
`
}

export const describeServiceLoss = ({ name }: CustomService): string =>
  `${name} loses its data on all members`

export function formatServiceDrill(service: CustomService, name: string, cluster: string): string {
  const hosts = service.members.map(({ host }) => host)
  const fault = { do: 'lose-service', service: service.name, on: { hosts } }
  return `${formatDrillHead(name, formatInlineYaml(describeServiceLoss(service)), cluster)}
objectives:
  rto: { read: 15m }
  rpo: { data: 1h }

canaries: ${formatInlineYaml({ service: service.name })}

phases:
  - backup: {}
  # The data is moved aside on each disk. What is written from the backup until now is only there.
${formatDrillPhasesOfFaultAndDetection(fault)}
${formatDrillPhaseToDeclareDisaster('Restore the service from its backup?')}
  - recover: { recipe: service-loss }
  - verify: { within: 10m, soak: 10s }
`
}
