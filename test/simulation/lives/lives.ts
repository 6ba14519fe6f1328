import { fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { isInSlice, listCases } from './enumeration/cases.ts'
import { kinds } from './kinds.ts'
import type { Life } from './life.ts'
import { listChanges, type OpenList, readOpenList, withoutLongLives, writeOpenList } from './openList.ts'
import {
  arrangeLives,
  getCpuSeconds,
  getSeedOfDay,
  knownLives,
  nameDrawnLife,
  playNamedLife,
  shortenLife,
  writeEvents,
} from './names.ts'
import { describeEnding, findCommand, formatStory } from './story.ts'
import { time } from './virtualTime.ts'

/** Plays lives of simulated clusters. README.md in this folder explains the options. */
const { values } = parseArgs({
  options: {
    lives: { type: 'string', default: '10' },
    events: { type: 'string', default: '30-100' },
    seed: { type: 'string', default: '1' },
    kind: { type: 'string' },
    ci: { type: 'boolean' },
    short: { type: 'boolean' },
    update: { type: 'boolean' },
    replay: { type: 'string', multiple: true },
    story: { type: 'boolean' },
    screens: { type: 'boolean' },
    'no-shrink': { type: 'boolean' },
    'shrink-seconds': { type: 'string', default: 'Infinity' },
    'cpu-seconds': { type: 'string', default: 'Infinity' },
    /** Read by rewrite.mjs. */
    'no-cache': { type: 'boolean' },
    jobs: { type: 'string', default: '1' },
    /** Set for child processes: the index of this one. */
    share: { type: 'string' },
  },
})

/** The lives that `--ci` draws, unless it is `--short`. Their seeds are fixed, so that the open list can name them. */
const DRAWN_LIVES = kinds.flatMap(kind => [1, 2].map(seed => nameDrawnLife(kind.name, seed, '10')))
const FIRST_SEED = values.seed === 'today' ? getSeedOfDay(new Date()) : Number(values.seed)
const NEW_FAULTS = 'faults that are not in open.yml'
const LIVES_PER_PROGRESS_LINE = 50
/** A longer wait of a command that fails is counted. It need not break a rule, since it may have ended well. */
const LONG_WAIT_SECONDS = 60
const LONGEST_WAIT = 's the longest wait in vain'

type Counts = { [name: string]: number }

const counts: Counts = {}
const count = (name: string, by = 1): void =>
  void (counts[name] = name === LONGEST_WAIT ? Math.max(counts[name] ?? 0, by) : (counts[name] ?? 0) + by)
const shorten = (life: Life, fault: string): Promise<Life> =>
  shortenLife(life, fault, Number(values['shrink-seconds']))

/** Prints the long waits of failed commands, and counts the life once for each step at which they end. */
function countLongWaits(name: string, { story }: Life): void {
  const endings = new Set<string>()
  for (const { screen } of story) {
    if (!screen || screen.code === 0 || screen.hadMishap) continue
    const [seconds, ending] = [Math.round(screen.longestWaitSeconds), describeEnding(screen)]
    if (seconds <= LONG_WAIT_SECONDS) continue
    console.log(`WAITS ${name}: ${findCommand(screen.command)} waits ${seconds} s and ${ending}`)
    count(LONGEST_WAIT, seconds)
    endings.add(ending.replace(/^fails /, ''))
  }
  count(`wait in vain above ${LONG_WAIT_SECONDS} s`, Math.min(endings.size, 1))
  for (const ending of endings) count(`wait in vain ${ending}`)
}

/** Plays a life and counts it. Prints its faults, unless the open list is to tell which of them are news. */
async function play(name: string): Promise<Life> {
  const life = await playNamedLife(name)
  const isTold = values.story ?? values.screens ?? values.replay?.includes(name)
  count(`lives of ${life.kind.name}`)
  count('events', life.events.length)
  if (life.faults.size > 0) for (const figure of ['wrong', `wrong of ${life.kind.name}`]) count(figure)
  for (const rule of new Set([...life.faults.keys()].map(fault => fault.split(':')[0])))
    count(`break "${rule}"`)
  if (isTold) console.log(name)
  if (isTold) console.log(formatStory(life.story, values.screens === true))
  countLongWaits(name, life)
  if (isTold || !values.ci)
    for (const [fault, events] of life.faults) console.log(`WRONG ${name}, event ${events}: ${fault}`)
  return life
}

/** Plays CI's lives, and compares their faults with the open list. Returns true if the list is right, or was made so. */
async function playCiLives(): Promise<boolean> {
  const isShort = values.short && !values.update
  const cases = listCases()
  const beyondSlice = new Set(cases.flatMap(one => (isInSlice(one) ? [] : one.life)))
  const listed = isShort ? withoutLongLives(readOpenList(), beyondSlice) : readOpenList()
  const regular = [
    ...Object.keys(knownLives),
    ...cases.flatMap(one => (isInSlice(one) ? one.life : [])),
    ...(isShort ? [] : DRAWN_LIVES),
    ...[...listed.values()].flat(),
  ]
  const shortest = new Map([...listed].map(([fault, [name = '']]) => [fault, name]))
  const played = new Map<string, Life>()
  for (const name of arrangeLives([...regular, ...shortest.values(), ...(values.replay ?? [])])) {
    const life = await play(name)
    // The screens of all lives, with their plans, would take gigabytes.
    played.set(name, { ...life, story: [] })
    for (const [fault, events] of life.faults)
      if (!listed.get(fault)?.includes(name)) console.log(`WRONG ${name}, event ${events}: ${fault}`)
    if (played.size % LIVES_PER_PROGRESS_LINE === 0)
      console.log(`played ${played.size} in ${Math.round(getCpuSeconds())} s`)
  }
  const listShowing = (fault: string, names: Iterable<string>): string[] =>
    [...new Set(names)].filter(name => played.get(name)?.faults.has(fault))
  if (values.update) {
    for (const [fault, name] of shortest) if (!played.get(name)?.faults.has(fault)) shortest.delete(fault)
    // This loop also visits the lives that it adds: a shortened life may show a further fault.
    for (const fault of listFaults(played.values())) {
      if (shortest.has(fault)) continue
      const showing = [...played].filter(([, { faults }]) => faults.has(fault))
      const [name, life] = showing.reduce((a, b) => (b[1].events.length < a[1].events.length ? b : a))
      const short = fault.startsWith('title:') ? life : await shorten(life, fault)
      // A known life that is its own shortest form is played only once.
      const shortName =
        name in knownLives && short.events.length === life.events.length ? name : writeEvents(short)
      shortest.set(fault, shortName)
      if (!played.has(shortName)) played.set(shortName, short)
    }
  }
  const found: OpenList = new Map()
  for (const fault of listFaults(played.values())) {
    const names = listShowing(fault, [shortest.get(fault) ?? '', ...regular, ...shortest.values()])
    if (names.length > 0) found.set(fault, names)
  }
  const changes = listChanges(listed, found)
  console.log([...changes, `${found.size} open faults`].join('\n'))
  if (values.update) writeOpenList(found)
  else if (changes.length > 0)
    console.log(
      "The lives differ from open.yml: + is a new fault, - is mended. See one with --replay 'LIFE' --screens; --ci --update rewrites the list.",
    )
  return changes.length === 0 || values.update === true
}

function* listFaults(lives: Iterable<Life>): Iterable<string> {
  for (const { faults } of lives) yield* faults.keys()
}

/** Plays this process's share of the drawn lives, and shortens the first life with each fault. */
async function playDrawnLives(share: number): Promise<void> {
  const chosen = values.kind?.split(',') ?? kinds.map(({ name }) => name)
  const seeds = Array.from({ length: Number(values.lives) }, (_, i) => FIRST_SEED + i)
  const names = seeds
    .filter((_, i) => i % Number(values.jobs) === share)
    .flatMap(seed => chosen.map(kind => nameDrawnLife(kind, seed, values.events)))
  const knownFaults = new Set(readOpenList().keys())
  for (const [index, name] of names.entries()) {
    const life = await play(name)
    for (const [fault, events] of life.faults) {
      if (knownFaults.has(fault)) continue
      knownFaults.add(fault)
      count(NEW_FAULTS)
      const shown = values['no-shrink']
        ? { ...life, events: life.events.slice(0, events) }
        : await shorten(life, fault)
      console.log(`  not in open.yml: ${fault}\n    npm run lives -- --replay '${writeEvents(shown)}'`)
    }
    if ((index + 1) % LIVES_PER_PROGRESS_LINE === 0)
      console.log(`played ${index + 1} of ${names.length} in ${Math.round(getCpuSeconds())} s`)
    if (getCpuSeconds() >= Number(values['cpu-seconds'])) break
  }
}

function playInChild(share: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fork(fileURLToPath(import.meta.url), [
      ...process.argv.slice(2),
      `--seed=${FIRST_SEED}`,
      `--share=${share}`,
    ])
      .on('message', message => Object.entries(message as Counts).forEach(([name, by]) => count(name, by)))
      .on('close', code => (code === 0 ? resolve() : reject(new Error(`a child process ended with ${code}`))))
  })
}

