import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { sleep } from './command.ts'
import { openRegistryName, sharedAddress } from './layout.ts'
import { type Access, pullImage, pushImage } from './registryRequests.ts'
import type { Site } from './shipped.ts'

/** Pushes or pulls of one phase. Each has a single try. */
export interface Tally {
  readonly tried: number
  readonly failed: number
  /** The longest time without a success, be it for failures or for requests that hang. */
  readonly longestGapSeconds: number
  /** The number of failures by their reason. */
  readonly reasons: Readonly<Record<string, number>>
}

export interface Phase {
  readonly name: string
  readonly seconds: number
  readonly pushes: Tally
  readonly pulls: Tally
}

interface Attempt {
  readonly isPush: boolean
  readonly endedMs: number
  readonly failure?: string
}

/** Every fifth attempt is a push. */
const pushEvery = 5
/** A turn is left out while so many attempts are open, so that a registry that comes back is not overrun. Before the first image, all are pushes: then two. */
const mostOpen = 40
/** A phase goes on for so long after its work, to see the state that the work left. */
const afterwardsMs = 2000

/** A client on this machine, outside the cluster, that pushes and pulls through the balancers' address. */
export class RegistryClient {
  /** Assign to its members at any time: the next request uses them. */
  readonly access: Access
  /** The digests of all pushes that the registry acknowledged. */
  readonly acknowledged: string[] = []
  readonly phases: Phase[] = []
  /** Set to false for a client that only pulls what it has pushed so far. */
  isPushing = true
  private readonly everyMs: number

  /** Logs in as alice, and trusts the authority that the site has now. */
  constructor(site: Site, triesPerSecond = 20) {
    this.everyMs = 1000 / triesPerSecond
    this.access = {
      ...{ scheme: 'https', name: openRegistryName, address: sharedAddress(site.lab.layout), port: 443 },
      ca: readFileSync(join(site.directory, 'files/registry-ca.pem'), 'utf8'),
      user: 'alice',
      password: site.env.ALICE_PASSWORD,
    }
  }

  /** Pushes and pulls while `work` runs. The phase is recorded also when `work` throws. */
  async during(name: string, work: () => Promise<unknown>): Promise<Phase> {
    const beganMs = Date.now()
    const attempts: Promise<Attempt>[] = []
    let [open, turns] = [0, 0]
    const timer = setInterval(() => {
      // A timer that fires late makes up for the turns that it missed.
      for (; turns < (Date.now() - beganMs) / this.everyMs; turns++) {
        if (open >= (this.acknowledged.length === 0 ? 2 : mostOpen)) continue
        open++
        attempts.push(this.attempt(attempts.length).finally(() => open--))
      }
    }, this.everyMs)
    let phase: Phase
    try {
      await work()
      await sleep(afterwardsMs)
    } finally {
      clearInterval(timer)
      const endMs = Date.now()
      const ended = await Promise.all(attempts)
      const of = (isPush: boolean): Tally =>
        tally(
          ended.filter(attempt => attempt.isPush === isPush),
          beganMs,
          endMs,
        )
      phase = { name, seconds: (endMs - beganMs) / 1000, pushes: of(true), pulls: of(false) }
      this.phases.push(phase)
    }
    return phase
  }

  /** Pulls every image by its digest, and answers those that do not come in two tries. */
  async findLost(digests: readonly string[] = this.acknowledged): Promise<readonly string[]> {
    const waiting = [...digests]
    const lost: string[] = []
    const pullAll = async (): Promise<void> => {
      for (let digest = waiting.pop(); digest !== undefined; digest = waiting.pop()) {
        const pull = pullImage.bind(undefined, this.access, digest)
        await pull()
          .catch(pull)
          .catch((error: unknown) => lost.push(`${digest}: ${String(error)}`))
      }
    }
    await Promise.all(Array.from({ length: 6 }, pullAll))
    return lost
  }

  /** All phases as a table in Markdown. */
  table(): string {
    const rows = this.phases.map(({ name, seconds, pushes, pulls }) => {
      const reasons = Object.entries({ ...pushes.reasons, ...pulls.reasons }).map(
        ([reason, count]) => `${String(count)} × ${reason}`,
      )
      const rate = (pushes.tried + pulls.tried) / seconds
      return [
        name,
        seconds.toFixed(0),
        rate.toFixed(0),
        ...cells(pushes),
        ...cells(pulls),
        reasons.join('; '),
      ]
    })
    const head = [
      'phase',
      's',
      'tries a second',
      'pushes failed',
      'longest gap',
      'pulls failed',
      'longest gap',
      'reasons',
    ]
    return [head, head.map(() => '---'), ...rows].map(row => `| ${row.join(' | ')} |`).join('\n')
  }

  private async attempt(turn: number): Promise<Attempt> {
    const { acknowledged, access } = this
    // Every other pull wants the newest image, which a member may still remember as missing.
    const wanted = acknowledged.at(turn % 2 === 0 ? -1 : Math.floor(Math.random() * acknowledged.length))
    const isPush = wanted === undefined || (this.isPushing && turn % pushEvery === 0)
    try {
      if (isPush) acknowledged.push(await pushImage(access))
      else await pullImage(access, wanted)
      return { isPush, endedMs: Date.now() }
    } catch (error) {
      const failure = `${isPush ? 'push' : 'pull'}, ${(error as Error).message.split('\n')[0] ?? ''}`
      return { isPush, endedMs: Date.now(), failure }
    }
  }
}

const cells = ({ failed, tried, longestGapSeconds }: Tally): readonly string[] => [
  `${String(failed)} of ${String(tried)}`,
  `${longestGapSeconds.toFixed(1)} s`,
]

function tally(attempts: readonly Attempt[], beganMs: number, endMs: number): Tally {
  const reasons: Record<string, number> = {}
  for (const { failure } of attempts)
    if (failure !== undefined) reasons[failure] = (reasons[failure] ?? 0) + 1
  const good = attempts.filter(({ failure }) => failure === undefined)
  const times = [beganMs, ...good.map(({ endedMs }) => endedMs), endMs].sort((left, right) => left - right)
  const gaps = times.map((time, at) => time - (times[at - 1] ?? time))
  return {
    tried: attempts.length,
    failed: attempts.length - good.length,
    longestGapSeconds: gaps.reduce((longest, gap) => Math.max(longest, gap)) / 1000,
    reasons,
  }
}
