import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatInlineYaml } from '../../playbook/inlineYaml.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  formatDrillPhaseToDeclareDisaster,
  formatDrillHead,
  formatDrillPhasesOfFaultAndDetection,
} from './drillParts.ts'
import { type Ask, askChoice, buildKeyQuestion } from './questions.ts'
import {
  describeMemberFailures,
  describeMemberStop,
  describeServiceLoss,
  findServiceForDataLossDrill,
  findServiceForMemberStopDrill,
  formatMemberFailuresDrill,
  formatMemberStopDrill,
  formatServiceDrill,
} from './serviceDrill.ts'
import { findVolumeToLose, formatVolumeDrill } from './volumeDrill.ts'
import { formatSpareDrill, SPARE_DRILL_TITLE } from './spareDrill.ts'
import { canReset } from '../../procedures/reset/index.ts'

/** A failure that a generated drill can inject. `name` is also the name of the recovery procedure that repairs this failure. */
interface Scenario {
  readonly name: string
  readonly title: string
  /** The hosts on which the failure is injected. Empty if the cluster is too small to survive this failure. */
  readonly hosts: readonly string[]
  readonly fault: object
  /** True if the recovery removes the failed hosts from the cluster, so that the drill has to join them again afterwards. */
  readonly givesUp?: true
}

function listScenarios({ dtr, ucp, registry, loadBalancer }: Topology): readonly Scenario[] {
  const pickLast = (hosts: readonly string[] = [], least = 3) => (hosts.length < least ? [] : hosts.slice(-1))
  const pickMajority = (hosts: readonly string[] = []) =>
    hosts.length < 3 ? [] : hosts.slice(Math.floor(hosts.length / 2))
  const replicas = dtr?.replicas.map(({ host }) => host)
  const balancers = loadBalancer?.kind === 'external' ? [] : (loadBalancer?.hosts ?? [])
  const loss = { fault: { do: 'stop-engine' }, givesUp: true } as const
  return [
    {
      name: 'dtr-replica-loss',
      title: 'One registry replica stops',
      hosts: pickLast(replicas),
      fault: { do: 'stop-containers', match: 'dtr-' },
    },
    {
      name: 'dtr-majority-loss',
      title: 'The registry loses its quorum',
      hosts: pickMajority(replicas),
      ...loss,
    },
    { name: 'ucp-manager-loss', title: 'One manager is lost', hosts: pickLast(ucp?.managers), ...loss },
    {
      name: 'ucp-quorum-loss',
      title: 'The managers lose their quorum',
      hosts: pickMajority(ucp?.managers),
      ...loss,
    },
    {
      name: 'registry-member-loss',
      title: 'The registry stops on one of its hosts',
      hosts: pickLast(registry?.hosts, 2),
      fault: { do: 'stop-service' },
    },
    { name: 'lb-loss', title: 'The load balancers stop', hosts: balancers, fault: { do: 'stop-balancer' } },
  ].filter(({ hosts }) => hosts.length > 0 && (dtr ?? registry) !== undefined)
}

/**
 * Asks the user which failure to practise, and returns the YAML of a drill for that failure.
 * @param cluster the path of the playbook, relative to the drill file
 */
export async function askDrill(topology: Topology, cluster: string, ask: Ask): Promise<string> {
  const [scenarios, volume] = [listScenarios(topology), findVolumeToLose(topology)]
  const service = findServiceForDataLossDrill(topology)
  const toStop = findServiceForMemberStopDrill(topology)
  const toFail = service && service.members.length > service.needed ? service : undefined
  const canCopy = topology.backup !== undefined && canReset(topology)
  if (scenarios.length === 0 && !volume && !service && !toStop && !canCopy)
    throw new CommandError(
      'usage',
      `${topology.name} has no failure to practise. A drill needs one of these: a registry with a spare replica, a spare manager or a load balancer; a backed-up volume on a worker; a service with a client, and a backed-up folder or a spare member`,
      'add replicas or a backup to the playbook, or name another one: runbook new drill OTHER.yml',
    )
  const drills = [
    ...scenarios,
    ...(volume ? [{ name: 'volume-loss', title: volume.title }] : []),
    ...(service ? [{ name: 'service-loss', title: describeServiceLoss(service) }] : []),
    ...(toStop ? [{ name: 'member-stop', title: describeMemberStop(toStop) }] : []),
    ...(toFail ? [{ name: 'member-failures', title: describeMemberFailures(toFail) }] : []),
    ...(canCopy ? [{ name: 'backup', title: SPARE_DRILL_TITLE }] : []),
  ]
  const options = Object.fromEntries(drills.map(({ name, title }) => [name, { about: title }]))
  const chosen = await askChoice<string>(ask, 'scenario', 'Which failure do you want to practise?', options)
  const name = await ask('name', buildKeyQuestion('Name', chosen, 'name', "small letters, digits and '-'"))
  if (chosen === 'backup') return formatSpareDrill(name, cluster)
  if (volume && chosen === 'volume-loss') return formatVolumeDrill(volume, name, cluster)
  if (service && chosen === 'service-loss') return formatServiceDrill(service, name, cluster)
  if (toStop && chosen === 'member-stop') return formatMemberStopDrill(toStop, name, cluster)
  if (toFail && chosen === 'member-failures') return formatMemberFailuresDrill(toFail, name, cluster)
  const { title, hosts, fault, givesUp } = scenarios.find(({ name }) => name === chosen) as Scenario
  const recovery = givesUp
    ? `${formatDrillPhaseToDeclareDisaster(formatInlineYaml(`Declare ${hosts.join(' and ')} permanently lost?`))}
  - recover: ${formatInlineYaml({ recipe: chosen, on: { hosts } })}
  - failback: { recipe: site-rejoin }`
    : `  - recover: { recipe: ${chosen} }`
  return `${formatDrillHead(name, title, cluster)}
objectives:
  rto: { pull: 40m, push: 40m }
  rpo: { images: 5m }

guards:
  require: [quorums-full, canaries-good]
  maxDuration: 4h

phases:
  # The hosts undo the fault by themselves after \`undoAfter\`, even if this machine is gone.
${formatDrillPhasesOfFaultAndDetection({ ...fault, on: { hosts } })}
${recovery}
  - verify: { within: 20m, soak: 1m }
`
}
