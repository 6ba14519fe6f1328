import { request } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'

const WRITE_EVERY_MS = 50
/** A write fails if no member has acknowledged it after one try each, of this length. */
const TRY_MS = 1000

/** What a client saw while something went on. */
export interface Traffic {
  readonly writes: number
  readonly failed: number
  /** The longest time between two acknowledgements. */
  readonly longestGapMs: number
  /** The fewest members that answered at one moment. */
  readonly fewestUp: number
}

const encode = (text: string): string => Buffer.from(text).toString('base64')

/** A client on this machine that writes numbered keys through etcd's HTTP gateway. As etcd's own, it tries the next member. */
export class EtcdClient {
  readonly acknowledged: string[] = []
  readonly #addresses: readonly string[]
  readonly #countEveryMs: number
  #count = 0

  /** @param countEveryMs how often it asks which members are up */
  constructor(addresses: readonly string[], countEveryMs = WRITE_EVERY_MS) {
    this.#addresses = addresses
    this.#countEveryMs = countEveryMs
  }

  /** Writes 20 times a second while `work` runs, and prints what it saw. */
  async during(label: string, work: () => Promise<unknown>): Promise<Traffic> {
    const writes: Promise<number | undefined>[] = []
    const counts: Promise<number>[] = []
    const times = [Date.now()]
    const timers = [
      setInterval(() => writes.push(this.#write()), WRITE_EVERY_MS),
      setInterval(() => counts.push(this.#countUp()), this.#countEveryMs),
    ]
    await work()
      .then(() => sleep(1000))
      .finally(() => timers.forEach(clearInterval))
    const ends = await Promise.all(writes)
    times.push(...ends.filter(end => end !== undefined).sort((a, b) => a - b))
    const traffic = {
      writes: ends.length,
      failed: ends.filter(end => end === undefined).length,
      longestGapMs: Math.max(...times.map((time, i) => time - (times[i - 1] ?? time))),
      fewestUp: Math.min(...(await Promise.all(counts))),
    }
    console.info(`${label}: ${JSON.stringify(traffic)}`)
    return traffic
  }

  /** Lists those of the keys that a member lacks. */
  async findLost(keys: readonly string[] = this.acknowledged): Promise<readonly string[]> {
    const range = { key: encode('/client/'), range_end: encode('/client0'), keys_only: true }
    const answers = await Promise.all(
      this.#addresses.map(address => post(address, 'kv/range', range, 10_000)),
    )
    const stored = answers.map(text => {
      const { kvs = [] } = JSON.parse(text ?? '{}') as { kvs?: readonly { key: string }[] }
      return new Set(kvs.map(({ key }) => key))
    })
    return keys.filter(key => !stored.every(ofMember => ofMember.has(encode(key))))
  }

  /** Returns the time of the acknowledgement, if there was one. */
  async #write(): Promise<number | undefined> {
    const number = this.#count++
    const key = `/client/${number}`
    for (const turn of this.#addresses.keys()) {
      const address = this.#addresses[(number + turn) % this.#addresses.length] ?? ''
      if ((await post(address, 'kv/put', { key: encode(key), value: encode('x') }, TRY_MS)) === undefined)
        continue
      this.acknowledged.push(key)
      return Date.now()
    }
    return undefined
  }

  async #countUp(): Promise<number> {
    const answers = await Promise.all(
      this.#addresses.map(address => post(address, 'maintenance/status', {}, 3000)),
    )
    return answers.filter(answer => answer !== undefined).length
  }
}

/** Returns the body of an answer with status 200, or else undefined. */
function post(host: string, path: string, body: object, timeoutMs: number): Promise<string | undefined> {
  return new Promise(resolve => {
    const options = {
      host,
      port: 2379,
      path: `/v3/${path}`,
      method: 'POST',
      agent: false,
      signal: AbortSignal.timeout(timeoutMs),
    }
    request(options, response => {
      let text = ''
      response.on('data', (chunk: Buffer) => (text += chunk.toString()))
      response.on('close', () => resolve(response.complete && response.statusCode === 200 ? text : undefined))
    })
      .on('error', () => resolve(undefined))
      .end(JSON.stringify(body))
  })
}
