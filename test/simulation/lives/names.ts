import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { random } from '../faults/random.ts'
import { findBeginning, shareBeginnings } from './beginnings.ts'
import { drawEvent } from './draw.ts'
import { findKind, type Kind, kinds } from './kinds.ts'
import { type Life, playLife } from './life.ts'
import { shrink } from './shrink.ts'

/** A life is named by the title of a known life, by 'KIND: EVENT; EVENT', or by 'KIND seed N with M events'. */

export const knownLives = parse(readFileSync(join(import.meta.dirname, 'known.yml'), 'utf8')) as {
  readonly [title: string]: readonly [life: string, expectations: string]
}

export const nameDrawnLife = (kind: string, seed: number, events: string): string =>
  `${kind} seed ${seed} with ${events} events`

/** Returns the first of a day's thousand seeds: 20270131000 for 31 January 2027. */
export const getSeedOfDay = (day: Date): number =>
  Number(day.toISOString().slice(0, 10).replaceAll('-', '')) * 1000

export const writeEvents = ({ kind, events }: Life): string => `${kind.name}: ${events.join('; ')}`

export function playNamedLife(name: string): Promise<Life> {
  const [, kindName = '', seed, least, most = least] =
    /^(\S+) seed (\d+) with (\d+)(?:-(\d+))? events$/.exec(name) ?? []
  if (seed !== undefined) return drawLife(findKind(kindName), Number(seed), Number(least), Number(most))
  const [kind, ...events] = listKindAndEvents(name)
  const expectations = knownLives[name]?.[1].split('; ')
  return playLife(findKind(kind), (_, index) => events[index], expectations, findBeginning(kind, events))
}

function listKindAndEvents(name: string): readonly [kind: string, ...events: string[]] {
  const text = knownLives[name]?.[0] ?? name
  const [, kind = text, list = ''] = /^([\w+-]+):\s*(.*)$/.exec(text) ?? []
  return [kind, ...list.split(/\s*;\s*/).filter(Boolean)]
}

/** Has these lives share their common beginnings. Returns them with similar ones side by side, which the caches favour. */
export function arrangeLives(names: Iterable<string>): readonly string[] {
  const lives = [...new Set(names)].map(name => ({ name, words: listKindAndEvents(name) }))
  lives.sort((a, b) => (a.words.join('; ') < b.words.join('; ') ? -1 : 1))
  shareBeginnings(lives.map(({ words }) => words))
  return lives.map(({ name }) => name)
}

/** Distance between the random seeds of one kind. It is fixed, so that a new kind changes no other life. */
const SEED_STRIDE = 4

function drawLife(kind: Kind, seed: number, leastEvents: number, mostEvents: number): Promise<Life> {
  const draw = random(seed * SEED_STRIDE + kinds.indexOf(findKind(kind.base)))
  const length = leastEvents + Math.floor(draw() * (mostEvents - leastEvents + 1))
  return playLife(kind, (site, index) => (index < length ? drawEvent(site, draw) : undefined))
}

export function getCpuSeconds(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6
}

/** Most faults need only the events since the cluster was last well, or those and the edits that were applied before. */
function listLikelyCauses({ events, wellAfter }: Life, faultAfter: number): readonly (readonly string[])[] {
  const since = wellAfter.findLast(count => count < faultAfter) ?? 0
  const recent = events.slice(since, faultAfter)
  const edits = events.slice(0, since).filter(event => /^(set|own-steps) /.test(event))
  const likely = since === 0 ? [] : [recent, [...edits, 'follow-advice', ...recent]]
  return faultAfter < events.length ? [...likely, events.slice(0, faultAfter)] : likely
}

/** Returns a life with the same fault, from which no event can be left out. */
export async function shortenLife(life: Life, fault: string, cpuSeconds: number): Promise<Life> {
  const deadline = getCpuSeconds() + cpuSeconds
  let shortest = life
  const findFailing = async (events: readonly string[]): Promise<readonly string[] | undefined> => {
    if (getCpuSeconds() > deadline) return undefined
    const shorter = await playLife(life.kind, (_, index) => events[index])
    return shorter.faults.has(fault) ? (shortest = shorter).events : undefined
  }
  for (const events of listLikelyCauses(life, life.faults.get(fault) ?? 0))
    if (await findFailing(events)) break
  await shrink(shortest.events, findFailing)
  return shortest
}
