import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { askEngine, swarmSays } from '../docker/preflight.ts'
import { membersOf } from '../dtr/members.ts'
import { wantedOf } from '../dtr/questions.ts'
import { type KnownSet, sets } from './facts.ts'
import { swarmIn } from '../swarm/swarmIn.ts'
import { versionOn } from '../ucp/facts.ts'

/** The state of the newest backup set that could be restored. */
export type Freshness =
  /** Complete, verified, and younger than `backup.maxAgeHours`. */
  | { readonly is: 'fresh'; readonly set: string; readonly ageSeconds: number }
  /** The newest usable set is older than `backup.maxAgeHours`. */
  | { readonly is: 'stale'; readonly set: string; readonly ageSeconds: number }
  /** The set was made with a version that no longer runs, so it cannot be restored. */
  | { readonly is: 'outdated'; readonly set: string; readonly of: string }
  /** Sets exist, but none is complete and verified. */
  | { readonly is: 'unverified'; readonly set: string }
  | { readonly is: 'none' }
  /** No manager answered. */
  | { readonly is: 'unknown' }

/** Maximum backup age if the playbook has no `backup` section. */
const DEFAULT_SECONDS = 24 * 3600

/** Queries every manager or registry member for its backup records, since any host may have missed a backup. */
export function asksFresh(topology: Topology) {
  return (swarmIn(topology)?.managers ?? topology.registry?.hosts ?? []).map(host => ask(sets, host))
}

/** Returns the backup records of all managers, newest first; undefined if no manager answered. */
function knownSets(topology: Topology, facts: Facts): readonly KnownSet[] | undefined {
  const answers = asksFresh(topology).flatMap(question => {
    const answer = answerTo(question, facts)
    return answer ? [answer] : []
  })
  return answers.length === 0 ? undefined : answers.flat().sort((a, b) => a.ageSeconds - b.ageSeconds)
}

const holdsRegistry = ({ parts }: KnownSet): boolean => parts?.includes('dtr') === true

/** Returns the name of the newest complete set that contains the DTR of the running swarm. */
export function registryKept(topology: Topology, facts: Facts): string | undefined {
  const swarms = (swarmIn(topology)?.managers ?? []).map(host => swarmSays(facts, host, 'clusterId'))
  return knownSets(topology, facts)?.find(
    record =>
      record.complete && holdsRegistry(record) && record.swarm !== undefined && swarms.includes(record.swarm),
  )?.set
}

/** Returns a version in the set that no longer runs, such as 'UCP 3.2.6'. A restore needs identical versions. */
function outdated(topology: Topology, facts: Facts, { versions }: KnownSet): string | undefined {
  const managers = swarmIn(topology)?.managers ?? []
  const wanted = wantedOf(topology)
  const running: readonly (readonly [name: string, key: string, now: readonly (string | undefined)[]])[] = [
    ['engine', 'engine', managers.map(host => answerTo(askEngine(topology, host), facts)?.version)],
    ['UCP', 'ucp', managers.map(host => versionOn(host, facts))],
    ['DTR', 'dtr', wanted ? membersOf(wanted, facts).carried.map(replica => replica.version) : []],
  ]
  return running.flatMap(([name, key, now]) => {
    const backedUpVersion = versions?.[key]
    const runningVersions = now.filter(Boolean)
    return backedUpVersion && runningVersions.length > 0 && !runningVersions.includes(backedUpVersion)
      ? [`${name} ${backedUpVersion}`]
      : []
  })[0]
}

/** Rates the newest complete and verified backup set. If the playbook has DTR, the set must include DTR. */
export function freshBackup(topology: Topology, facts: Facts): Freshness {
  const known = knownSets(topology, facts)
  if (known === undefined) return { is: 'unknown' }
  const all = known.filter(record => !record.restored)
  const [newest] = all
  if (newest === undefined) return { is: 'none' }
  const usable = all.find(
    record => record.complete && record.verified && (topology.dtr === undefined || holdsRegistry(record)),
  )
  if (usable === undefined) return { is: 'unverified', set: newest.set }
  const of = outdated(topology, facts, usable)
  if (of !== undefined) return { is: 'outdated', set: usable.set, of }
  const { ageSeconds, set } = usable
  const limit = topology.backup?.maxAgeSeconds ?? DEFAULT_SECONDS
  return { is: ageSeconds <= limit ? 'fresh' : 'stale', set, ageSeconds }
}
