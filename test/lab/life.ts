import { parseArgs } from 'node:util'
import type { StatusReport } from '../../src/views/status.ts'
import { random } from '../faults/random.ts'
import { sleep } from './command.ts'
import { labDown } from './harness.ts'
import { lifeEvents } from './lifeEvents.ts'
import { cannotExitCode, whyNoLab } from './machine.ts'
import { RegistryClient } from './registryClient.ts'
import { raiseExample, type Site } from './shipped.ts'

/**
 * The open registry as it ships lives through random events on real hosts, while a client pushes and pulls.
 *
 *     npm run test:lab:life -- --minutes 60 --seed 1 --every 120
 */
const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '60' },
    seed: { type: 'string', default: '1' },
    /** Seconds from one event to the next, unless the repair takes longer. */
    every: { type: 'string', default: '120' },
  },
})

const MOST_COMMANDS = 5

/** Types the advice of `status` until it has none. @throws if that takes more than MOST_COMMANDS commands */
async function followAdvice(site: Site): Promise<void> {
  let [commands, lastOutput] = [0, '']
  for (let round = 0; round < 3 * MOST_COMMANDS; round++) {
    const { code, out } = await site.run(['status', site.file, '--json'])
    // The preview of an overdue drill repairs nothing.
    const next = (JSON.parse(out) as StatusReport).next.filter(line => !line.startsWith('runbook drill '))
    if (code === 0 && next.length === 0) return
    const advice = next.find(line => !/^runbook (plan|explain) /.test(line))
    if (advice === undefined) {
      // Health checks and the shared address need a few seconds after a host is back.
      lastOutput = out
      await sleep(5_000)
      continue
    }
    if (++commands > MOST_COMMANDS) break
    const words = advice.split(' ').filter(word => word !== '--dry-run')
    const result = await site.run([...words.slice(1), '--yes'])
    console.log(`    $ ${words.join(' ')}   # exit ${result.code}`)
    lastOutput = result.out + result.err
  }
  throw new Error(`the advice leads nowhere:\n${lastOutput.slice(-3000)}`)
}

async function live(site: Site, client: RegistryClient): Promise<void> {
  const draw = random(Number(values.seed))
  const pick = <T>(items: readonly T[]): T => items[Math.floor(draw() * items.length)] as T
  const endMs = Date.now() + Number(values.minutes) * 60_000
  let waiting: string[] = []
  await client.during('installed', () => sleep(3_000))
  while (Date.now() < endMs) {
    // No event comes again before all the others have happened.
    if (waiting.length === 0) waiting = Object.keys(lifeEvents)
    const name = pick(waiting)
    waiting = waiting.filter(other => other !== name)
    console.log(name)
    const nextMs = Math.min(endMs, Date.now() + Number(values.every) * 1000)
    await client.during(name, async () => {
      await lifeEvents[name]?.(site, pick)
      await followAdvice(site)
      await sleep(Math.max(0, nextMs - Date.now()))
    })
  }
}

/** Prints the figures of the life. Returns the number of images that were acknowledged and do not come back. */
async function report(client: RegistryClient): Promise<number> {
  const lost = await client.findLost()
  const pulls = client.phases.map(phase => phase.pulls)
  const sum = (figure: 'failed' | 'tried'): number => pulls.reduce((all, tally) => all + tally[figure], 0)
  const gapSeconds = Math.max(0, ...pulls.map(tally => tally.longestGapSeconds))
  console.log([client.table(), '', ...lost.slice(0, 10)].join('\n'))
  console.log(
    `${lost.length} of ${client.acknowledged.length} images lost; ${sum('failed')} of ${sum('tried')} pulls failed; longest time without a pull ${gapSeconds.toFixed(1)} s`,
  )
  return lost.length
}

const reason = await whyNoLab()
if (reason !== undefined) {
  console.warn(`skipped: this machine cannot carry a lab: ${reason}`)
  process.exit(cannotExitCode)
}
try {
  const site = await raiseExample('registry-ha.yml')
  const client = new RegistryClient(site)
  try {
    site.set('backup', { to: { directory: 'backups' }, keep: 1 })
    await followAdvice(site)
    await live(site, client)
  } finally {
    if ((await report(client)) > 0) process.exitCode = 1
    site.discard()
  }
} finally {
  await labDown()
}
