import { diagnoseColdStart } from '../../diagnosis/customServices.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { serviceFact } from '../../os/facts.ts'
import { NO_UNDO } from '../../os/steps.ts'
import { factQuery, type Facts } from '../../plan/fact.ts'
import type { Step, HostName } from '../../plan/step.ts'
import { withoutStrictness } from '../../plan/strictScript.ts'
import { buildColdStartOps } from '../../products/customServices/clusterOps.ts'
import { type CustomService, hasCommand } from '../../products/customServices/declared.ts'
import { buildHealthyCheck } from '../../products/customServices/facts.ts'
import { listHasIdChecks } from '../../products/customServices/identity.ts'
import { buildServiceStep } from './steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import { readServiceMembers } from '../../diagnosis/serviceRoster.ts'
import { listWanted } from '../../diagnosis/nextMove.ts'
import { listNewcomers } from '../../diagnosis/groups.ts'

/**
 * Lists the empty hosts that can join only after a fully stopped service is running again.
 * This matters when a new host replaces a lost host, because the service can change its member list only while it runs.
 */
export function listHostsToAddAfterColdStart(
  topology: Topology,
  service: CustomService,
  facts: Facts,
): readonly HostName[] {
  if (!hasCommand(service, 'members.add') || diagnoseColdStart(service, facts) !== 'due') return []
  const group = readServiceMembers(service, facts, topology)
  return listWanted(group, 'up', 'stopped').length > 0 && listNewcomers(group).length > 0
    ? listWanted(group, 'empty')
    : []
}

export function planColdStart(topology: Topology, service: CustomService, facts: Facts): readonly Step[] {
  const { name, units } = service
  const later = listHostsToAddAfterColdStart(topology, service, facts)
  const members = service.members.filter(({ host }) => !later.includes(host))
  const [first] = members
  if (!first || diagnoseColdStart(service, facts) !== 'due') return []
  const { position = '', bootstrap = '' } = first.commands
  const step = buildServiceStep(service, first.host, {
    kind: 'service.bootstrap',
    title: `Start ${name} on all members, beginning with the newest data`,
    notes: [
      `stops each member, and reads its data position with: ${position}`,
      `starts the first member with: ${withoutStrictness(bootstrap)}`,
    ],
    run: buildColdStartOps(service, members),
    goal: members.flatMap(member => [
      buildHealthyCheck(service, member),
      ...listHasIdChecks(service, member),
    ]),
    afterwards: members.flatMap(({ host }) =>
      units.map(unit => ({ ...factQuery(serviceFact, host, { name: unit }), is: { active: true } })),
    ),
    takes: { p50Seconds: 20 * members.length, p90Seconds: 120 * members.length },
    undo: NO_UNDO,
  })
  return [step]
}

export function checkColdStart(service: CustomService, facts: Facts): readonly Finding[] {
  if (diagnoseColdStart(service, facts) !== 'awaitsAnswers') return []
  const hosts = listWanted(readServiceMembers(service, facts), 'silent').join(', ')
  const message = `${service.name} cannot be started without ${hosts}, where the newest data may be`
  const help = `bring ${hosts} back. If that is impossible, edit the hosts of ${service.name}; any data that was only there is then lost`
  return [createFinding('RB1431', service.path, message, help)]
}
