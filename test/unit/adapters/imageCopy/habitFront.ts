import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import type { OpenImageRegistry } from '../../../../src/run/images.ts'
import { digestOf } from '../../products/registry/real.ts'
import { OCI_INDEX, type RealRegistry } from './real.ts'

export interface Call {
  readonly method: string
  readonly url: URL
  readonly body: Buffer
  readonly authorization: string | undefined
  /** The parts of a path below /v2/, such as 'team/app', 'manifests' and '1.0'. */
  readonly repository: string
  readonly kind: string
  readonly reference: string
  /** Passes the request on to the real registry. */
  readonly pass: () => Promise<Response>
}

/** Answers a request as some vendor would. Without an answer, the request is passed on. */
export type Habit = (call: Call) => Response | false | undefined | Promise<Response | false | undefined>

export const reply = (status: number, body?: object, headers: Record<string, string> = {}): Response =>
  new Response(body && JSON.stringify(body), { status, headers })

/** Starts a proxy that gives a real registry a vendor's habit. */
export async function startFront(registry: RealRegistry, habit: Habit = () => false) {
  const seen: string[] = []
  const server = createServer((message, response) => {
    const serve = async (): Promise<void> => {
      const { method = '', url: path = '', headers } = message
      seen.push(`${method} ${path}`)
      const url = new URL(path, `http://${headers.host ?? ''}`)
      const body = await buffer(message)
      const [, repository = '', kind = '', reference = ''] =
        /^\/v2\/(.+)\/(manifests|blobs\/uploads|blobs|tags|referrers)\/(.*)$/.exec(url.pathname) ?? []
      const passed = ['accept', 'content-type', 'content-range', 'range'].filter(name => name in headers)
      const pass = () =>
        fetch(registry.url + url.pathname + url.search, {
          method,
          headers: passed.map(name => [name, String(headers[name])]),
          ...(body.length > 0 && { body: new Uint8Array(body) }),
        })
      const { authorization } = headers
      const answer =
        (await habit({ method, url, body, authorization, repository, kind, reference, pass })) ||
        (await pass())
      const content = Buffer.from(await answer.arrayBuffer())
      response
        .writeHead(answer.status, { ...Object.fromEntries(answer.headers), connection: 'keep-alive' })
        .end(content)
    }
    serve().catch(() => response.destroy())
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  return {
    url: `http://127.0.0.1:${String((server.address() as AddressInfo).port)}`,
    seen,
    close: () => server.close().closeAllConnections(),
  }
}

/** Gives a registry the referrers API, with one referrer on each page. */
export function serveReferrers(): Habit {
  const lists = new Map<string, Map<string, object>>()
  return ({ method, url, body, repository, kind, reference }) => {
    if (kind === 'manifests' && method === 'PUT') {
      const { subject, mediaType, artifactType } = JSON.parse(body.toString()) as {
        subject?: { digest: string }
      } & Record<string, unknown>
      const [key, digest] = [`${repository}@${subject?.digest ?? ''}`, digestOf(body)]
      lists.set(
        key,
        (lists.get(key) ?? new Map<string, object>()).set(digest, {
          mediaType,
          digest,
          size: body.length,
          artifactType,
        }),
      )
    }
    if (kind !== 'referrers') return false
    const all = [...(lists.get(`${repository}@${reference}`)?.values() ?? [])]
    const page = Number(url.searchParams.get('page'))
    const link = page + 1 < all.length && { link: `<${url.pathname}?page=${page + 1}>; rel="next"` }
    return reply(200, { manifests: all.slice(page, page + 1) }, { 'content-type': OCI_INDEX, ...link })
  }
}

const login = { username: 'ann', password: 'secret' }

export const direct = ({ url }: RealRegistry): OpenImageRegistry => ({ url, members: [] })

/** A front for the running test, as a copy is given it. */
export async function open(registry: RealRegistry, habit?: Habit) {
  const { url, seen, close } = await startFront(registry, habit)
  onTestFinished(close)
  return { url, members: [], login, seen }
}
