import { factsAfterChecksPass } from '../plan/assumeChecks.ts'
import type { ClusterOverview } from '../plan/clusterOverview.ts'
import type { Facts } from '../plan/fact.ts'
import { countQuorum } from '../plan/quorum.ts'
import type { Host, HostName, Voter } from '../plan/step.ts'
import { formatHostRanges } from './hostRanges.ts'
import { pluralize, truncate } from './layout.ts'
import { groupBy } from './lists.ts'
import { listPendingChanges } from './outline.ts'
import { listPendingSteps } from './overview.ts'
import type { PlanReport } from './planReport.ts'

/**
 * A cluster diagram made of groups of boxes: the load balancer (`front`), groups of hosts (`zones`) and the storage. Arrows lead
 * from the load balancer to each zone with `isServed`, and from each zone with `usesStorage` to the storage.
 */
export interface Picture {
  readonly front?: Group
  readonly zones: readonly (Group & { readonly isServed: boolean; readonly usesStorage: boolean })[]
  readonly storage?: Group
}

export interface Group {
  readonly title: string
  readonly boxes: readonly Box[]
}

export interface Box {
  readonly name: string
  readonly details: readonly string[]
  /** Sets the colour of the box. The last entry of `details` gives the same information as text. */
  readonly tone?: Tone
}

export type Tone = 'changed' | 'added' | 'lost'
type Marks = ReadonlyMap<HostName, { readonly tone: Tone; readonly text: string }>
type PicturedHost = Pick<Host, 'name' | 'roles' | 'site'>

/** In a larger cluster, hosts that look the same share one box. */
const MAX_SINGLE_HOSTS = 20
const MAX_NAME_LENGTH = 60

/**
 * Builds the cluster diagram. Hosts are grouped by site, or by their roles and services if no host has a site. `overview` is
 * undefined for data that was saved by older runbook versions.
 */
export function buildPicture(
  hosts: readonly PicturedHost[],
  overview: ClusterOverview | undefined,
  marks: Marks = new Map(),
): Picture {
  const { balancer, storage, services = {} } = overview ?? {}
  const isBalancer = ({ name }: PicturedHost): boolean => balancer?.hosts.includes(name) === true
  const members = hosts.filter(host => !isBalancer(host) || host.roles.length > 1)
  const hasSites = members.some(({ site }) => site !== undefined)
  const listSite = ({ site }: PicturedHost) => (site === undefined ? [] : [`site ${site}`])
  const listRoles = ({ name, roles }: PicturedHost) => {
    const all = new Set([...roles, ...Object.keys(services).filter(one => services[one]?.includes(name))])
    return all.size === 0 ? [] : [[...all].join(', ')]
  }
  const listZone = hasSites ? listSite : listRoles
  const rest = members.some(host => listZone(host).length > 0) ? 'other hosts' : 'hosts'
  const getZone = (host: PicturedHost): string => listZone(host)[0] ?? rest
  const toBoxes = (group: readonly PicturedHost[], describe: typeof listSite): readonly Box[] => {
    const boxes = group.map((host): Box => {
      const mark = marks.get(host.name)
      const details = [...describe(host), ...(mark ? [mark.text] : [])]
      return { name: host.name, details, ...(mark && { tone: mark.tone }) }
    })
    return hosts.length > MAX_SINGLE_HOSTS ? mergeEqualBoxes(boxes) : boxes
  }
  const backends = new Set(balancer?.frontends.flatMap(frontend => frontend.backends))
  const frontends = (balancer?.frontends ?? []).map(({ name }) => ({ name, details: [] }))
  return {
    ...(balancer && {
      front: {
        title: `load balancer (${balancer.kind})`,
        boxes: [...frontends, ...toBoxes(hosts.filter(isBalancer), listSite)],
      },
    }),
    zones: groupBy(members, getZone).map(zone => ({
      title: getZone(zone[0]),
      boxes: toBoxes(zone, hasSites ? listRoles : () => []),
      isServed: zone.some(({ name }) => backends.has(name)),
      usesStorage: zone.some(({ name }) => storage?.users.includes(name)),
    })),
    ...(storage && {
      storage: { title: `storage (${storage.kind})`, boxes: [{ name: storage.location, details: [] }] },
    }),
  }
}

function mergeEqualBoxes(boxes: readonly Box[]): readonly Box[] {
  return groupBy(boxes, ({ details }) => details.join('\n')).map(same => ({
    ...same[0],
    name: truncate(formatHostRanges(same.map(({ name }) => name)), MAX_NAME_LENGTH),
    details: [pluralize(same.length, 'host'), ...same[0].details],
  }))
}

/** Builds a cluster diagram that highlights the hosts that the plan changes, adds or removes. */
export function buildPlanPicture(report: PlanReport): Picture {
  const { plan, facts } = report
  const pending = listPendingSteps(report)
  const marks = new Map<HostName, { tone: Tone; text: string }>()
  for (const steps of groupBy(listPendingChanges(report), ({ host }) => host))
    marks.set(steps[0].host, { tone: 'changed', text: `runs ${pluralize(steps.length, 'change')}` })
  const expectedFacts = factsAfterChecksPass(
    facts,
    pending.flatMap(({ goal, afterwards = [] }) => [...goal, ...afterwards]),
  )
  for (const { name, voters } of plan.quorums.toReversed())
    for (const voter of voters) {
      const [before, after] = [isMember(voter, facts), isMember(voter, expectedFacts)]
      if (after && !before) marks.set(voter.name, { tone: 'added', text: `joins ${name}` })
      if (before && !after) marks.set(voter.name, { tone: 'lost', text: `leaves ${name}` })
    }
  const unlisted = [...marks.keys()].filter(name => !Object.hasOwn(plan.hosts, name))
  const hosts = [...Object.values(plan.hosts), ...unlisted.sort().map(name => ({ name, roles: [] }))]
  return buildPicture(hosts, report.overview, marks)
}

function isMember(voter: Voter, facts: Facts): boolean {
  return countQuorum({ name: '', voters: [voter] }, facts).members === 1
}
