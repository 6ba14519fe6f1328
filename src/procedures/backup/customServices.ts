import {
  explainMissingServiceData,
  doFollowersServeClients,
  listLeaders,
} from '../../diagnosis/customServices.ts'
import { compareClusters, explainDisagreement } from '../../diagnosis/serviceIdentity.ts'
import { createFinding } from '../../findings/finding.ts'
import { checkHolds } from '../../plan/check.ts'
import { type Facts, isBeforeFirstQuery } from '../../plan/fact.ts'
import type { Check, Step } from '../../plan/step.ts'
import { withoutStrictness } from '../../plan/strictScript.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { DataPart } from '../../products/backupSets/backupSet.ts'
import {
  buildDataCommand,
  listBackedUpServices,
  nameServiceData,
} from '../../products/customServices/data.ts'
import type { CustomService, ServiceMember } from '../../products/customServices/declared.ts'
import { buildHealthyCheck, buildServesCheck, healthQuery } from '../../products/customServices/facts.ts'
import { buildHandOverOps } from '../../products/customServices/handOver.ts'
import { identityQuery } from '../../products/customServices/identity.ts'
import { buildCaptureStep, type DataBackup, type BackupDestination } from './data.ts'

export function planServiceBackup(topology: Topology, facts: Facts, target: BackupDestination): DataBackup {
  const choices = listBackedUpServices(topology).map(service => ({
    service,
    member: chooseMemberToBackUp(service, facts),
  }))
  const sources = choices.flatMap(({ service, member }) => (member ? { service, member } : []))
  const servicesWithoutSource = choices.filter(({ member }) => !member).map(({ service }) => service)
  return {
    parts: sources.map(({ service, member }) => buildManifestEntry(service, member)),
    steps: sources.map(({ service, member }) => buildServiceStep(target, service, member, facts)),
    findings: servicesWithoutSource.map(service => {
      const why =
        explainMissingServiceData(service, facts) ?? explainDisagreement(compareClusters(service, facts))
      const message = `${service.name} cannot be backed up: it ${why ?? 'has no healthy member'}`
      return createFinding('RB1425', service.path, message, 'run `runbook status FILE` for the next step')
    }),
  }
}

/**
 * Chooses the host from which to back up a service. Prefers the leader, which has the newest data. If the backup has to stop the
 * service on that host, prefers a follower instead.
 */
function chooseMemberToBackUp(service: CustomService, facts: Facts): ServiceMember | undefined {
  if (explainMissingServiceData(service, facts) !== undefined) return undefined
  const { is: verdict, trustedHosts } = compareClusters(service, facts)
  const isHealthyAndTrusted = (member: ServiceMember): boolean =>
    (verdict === 'agreed' || trustedHosts.includes(member.host)) &&
    listBackupSourceChecks(service, member, facts).every(check => checkHolds(check, facts))
  const healthy = service.members.filter(member => isBeforeFirstQuery(facts) || isHealthyAndTrusted(member))
  const leaders = listLeaders(service, facts)
  const leader = healthy.find(({ host }) => leaders.includes(host))
  const follower = healthy.find(({ host }) => !leaders.includes(host))
  const backupStopsMember = service.data?.stop
  return (backupStopsMember ? follower : leader) ?? healthy[0]
}

/**
 * Lists the checks that a host is fit to back up a service from. The host must be healthy and belong to the right cluster.
 * If the service's followers normally serve clients, the host must be serving too.
 */
function listBackupSourceChecks(
  service: CustomService,
  member: ServiceMember,
  facts: Facts,
): readonly Check[] {
  const { notedId: id } = compareClusters(service, facts)
  const sameClusterChecks = id === undefined ? [] : [{ ...identityQuery(service, member), is: { id } }]
  const clientChecks = doFollowersServeClients(service, facts) ? [buildServesCheck(service, member)] : []
  return [buildHealthyCheck(service, member), ...sameClusterChecks, ...clientChecks]
}

function buildManifestEntry(service: CustomService, { host }: ServiceMember): DataPart {
  const { copy, count } = service.data ?? {}
  const part = { name: nameServiceData(service), host }
  return copy === undefined
    ? { ...part, file: `service-${service.name}.dump`, how: 'dump', unit: count ? 'rows' : 'bytes' }
    : { ...part, file: `service-${service.name}.tar`, how: 'copy', unit: 'files' }
}

function buildServiceStep(
  target: BackupDestination,
  service: CustomService,
  member: ServiceMember,
  facts: Facts,
): Step {
  const { 'data.dump': dump, 'data.count': count = '' } = member.commands
  const stop = service.data?.stop ? 'stop' : ''
  const command =
    dump === undefined
      ? buildDataCommand('copy', service, member, stop)
      : buildDataCommand('dump', service, member, target.folder, dump, count)
  const step = buildCaptureStep(target, buildManifestEntry(service, member), command)
  const healthy = [buildHealthyCheck(service, member)]
  const requires = listBackupSourceChecks(service, member, facts)
  if (stop === '')
    return { ...step, requires, ...(dump !== undefined && { notes: [withoutStrictness(dump)] }) }
  return {
    ...step,
    title: `${step.title}, which is stopped meanwhile`,
    during: [{ ...healthQuery(service, member), is: { healthy: false } }],
    run: [
      ...buildHandOverOps(service, member),
      ...step.run,
      { await: healthy, withinSeconds: service.withinSeconds },
    ],
    goal: [...step.goal, ...healthy],
    risk: 'interrupts',
  }
}
