import type { Facts } from '../../plan/fact.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { membersOf } from '../dtr/members.ts'
import { wantedOf } from '../dtr/questions.ts'
import { swarmIn } from '../swarm/swarmIn.ts'
import { nodesSeen } from '../ucp/leavers.ts'
import { seenAs } from './nodeState.ts'
import { haltedAs, swarmSays } from './preflight.ts'
import { outdated } from './upgrade.ts'

export const sparePage: RulePage = {
  code: 'RB0824',
  title: 'An engine upgrade would cost a group its majority',
  severity: 'error',
  why: 'An engine upgrade takes everything on its host down for minutes. A member of the group is already down, and one more could be one too many: everything must be healthy before an upgrade.',
  fix: 'Write the engine version that runs, apply until all members are healthy, then write the new version.',
  sources: ['https://github.com/docker/docs/commits/main/ee/upgrade.md'],
}

interface Voter {
  readonly host: HostName
  readonly isUp: boolean
}

/** Reports an engine upgrade that would cost the swarm or DTR its quorum because a member is already down. */
export function spareFindings(topology: Topology, facts: Facts): readonly Finding[] {
  const due = outdated(topology, facts)
  if (due.length === 0) return []
  const untold = untoldGroup(topology, facts, due)
  if (untold)
    return [
      {
        code: sparePage.code,
        severity: sparePage.severity,
        message: `${untold.host} cannot be spared for an engine upgrade: the ${untold.group} does not say who its members are, so it may have no majority`,
        path: ['docker', 'version'],
        host: untold.host,
        help: 'write the version that runs, apply until all are well, then write the new one',
      },
    ]
  const groups: readonly (readonly [string, readonly Voter[]])[] = [
    ['registry', replicas(topology, facts)],
    ['swarm', managers(topology, facts)],
  ]
  return groups.flatMap(([name, voters]) => {
    const up = voters.filter(one => one.isUp)
    const down = voters.filter(one => !one.isUp)
    const majority = Math.floor(voters.length / 2) + 1
    const host = due.find(one => up.some(voter => voter.host === one))
    if (down.length === 0 || host === undefined || up.length - 1 >= majority) return []
    return [
      {
        code: sparePage.code,
        severity: sparePage.severity,
        message: `${host} cannot be spared for an engine upgrade: ${up.length} of ${voters.length} members of the ${name} are up, ${down.map(one => one.host).join(', ')} not`,
        path: ['docker', 'version'],
        host,
        help: 'write the version that runs, apply until all are well, then write the new one',
      },
    ]
  })
}

/** Finds an outdated host whose swarm or DTR cluster exists but does not report its members. */
function untoldGroup(
  topology: Topology,
  facts: Facts,
  due: readonly HostName[],
): { readonly group: string; readonly host: HostName } | undefined {
  const managing = (swarmIn(topology)?.managers ?? []).filter(
    host => swarmSays(facts, host, 'manager') === true || haltedAs(facts, host),
  )
  const leads = managing.some(host => swarmSays(facts, host, 'quorum') === true)
  const wanted = wantedOf(topology)
  const census = wanted && membersOf(wanted, facts)
  const carrying =
    census?.database === 'told'
      ? []
      : (census?.carried ?? []).filter(one => one.containers > 0).map(one => one.host)
  for (const [group, hosts] of [['swarm', leads ? [] : managing] as const, ['registry', carrying] as const]) {
    const host = due.find(one => hosts.includes(one))
    if (host !== undefined) return { group, host }
  }
  return undefined
}

function replicas(topology: Topology, facts: Facts): readonly Voter[] {
  const wanted = wantedOf(topology)
  if (!wanted) return []
  return membersOf(wanted, facts).members.map(({ host, state, id }) => ({
    host: host ?? id,
    isUp: state === 'healthy',
  }))
}

function managers(topology: Topology, facts: Facts): readonly Voter[] {
  const spec = swarmIn(topology)
  if (!spec) return []
  return nodesSeen(spec, facts)
    .filter(node => node.role === 'manager')
    .map(node => {
      const host = node.hostname
      return { host, isUp: seenAs(node) === 'up' && haltedAs(facts, host) === undefined }
    })
}
