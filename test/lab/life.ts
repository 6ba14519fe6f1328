import { parseArgs } from 'node:util'
import { errorMessage } from '../../src/hosts/errors.ts'
import type { StatusReport } from '../../src/views/status.ts'
import { random } from '../simulation/faults/random.ts'
import { sleep } from './command.ts'
import { labDown } from './harness.ts'
import { lifeEvents } from './lifeEvents.ts'
import { cannotExitCode, whyNoLab } from './machine.ts'
import { RegistryClient, type Tally } from './registryClient.ts'
import { raiseExample, type Site } from './shipped.ts'

/**
 * The open registry as it ships lives through random events on real hosts, while a client pushes and pulls.
 * SIGTERM ends the life after the current event, with a report.
 *
 *     npm run suite lab/life -- --minutes 60 --seed 1 --every 120
 */
const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '60' },
    seed: { type: 'string', default: '1' },
    /** Seconds from one event to the next, unless the repair takes longer. */
    every: { type: 'string', default: '120' },
    /** The client's tries a second. Every fifth is a push. */
    rate: { type: 'string', default: '5' },
  },
})

const MOST_COMMANDS = 5
const failedEvents: string[] = []

/** Types the advice of `status` until it has none. @throws if that takes more than MOST_COMMANDS commands */
async function followAdvice(site: Site): Promise<void> {
  let [commands, lastOutput] = [0, '']
  for (let round = 0; round < 3 * MOST_COMMANDS; round++) {
    const { code, out, err } = await site.run(['status', site.file, '--json'])
    const report = out === '' ? undefined : (JSON.parse(out) as StatusReport)
    const hasEditToApply = code === 0 && report?.drift.length
    const advised = hasEditToApply ? [`runbook apply ${site.file}`] : (report?.next ?? [])
    // The preview of an overdue drill repairs nothing.
    const next = advised.filter(line => !line.startsWith('runbook drill '))
    if (code === 0 && next.length === 0) return
    const advice = next.find(line => !/^runbook (plan|explain) /.test(line))
    if (advice === undefined) {
      // Health checks and the shared address need a few seconds after a host is back.
      lastOutput = out + err
      await sleep(5_000)
      continue
    }
    if (++commands > MOST_COMMANDS) break
    const words = advice.split(' ').filter(word => word !== '--dry-run')
    const startMs = Date.now()
    const result = await site.run([...words.slice(1), '--yes'])
    console.log(
      `    $ ${words.join(' ')}   # exit ${result.code}, ${Math.round((Date.now() - startMs) / 1000)} s`,
    )
    lastOutput = result.out + result.err
    if (result.code !== 0) console.log(lastOutput.slice(-1500).replaceAll(/^/gm, '    | '))
  }
  throw new Error(`the advice leads nowhere:\n${lastOutput.slice(-3000)}`)
}

/** Runs one event while the client pushes and pulls. A failure is printed and counted, and the life goes on. */
async function playEvent(client: RegistryClient, name: string, work: () => Promise<unknown>, untilMs = 0) {
  console.log(`${new Date().toISOString().slice(11, 19)} ${name}`)
  const { pulls } = await client.during(name, async () => {
    await work().catch((error: unknown) => {
      failedEvents.push(name)
      console.log(`    FAILED: ${errorMessage(error)}`)
    })
    await sleep(Math.max(0, untilMs - Date.now()))
  })
  console.log(`    ${describePulls([pulls])}`)
}

/** Turns on every host and plugs in every cable, in case an event broke off halfway. */
async function endOutages({ lab }: Site): Promise<void> {
  await Promise.all(lab.hosts.filter(host => !host.on()).map(host => host.start()))
  for (const host of lab.hosts) await host.cable('in')
}

async function live(site: Site, client: RegistryClient): Promise<void> {
  const draw = random(Number(values.seed))
  const pick = <T>(items: readonly T[]): T => items[Math.floor(draw() * items.length)] as T
  let endMs = Date.now() + Number(values.minutes) * 60_000
  process.once('SIGTERM', () => (endMs = 0))
  let waiting: string[] = []
  await client.during('installed', () => sleep(3_000))
  while (Date.now() < endMs) {
    // No event comes again before all the others have happened.
    if (waiting.length === 0) waiting = Object.keys(lifeEvents)
    const name = pick(waiting)
    waiting = waiting.filter(other => other !== name)
    const work = async (): Promise<void> => {
      try {
        await lifeEvents[name]?.(site, pick)
      } catch (error) {
        await endOutages(site)
        throw error
      } finally {
        await followAdvice(site)
      }
    }
    await playEvent(client, name, work, Math.min(endMs, Date.now() + Number(values.every) * 1000))
  }
}

function describePulls(pulls: readonly Tally[]): string {
  const sum = (figure: 'failed' | 'tried'): number => pulls.reduce((all, tally) => all + tally[figure], 0)
  const gapSeconds = Math.max(0, ...pulls.map(tally => tally.longestGapSeconds))
  return `${sum('failed')} of ${sum('tried')} pulls failed; longest time without a pull ${gapSeconds.toFixed(1)} s`
}

/** Prints the figures of the life. Returns true if no event failed and every acknowledged image comes back. */
async function report(client: RegistryClient): Promise<boolean> {
  console.log(client.table())
  const lost = await client.findLost()
  for (const image of lost.slice(0, 10)) console.log(image)
  const figures = [
    `${failedEvents.length} of ${client.phases.length - 1} events failed`,
    `${lost.length} of ${client.acknowledged.length} images lost`,
    describePulls(client.phases.map(phase => phase.pulls)),
  ]
  console.log(figures.join('; '))
  return lost.length + failedEvents.length === 0
}

const reason = await whyNoLab()
if (reason !== undefined) {
  console.warn(`skipped: this machine cannot carry a lab: ${reason}`)
  process.exit(cannotExitCode)
}
try {
  const site = await raiseExample('registry-ha.yml', { release: 'bookworm' })
  const client = new RegistryClient(site, Number(values.rate))
  try {
    site.set('backup', { to: { directory: 'backups' }, keep: 1 })
    await followAdvice(site)
    await live(site, client)
  } finally {
    if (!(await report(client))) process.exitCode = 1
    site.discard()
  }
} finally {
  await labDown()
}
