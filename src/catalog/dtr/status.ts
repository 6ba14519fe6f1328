import { answerTo, type Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'

import type { StatusRow } from '../product.ts'
import { FRESH_SECONDS } from './clusterStatus.ts'
import { neededIn, type Part } from './containers.ts'
import { membersOf } from './members.ts'
import {
  askCluster,
  askPing,
  askReplica,
  askReports,
  askWebCertificate,
  donorOf,
  type Wanted,
  wantedOf,
} from './questions.ts'

/** One line a replica, one for the database as a whole. */
export function status(topology: Topology, facts: Facts): readonly StatusRow[] {
  const wanted = wantedOf(topology)
  if (!wanted) return []
  const rows: StatusRow[] = wanted.dtr.replicas.map((replica): StatusRow => {
    const row = { item: `DTR replica ${replica.id}`, host: replica.host }
    const seen = answerTo(askReplica(replica), facts)
    if (seen === undefined) return { ...row, state: 'unknown', detail: 'could not tell' }
    if (seen === null) return { ...row, state: 'absent', detail: 'not installed' }
    const own = seen[replica.id]
    if (!own) return { ...row, state: 'absent', detail: 'another replica is on this host' }
    const { version } = own
    if (!own.running) return { ...row, state: 'degraded', detail: `${version}: ${containersUp(own)}` }
    const ping = answerTo(askPing(replica), facts)
    if (ping === undefined)
      return { ...row, state: 'unknown', detail: `${version}: nobody could ask its _ping` }
    if (ping?.code === 200)
      return { ...row, state: 'ok', detail: `${version}${reportedAgo(wanted, replica.id, facts)}` }
    const answer = ping ? `${ping.code} ${ping.error}`.trimEnd() : 'refused'
    return { ...row, state: 'degraded', detail: `${version}: _ping ${answer}` }
  })
  const donor = donorOf(wanted, facts)
  rows.push(...certificateRows(wanted, facts))
  const seen = answerTo(askCluster(wanted, donor), facts)
  const row = { item: 'DTR database' }
  if (membersOf(wanted, facts).database === 'no-login')
    return [
      ...rows,
      { ...row, state: 'degraded', detail: 'has its majority; logins fail, so members cannot be listed' },
    ]
  if (seen === undefined) return [...rows, { ...row, state: 'unknown', detail: 'could not tell' }]
  if (seen === null) return [...rows, { ...row, state: 'absent', detail: 'no replica answers' }]
  if (seen.code !== undefined) return [...rows, { ...row, state: 'degraded', detail: `answers ${seen.code}` }]
  const bare = seen.ids.filter(id => seen.members[id]?.copies === false)
  const notes = [
    ...(bare.length > 0 ? [`tables without a copy on ${bare.join(', ')}`] : []),
    ...(seen.even ? ['even number of members'] : []),
    ...seen.issues,
  ]
  const detail = [`${seen.healthy} of ${seen.count} members healthy`, ...notes].join('; ')
  return [...rows, { ...row, state: seen.whole && !seen.even ? 'ok' : 'degraded', detail }]
}

/** Of those that a replica of its version has, which may be more than are there. */
function containersUp({ version, containers, up, half }: Part): string {
  if (!half) return `${up} of ${containers} containers up`
  return `${up} of ${neededIn(version).length} containers up; the others were never made or are gone`
}

/** ', reported itself 12 s ago': what a member says of itself is worth no more than it is new. */
function reportedAgo(wanted: Wanted, id: string, facts: Facts): string {
  const age = answerTo(askReports(wanted, donorOf(wanted, facts)), facts)?.[id]?.ageSeconds
  if (age === undefined || age === null) return ''
  return `, reported itself ${Math.max(0, age)} s ago${age > FRESH_SECONDS ? ', which is too long' : ''}`
}

/** All replicas serve one certificate: one line, and one more for each that serves another one. */
function certificateRows(wanted: Wanted, facts: Facts): readonly StatusRow[] {
  const ends = new Map<string, string>()
  for (const replica of wanted.dtr.replicas) {
    const endsAt = answerTo(askWebCertificate(replica), facts)?.expires
    if (endsAt !== undefined && !ends.has(endsAt)) ends.set(endsAt, replica.host)
  }
  return [...ends].map(([endsAt, host]) => ({
    item: 'DTR certificate',
    host,
    state: 'ok',
    detail: `ends ${endsAt.slice(0, 10)}`,
    endsAt,
  }))
}