let isListRight: boolean | undefined
if (values.share === undefined && !values.ci && !values.replay)
  console.log(`seeds ${FIRST_SEED} to ${FIRST_SEED + Number(values.lives) - 1}, with ${values.events} events`)
if (values.share === undefined && values.jobs !== '1' && !values.ci && !values.replay)
  await Promise.all(Array.from({ length: Number(values.jobs) }, (_, i) => playInChild(i)))
else {
  time.takeOverProcess()
  // A simulated run would take a real signal for its own. Only a real signal comes with a number.
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.on(signal, (_: string, number?: number) => number !== undefined && process.exit(128 + number))
  if (values.ci) isListRight = await playCiLives()
  else if (values.replay) for (const name of arrangeLives(values.replay)) await play(name)
  else await playDrawnLives(Number(values.share ?? 0))
  count('s of processor time', Math.round(getCpuSeconds()))
}
if (values.share === undefined) {
  const { wrong = 0, ...others } = counts
  const figures = Object.keys(others).sort()
  console.log(`${wrong} wrong; ${figures.map(name => `${counts[name]} ${name}`).join(', ')}`)
  process.exitCode = (isListRight ?? (values.replay ? wrong === 0 : !(NEW_FAULTS in counts))) ? 0 : 1
} else process.send?.(counts)
