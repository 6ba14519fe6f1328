import { fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { exits } from '../../../src/workflow/terminal/exit.ts'
import { random } from '../faults/random.ts'
import { drawEvent } from './draw.ts'
import { type Kind, kinds } from './kinds.ts'
import { knownLives } from './known.ts'
import { type Life, playLife, replayLife } from './life.ts'
import { shrink } from './shrink.ts'
import type { Screen } from './terminal.ts'
import { time } from './virtualTime.ts'

/** Plays lives of simulated clusters. README.md in this folder explains the options. */
const { values } = parseArgs({
  options: {
    lives: { type: 'string', default: '10' },
    events: { type: 'string', default: '30-100' },
    seed: { type: 'string', default: '1' },
    kind: { type: 'string' },
    known: { type: 'boolean' },
    replay: { type: 'string', multiple: true },
    screens: { type: 'boolean' },
    'no-shrink': { type: 'boolean' },
    'shrink-seconds': { type: 'string', default: 'Infinity' },
    'cpu-seconds': { type: 'string', default: 'Infinity' },
    until: { type: 'string' },
    /** Read by rewrite.mjs. */
    'no-cache': { type: 'boolean' },
    jobs: { type: 'string', default: '1' },
    /** Set for child processes: the index of this one. */
    share: { type: 'string' },
  },
})

type Counts = { [name: string]: number }

const counts: Counts = {}
const count = (name: string, by = 1): void => void (counts[name] = (counts[name] ?? 0) + by)
const faultsSeen = new Set<string>()
const jobs = Number(values.jobs)
const LIVES_PER_PROGRESS_LINE = 50

function getCpuSeconds(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1e6
}

function findKind(name: string): Kind {
  const kind = kinds.find(kind => kind.name === name)
  if (!kind) throw new Error(`there is no kind '${name}'; one of ${kinds.map(kind => kind.name).join(', ')}`)
  return kind
}

/** Plays a life that is written as 'KIND: EVENT; EVENT'. */
function replayText(text: string): Promise<Life> {
  const [, name = '', events = ''] = /^([\w-]+):\s*(.*)$/.exec(text) ?? []
  return replayLife(findKind(name), events.split(/\s*;\s*/).filter(Boolean))
}

function drawLife(kind: Kind, seed: number): Promise<Life> {
  const draw = random(seed * kinds.length + kinds.indexOf(kind))
  const [least = 0, most = least] = values.events.split('-').map(Number)
  const length = least + Math.floor(draw() * (most - least + 1))
  return playLife(kind, (site, index) => (index < length ? drawEvent(site, draw) : undefined))
}

function printStory({ events, screens, firstScreens }: Life): void {
  firstScreens.forEach((first, i) => {
    console.log(events[i] ?? '(the life ends: outages are repaired, and the operator follows the advice)')
    for (const { command, code, effects, seconds, text } of screens.slice(first, firstScreens[i + 1])) {
      console.log(`    $ ${command}   # exit ${code}, ${effects} effects, ${seconds} s`)
      if (values.screens) console.log(text.replaceAll(/^/gm, '    | '))
    }
  })
}

/** Describes a command that failed after five minutes or more, although nothing went wrong while it ran. */
function describeWaitInVain({ code, seconds, hadMishap, text }: Screen): string | undefined {
  if (code !== exits.failed || seconds < 300 || hadMishap) return undefined
  return `after ${seconds} s ${/^failed: .*/m.exec(text)?.[0] ?? 'a command failed'}`
}

/** Most faults need only the events since the cluster was last well, or those and the edits that were applied before. */
function listLikelyCauses({ events, wellAfter }: Life): readonly (readonly string[])[] {
  const recent = events.slice(wellAfter)
  const edits = events.slice(0, wellAfter).filter(event => event.startsWith('set '))
  return wellAfter === 0 ? [] : [recent, [...edits, 'follow-advice', ...recent]]
}

/** Counts a life. Prints a life that went wrong, shortened if it is the first with its fault. */
async function record(life: Life, label: string): Promise<void> {
  const { kind, violation } = life
  count(`lives of ${kind.name}`)
  count('events', life.events.length)
  count('commands', life.screens.length)
  count('mishaps', life.mishaps)
  for (const answer of life.answered) count(`times a person ${answer}`)
  for (const [index, screen] of life.screens.entries()) {
    const wait = describeWaitInVain(screen)
    if (wait === undefined) continue
    // A known life may stand for such a wait.
    count(label.startsWith('"') ? 'wrong' : 'long waits in vain')
    console.log(`slow ${kind.name} ${label}: ${wait}`)
    const events = life.events.slice(0, life.firstScreens.findLastIndex(first => first <= index) + 1)
    if (values.screens)
      console.log(`  events: ${events.join('; ')}\n${screen.text.replaceAll(/^/gm, '    | ')}`)
  }
  if (!violation) return
  count('wrong')
  const fault = `${violation.invariant}: ${violation.message}`
  console.log(`WRONG ${kind.name} ${label}, event ${life.events.length}: ${fault}`)
  const isToShorten = !values['no-shrink'] && values.replay === undefined && !faultsSeen.has(fault)
  faultsSeen.add(fault)
  const shown = isToShorten ? await shorten(life) : life
  if (shown.violation?.message !== violation.message) console.log(`  ends with: ${shown.violation?.message}`)
  if (values.replay === undefined)
    console.log(
      `  ${isToShorten ? 'shortest' : 'replay'}: npm run lives -- --replay '${kind.name}: ${shown.events.join('; ')}'`,
    )
  if (values.screens) printStory(shown)
}

/** Returns a life that breaks the same invariant, and from which no event can be left out. */
async function shorten(life: Life): Promise<Life> {
  const { kind, violation } = life
  const deadline = getCpuSeconds() + Number(values['shrink-seconds'])
  let shortest = life
  const findFailing = async (events: readonly string[]): Promise<readonly string[] | undefined> => {
    if (getCpuSeconds() > deadline) return undefined
    const shorter = await replayLife(kind, events)
    return shorter.violation?.invariant === violation?.invariant ? (shortest = shorter).events : undefined
  }
  for (const events of listLikelyCauses(life)) if (await findFailing(events)) break
  await shrink(shortest.events, findFailing)
  return shortest
}

async function playShare(share: number): Promise<void> {
  time.takeOverProcess()
  // A simulated run would take a real signal for its own. Only a real signal comes with a number.
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.on(signal, (_: string, number?: number) => number !== undefined && process.exit(128 + number))
  if (values.replay !== undefined) {
    for (const text of values.replay) {
      console.log(text)
      const life = await replayText(text)
      await record(life, 'replayed')
      if (!values.screens || !life.violation) printStory(life)
    }
    return
  }
  const chosen = values.kind?.split(',').map(findKind) ?? kinds
  const seeds = Array.from({ length: Number(values.lives) }, (_, i) => Number(values.seed) + i)
  const lives = [
    ...Object.entries(values.known ? knownLives : {}).map(
      ([name, text]) => [`"${name}"`, () => replayText(text)] as const,
    ),
    ...seeds.flatMap(seed => chosen.map(kind => [`seed ${seed}`, () => drawLife(kind, seed)] as const)),
  ]
  // Each process gets lives of every kind, because the kinds differ in cost.
  const ownLives = lives.filter((_, i) => Math.floor(i / chosen.length) % jobs === share)
  for (const [index, [label, play]] of ownLives.entries()) {
    const life = await play()
    await record(life, label)
    if ((index + 1) % LIVES_PER_PROGRESS_LINE === 0)
      console.log(
        `played ${index + 1} of ${ownLives.length}, up to ${label}, in ${Math.round(getCpuSeconds())} s`,
      )
    const isFound = life.violation !== undefined && life.violation.invariant === values.until
    if (isFound || getCpuSeconds() >= Number(values['cpu-seconds'])) break
  }
}

function playInChild(share: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fork(fileURLToPath(import.meta.url), [...process.argv.slice(2), '--share', String(share)])
      .on('message', message => Object.entries(message as Counts).forEach(([name, by]) => count(name, by)))
      .on('close', code => (code === 0 ? resolve() : reject(new Error(`a child process ended with ${code}`))))
  })
}

if (values.share === undefined && jobs > 1)
  await Promise.all(Array.from({ length: jobs }, (_, i) => playInChild(i)))
else {
  await playShare(Number(values.share ?? 0))
  count('s of processor time', Math.round(getCpuSeconds()))
}
if (values.share === undefined) {
  const { wrong = 0, ...others } = counts
  const figures = Object.keys(others).sort()
  console.log(`${wrong} wrong; ${figures.map(name => `${counts[name]} ${name}`).join(', ')}`)
  process.exitCode = wrong === 0 ? 0 : 1
} else process.send?.(counts)
