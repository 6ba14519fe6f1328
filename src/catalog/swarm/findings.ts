import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { FactRef } from '../../plan/step.ts'
import type { SwarmSpec, Topology } from '../../playbook/topology.ts'
import { settle } from '../accept.ts'
import { askNodes, askSwarm, members } from '../docker/swarmFacts.ts'
import { founder } from '../ucp/cluster.ts'
import { hostsToLeave } from '../ucp/leavers.ts'
import { pages as sharedPages } from '../ucp/pages.ts'
import { askSettings } from './facts.ts'
import { foreignSwarms } from './foreign.ts'
import { formerNames, namesakes, otherAddresses } from './identity.ts'
import { newcomers } from './newcomers.ts'
import { drained, haltedNodes, lastBridge } from './nodeFindings.ts'

export const pages: readonly RulePage[] = [
  {
    code: 'RB0813',
    title: 'The swarm was started with other settings than the playbook says',
    severity: 'error',
    acceptable: true,
    why: 'Address ranges and the port for the traffic of containers are set when a swarm is started. No command changes them later.',
    fix: 'Set the key to the current value shown in the message, or delete the key. Other settings need a new swarm: `runbook reset`, then apply, which stops all workloads of the current cluster.',
    sources: ['https://docs.docker.com/reference/cli/docker/swarm/init/'],
  },
]

/** Returns the facts to collect before planning, in addition to those that the steps' checks need. */
export function asks(topology: Topology): readonly FactRef[] {
  const { swarm } = topology
  if (!swarm) return []
  return [
    ...hostsToLeave(topology, swarm).map(askSwarm),
    ...swarm.managers.flatMap(host => [askNodes(host), ask(members, host), askSettings(host)]),
  ]
}

/** Compares the swarm found on the hosts with the playbook: membership, node identity and fixed settings. */
export function findings(topology: Topology, facts: Facts): readonly Finding[] {
  const { swarm } = topology
  if (!swarm) return []
  const primary = founder(swarm, facts)
  const stranded = lastBridge(topology, swarm, facts)
  return settle(
    topology,
    [...sharedPages, ...pages],
    [
      ...haltedNodes(topology, facts),
      // Foreign swarms can only be detected when one of the playbook's managers is already a manager.
      ...(stranded.length > 0 ? stranded : foreignSwarms(topology, swarm, primary, facts)),
      ...formerNames(swarm, facts),
      ...namesakes(topology, swarm, primary, facts),
      ...otherAddresses(topology, swarm, facts),
      ...drained(topology, swarm, facts),
      ...newcomers(topology, swarm, facts),
      ...otherSettings(swarm, facts),
    ],
  )
}

function otherSettings(swarm: SwarmSpec, facts: Facts): readonly Finding[] {
  const primary = founder(swarm, facts)
  const actual = answerTo(askSettings(primary), facts)
  if (!actual) return []
  const formatRanges = (ranges: readonly string[]): string => `[${[...ranges].sort().join(', ')}]`
  const { defaultAddrPool: pools, defaultAddrPoolMaskLength: length, dataPathPort: port } = swarm
  const settings = [
    ['defaultAddrPool', formatRanges(actual.pools), pools && formatRanges(pools)],
    ['defaultAddrPoolMaskLength', String(actual.subnetSize), length?.toString()],
    ['dataPathPort', String(actual.dataPathPort), port?.toString()],
  ] as const
  return settings
    .filter(([, current, wanted]) => wanted !== undefined && wanted !== current)
    .map(([key, current, wanted = '']) => ({
      code: 'RB0813',
      severity: 'error',
      message: `the swarm has ${key} ${current}, the playbook says ${wanted}`,
      path: ['swarm', key],
      host: primary,
      help: `write ${current}: it is set when a swarm is started, and never changed`,
    }))
}
