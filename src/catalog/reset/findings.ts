import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { FactRef } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { settle } from '../accept.ts'
import { foreignSwarms } from '../swarm/foreign.ts'
import { namesakes } from '../swarm/identity.ts'
import { sectionOf, swarmIn } from '../swarm/swarmIn.ts'
import { pages } from '../ucp/pages.ts'
import { askNode, askPing } from '../ucp/facts.ts'
import { nodes, standing, unsureOf } from './plays.ts'
import { askNodes, askSwarm, services } from '../docker/swarmFacts.ts'

/** Returns the facts that decide how to uninstall, and whether the hosts belong to this cluster. */
export function questions(topology: Topology): readonly FactRef[] {
  const { ucp } = topology
  return [
    ...nodes(topology).map(askSwarm),
    ...(swarmIn(topology)?.managers ?? []).flatMap(host => [
      ask(services, host),
      askNodes(host),
      ...(ucp ? [askNode(host), askPing(ucp, host)] : []),
    ]),
  ]
}

/** Reports foreign swarms, unlisted nodes, managers in an unknown state, and services that a reset would stop. */
export function findings(topology: Topology, facts: Facts): readonly Finding[] {
  const { ucp } = topology
  const spec = swarmIn(topology)
  if (!spec) return []
  const help =
    'name them in the playbook, those that are gone for good under absent.nodes; or take them out of the swarm first'
  const unknownManagers = ucp ? unsureOf(ucp, facts) : []
  const manager = standing(spec, facts)
  const running = spec.managers.map(host => answerTo(ask(services, host), facts)).find(seen => seen) ?? []
  return settle(topology, pages, [
    ...foreignSwarms(topology, spec, manager, facts).map((finding): Finding =>
      finding.code === 'RB0840' ? finding : { ...finding, code: 'RB0835', severity: 'error', help },
    ),
    ...namesakes(topology, spec, manager, facts),
    ...(running.length > 0 ? [tenants(running, sectionOf(topology))] : []),
    ...unknownManagers.map((host): Finding => ({
      code: 'RB0836',
      severity: 'error',
      message: `could not tell whether ${host} can run UCP's uninstaller, and no other manager can`,
      path: ['ucp', 'managers'],
      host,
      help: 'see that its engine answers; or accept RB0836, and hosts are cleared one by one without the uninstaller',
    })),
  ])
}

const MOST_NAMES = 10

function tenants(names: readonly string[], section: ReturnType<typeof sectionOf>): Finding {
  const more = names.length > MOST_NAMES ? ` and ${names.length - MOST_NAMES} more` : ''
  return {
    code: 'RB0839',
    severity: 'warning',
    message: `services run on this swarm${section === 'ucp' ? " that are not UCP's" : ''}, and end with it: ${names.slice(0, MOST_NAMES).join(', ')}${more}`,
    path: [section],
    help: 'check with the owners of these services; their secrets, configs and networks are deleted too',
  }
}
