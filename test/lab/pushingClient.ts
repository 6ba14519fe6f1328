import { createHash } from 'node:crypto'
import { Agent, request } from 'undici'
import { sleep } from './command.ts'

/** A registry as a client reaches it. No other address than that of `url` is contacted. */
export interface Route {
  readonly url: string
  /** Put before the name of each repository. */
  readonly prefix: string
  readonly password: string
  /** Absent for a registry that takes the password with every request. */
  readonly tokenQuery?: string
}

interface Image {
  readonly repository: string
  readonly tag: string
  readonly digest: string
}

/** A push is left out while so many are open. On a busy machine the rate falls, and the copy can still catch up. */
const MAX_OPEN = 12
const TOKEN_MS = 120_000
const MANIFEST_TYPE = 'application/vnd.docker.distribution.manifest.v2+json'

const digestOf = (data: string): string => `sha256:${createHash('sha256').update(data).digest('hex')}`

/** A client in this process that pushes small images at a steady rate, each with one try, over connections that stay open. */
export class PushingClient {
  /** Assign at any time. A push that has begun stays on its route. */
  route: Route
  readonly acknowledged: Image[] = []
  readonly repositories: readonly string[]
  private readonly pushesPerSecond: number
  private begun = 0
  private readonly tokens = new Map<string, Promise<string>>()
  // DTR is reached by address, and made its own certificate.
  private readonly dispatcher = new Agent({ connect: { rejectUnauthorized: false }, headersTimeout: 60_000 })

  /** `RUNBOOK_LAB_PUSHES` overrides the rate. A test takes long where images are pushed faster than they are copied. */
  constructor(route: Route, repositories: readonly string[], pushesPerSecond = 20) {
    this.route = route
    this.repositories = repositories
    this.pushesPerSecond = Number(process.env['RUNBOOK_LAB_PUSHES'] ?? pushesPerSecond)
  }

  /** Pushes while `work` runs and for two seconds more, and prints the rate that it reached. */
  async during(name: string, work: () => Promise<unknown>): Promise<void> {
    const [startMs, before] = [Date.now(), this.acknowledged.length]
    const open = new Set<Promise<unknown>>()
    const failures = new Map<string, number>()
    let [turns, tried] = [0, 0]
    const timer = setInterval(() => {
      for (; turns < ((Date.now() - startMs) * this.pushesPerSecond) / 1000; turns++) {
        if (open.size >= MAX_OPEN) continue
        tried++
        const push: Promise<unknown> = this.push(this.route)
          .catch((error: unknown) => failures.set(String(error), (failures.get(String(error)) ?? 0) + 1))
          .finally(() => open.delete(push))
        open.add(push)
      }
    }, 1000 / this.pushesPerSecond)
    try {
      await work()
      await sleep(2000)
    } finally {
      clearInterval(timer)
      const seconds = (Date.now() - startMs) / 1000
      await Promise.all(open)
      const failed = [...failures].map(([reason, count]) => `${String(count)} × ${reason}`).join(', ')
      console.info(
        `${name}: ${seconds.toFixed(0)} s, ${(tried / seconds).toFixed(1)} pushes a second tried, ${String(this.acknowledged.length - before)} acknowledged; not acknowledged: ${failed || 'none'}`,
      )
    }
  }

  /** Pulls every acknowledged image by its tag. Returns those whose manifest or layer is missing or has another digest. */
  async findLost(route: Route): Promise<readonly string[]> {
    const waiting = [...this.acknowledged]
    const lost: string[] = []
    const pull = async ({ repository, tag, digest }: Image): Promise<void> => {
      const { text } = await this.ask(route, repository, 'GET', `manifests/${tag}`, 200)
      if (digestOf(text) !== digest) throw new Error('another manifest')
      const { config } = JSON.parse(text) as { readonly config: { readonly digest: string } }
      const layer = await this.ask(route, repository, 'GET', `blobs/${config.digest}`, 200)
      if (digestOf(layer.text) !== config.digest) throw new Error('another layer')
    }
    const pullAll = async (): Promise<void> => {
      for (let image = waiting.pop(); image !== undefined; image = waiting.pop()) {
        const name = `${image.repository}:${image.tag}`
        await pull(image).catch((error: unknown) => lost.push(`${name}: ${String(error)}`))
      }
    }
    await Promise.all(Array.from({ length: 8 }, pullAll))
    console.info(
      `${route.url}: ${String(lost.length)} of ${String(this.acknowledged.length)} acknowledged images lost`,
    )
    return lost
  }

  private async push(route: Route): Promise<void> {
    const tag = String(++this.begun)
    const repository = this.repositories[this.begun % this.repositories.length] ?? ''
    const data = JSON.stringify({ repository, tag })
    const blob = { digest: digestOf(data), size: data.length }
    const manifest = JSON.stringify({
      schemaVersion: 2,
      mediaType: MANIFEST_TYPE,
      config: { mediaType: 'application/vnd.docker.container.image.v1+json', ...blob },
      layers: [{ mediaType: 'application/vnd.docker.image.rootfs.diff.tar.gzip', ...blob }],
    })
    const { location } = await this.ask(route, repository, 'POST', 'blobs/uploads/', 202)
    const upload = location.slice(location.indexOf('blobs/uploads/'))
    await this.ask(route, repository, 'PUT', `${upload}&digest=${blob.digest}`, 201, data)
    await this.ask(route, repository, 'PUT', `manifests/${tag}`, 201, manifest)
    this.acknowledged.push({ repository, tag, digest: digestOf(manifest) })
  }

  private async ask(
    route: Route,
    repository: string,
    method: string,
    path: string,
    expected: number,
    body?: string,
  ) {
    const name = `${route.prefix}${repository}`
    const headers = {
      authorization: await this.logIn(route, name),
      accept: MANIFEST_TYPE,
      'content-type': path.startsWith('manifests/') ? MANIFEST_TYPE : 'application/octet-stream',
    }
    const reply = await request(`${route.url}/v2/${name}/${path}`, {
      method,
      headers,
      body: body ?? null,
      dispatcher: this.dispatcher,
    })
    const text = await reply.body.text()
    if (reply.statusCode !== expected) throw new Error(`status ${String(reply.statusCode)}`)
    return { text, location: String(reply.headers['location']) }
  }

  private logIn({ url, password, tokenQuery }: Route, repository: string): Promise<string> {
    const authorization = `Basic ${Buffer.from(`admin:${password}`).toString('base64')}`
    if (tokenQuery === undefined) return Promise.resolve(authorization)
    const at = `${url}/auth/token?${tokenQuery}&scope=repository:${repository}:pull,push`
    const key = `${at} ${String(Math.floor(Date.now() / TOKEN_MS))}`
    const fetchToken = async (): Promise<string> => {
      const reply = await request(at, { headers: { authorization }, dispatcher: this.dispatcher })
      const { token } = (await reply.body.json()) as { readonly token?: string }
      if (token === undefined) throw new Error('no token')
      return `Bearer ${token}`
    }
    const token = this.tokens.get(key) ?? fetchToken()
    this.tokens.set(key, token)
    token.catch(() => this.tokens.delete(key))
    return token
  }
}
