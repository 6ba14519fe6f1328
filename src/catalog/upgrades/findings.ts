import { answerTo, type Facts } from '../../plan/fact.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import { atLeast } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { askEngine, haltedAs } from '../docker/preflight.ts'
import { membersOf } from '../dtr/members.ts'
import { wantedOf } from '../dtr/questions.ts'
import { askPing, versionOn } from '../ucp/facts.ts'
import { climbOf, orderOf } from './climb.ts'
import { saying } from './rules.ts'

/** Codes of upgrades in which engine, UCP and registry take turns. */
export const pages: readonly RulePage[] = [
  {
    code: 'RB0815',
    title: 'No allowed order of upgrades leads to these versions',
    severity: 'error',
    acceptable: true,
    why: 'Engine, UCP and DTR are upgraded in turns, so that only versions run side by side that their manuals name together. Here each next upgrade would break a rule, which the message names.',
    fix: 'Often an engine between the old and the new one is missing: write it in docker.upgrade.through. If you accept the finding, all engines are upgraded first, then UCP, then DTR.',
    sources: [
      'https://docs.mirantis.com/mke4/3.9/release-notes/3-9-7/',
      'https://github.com/docker/docs/blob/master/ee/upgrade.md',
    ],
  },
  {
    code: 'RB0814',
    title: 'The cluster is not well enough for an upgrade in turns',
    severity: 'error',
    why: 'Engine, UCP and DTR are upgraded in turns here, each several times or between the others. The first of them wants every manager and every replica healthy, and what is broken is mended with the versions that run.',
    fix: 'Write the versions that run now, and apply: this mends what the message names. Then write the new versions again.',
    sources: ['https://github.com/docker/docs/blob/master/ee/ucp/admin/install/upgrade.md'],
  },
  {
    code: 'RB1145',
    title: 'MKE 3.8 can restart the containers of all workers at once',
    severity: 'warning',
    acceptable: true,
    why: 'MKE 3.8 brings Kubernetes 1.31, which computes the hash of a container differently and so restarts running ones. The vendor recommends upgrading workers in phases.',
    fix: 'Write `ucp.upgrade.workersAtOnce`: workers are then upgraded in waves of that size.',
    sources: ['https://docs.mirantis.com/mke/3.8/ops/upgrades-and-migrations/upgrade-mke.html'],
  },
]

/** Findings about the upgrades that lead from the running versions to the playbook's. */
export function findings(topology: Topology, facts: Facts): readonly Finding[] {
  return [...orderFindings(topology, facts), ...restartFindings(topology, facts)]
}

function restartFindings({ ucp }: Topology, facts: Facts): readonly Finding[] {
  if (!ucp || !atLeast(ucp.version, '3.8')) return []
  const older = ucp.workers.filter(host => !atLeast(versionOn(host, facts) ?? ucp.version, '3.8'))
  if (older.length < 2 || (ucp.upgrade?.workersAtOnce ?? Infinity) < older.length) return []
  return [
    {
      code: 'RB1145',
      severity: 'warning',
      message: `the upgrade to MKE 3.8 can restart the containers of all ${older.length} workers at the same time`,
      path: ['ucp', 'version'],
      help: 'write ucp.upgrade: {workersAtOnce: 1}',
    },
  ]
}

/** Obstacles to an upgrade in turns; none if each product can be upgraded in one go. */
function orderFindings(topology: Topology, facts: Facts): readonly Finding[] {
  const order = orderOf(topology, facts)
  if (order?.kind === 'blocked') {
    const { engine, ucp, dtr } = order.at
    const at = [`Docker Engine ${engine}`, `UCP ${ucp}`, ...(dtr === undefined ? [] : [`DTR ${dtr}`])]
    return [
      {
        code: 'RB0815',
        severity: 'error',
        message: `the way ends at ${at.join(', ')}: ${order.by.map(saying).join('; ')}`,
        path: ['ucp', 'version'],
        help: order.by.some(({ from, wants }) => [from[0], wants[0]].includes('engine'))
          ? 'name an engine that goes with both sides: docker.upgrade: {through: [{version: …, packages: […]}]}'
          : 'upgrade in parts: write versions between those that run and these',
      },
    ]
  }
  const ill = climbOf(topology, facts) ? unwell(topology, facts) : []
  if (ill.length === 0) return []
  return [
    {
      code: 'RB0814',
      severity: 'error',
      message: `engine, UCP and DTR are upgraded in turns, which wants all of them well: ${ill.join(', ')}`,
      path: ['ucp', 'version'],
      help: 'write the versions that run now, apply, then write these again',
    },
  ]
}

/** Members of the playbook that are there and not well. One that an upgrade left half way is no reason: the next one ends that. */
function unwell(topology: Topology, facts: Facts): readonly string[] {
  const { ucp } = topology
  if (!ucp) return []
  const there = [...ucp.managers, ...ucp.workers].filter(host => versionOn(host, facts) !== undefined)
  const off = [...ucp.managers, ...ucp.workers].filter(
    host =>
      answerTo(askEngine(topology, host), facts)?.running === false || haltedAs(facts, host) !== undefined,
  )
  const isMixed = new Set(there.map(host => versionOn(host, facts))).size > 1
  const sick = ucp.managers.filter(
    host => there.includes(host) && answerTo(askPing(ucp, host), facts)?.healthy === false,
  )
  const wanted = wantedOf(topology)
  const census = wanted && membersOf(wanted, facts)
  return [
    ...off.map(host => `the engine of ${host} takes no part`),
    ...(isMixed ? [] : sick.filter(host => !off.includes(host)).map(host => `UCP on ${host} is not healthy`)),
    ...(census === undefined || census.mixed
      ? []
      : census.members
          .filter(one => one.state !== 'healthy')
          .map(one => `replica ${one.id} is ${one.state}`)),
  ]
}
