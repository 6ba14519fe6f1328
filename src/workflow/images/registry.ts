import type { Readable } from 'node:stream'
import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import { type Door, doorOf, OWN_API, wordsOf } from './login.ts'
import { adviceOnRefusal, digestOf, type Manifest, MANIFEST_TYPES } from './manifest.ts'
import { type Call, type Reply, type WireOptions, wireTo } from './wire.ts'

/**
 * What copying needs of a registry, by the distribution API. `null` is *there is none*; whatever could not be told is thrown as RegistryError.
 * @see https://distribution.github.io/distribution/spec/api/
 */
export interface Registry {
  readonly host: string
  /** 'team/app' of all, page by page. */
  readonly repositories: () => AsyncIterable<string>
  /** Of a repository that nobody has pushed to: none. */
  readonly tags: (repository: string) => AsyncIterable<string>
  /** @param reference a tag or a digest */
  readonly digestOf: (repository: string, reference: string) => Promise<string | null>
  /** Its bytes have the digest that it names. */
  readonly manifest: (repository: string, digest: string) => Promise<Manifest | null>
  readonly put: (repository: string, reference: string, manifest: Manifest) => Promise<void>
  readonly hasBlob: (repository: string, digest: string) => Promise<boolean>
  readonly blob: (
    repository: string,
    digest: string,
  ) => Promise<{ readonly body: Readable; readonly bytes?: number } | null>
  /** Whether it would take a push now. Begins none. */
  readonly takesPushes: (repository: string) => Promise<boolean>
  /** Takes a blob over from another repository. False: it has to be sent. */
  readonly mount: (repository: string, digest: string, from: string) => Promise<boolean>
  /** The registry compares the digest. @param bytes how many there will be */
  readonly upload: (repository: string, digest: string, body: Readable, bytes?: number) => Promise<void>
  /** All pages of a document of its own API, each as JSON; the code where it is not 200. */
  readonly own: (path: string) => Promise<{ readonly pages: readonly unknown[] } | { readonly code: number }>
  /** Sees to it that a repository can be pushed to, where the registry wants to be told of it. */
  readonly prepare: (repository: string) => Promise<void>
  readonly close: () => Promise<void>
}

const PAGE = 500
/** An object store moves a large layer to its place before the registry answers. */
const STORED_MS = 900_000

/** @throws RegistryError when no member answers, or the login is not known */
export async function openRegistry(given: OpenImageRegistry, options: WireOptions): Promise<Registry> {
  const wire = await wireTo(given, options)
  const { host } = new URL(given.url)
  const door = doorOf(wire, given, options.clock)
  const asked = asker(door, host)
  try {
    const { reply } = await asked('all', { method: 'GET', at: '/v2/' }, [200])
    await reply.body.dump()
  } catch (error) {
    await wire.close()
    throw error
  }
  return {
    host,
    repositories: () =>
      given.repositories === undefined
        ? pages(asked, 'all', `/v2/_catalog?n=${String(PAGE)}`, 'repositories')
        : ownNames(asked, given.repositories),
    async *tags(repository) {
      // One that wants to be told of a repository lets nobody ask for the tags of another.
      if (given.repositories !== undefined && !(await knows(asked, given.repositories, repository))) return
      yield* pages(asked, `${repository} pull`, `/v2/${repository}/tags/list?n=${String(PAGE)}`, 'tags')
    },
    ...manifests(asked),
    ...blobs(asked),
    prepare: repository =>
      given.repositories === undefined ? Promise.resolve() : create(asked, given.repositories, repository),
    own: path => documents(door, path),
    close: () => wire.close(),
  }
}

/** @param good the codes that are an answer; any other is thrown with the registry's own words */
type Ask = (purpose: string, call: Call, good: readonly number[]) => Promise<{ readonly reply: Reply }>

function asker(door: Door, host: string): Ask {
  return async (purpose, call, good) => {
    const reply = await door.call(purpose, call)
    if (good.includes(reply.status)) return { reply }
    const said = wordsOf(await reply.body.text())
    const { pathname } = new URL(call.at, 'http://registry')
    throw new RegistryError(
      `${host} answers ${String(reply.status)} to ${call.method} ${pathname}${said === '' ? '' : `: ${said}`}`,
      helpFor(reply.status),
      { status: reply.status },
    )
  }
}

function helpFor(status: number): string {
  if (status === 401 || status === 403) return 'the user of its playbook needs the right to do that'
  if (status === 405) return 'it is read-only now, and refuses pushes'
  if (status === 429 || status >= 500) return 'its log says why; then give the same command again'
  return 'its log says more'
}

/** A page of what a registry gives in pieces. */
interface Page {
  readonly at: string
  readonly status: number
  readonly text: string
}

/** All pages, by the header Link, or by X-Next-Page-Start, which one product has instead. One that is named again would never end. */
async function* followed(get: (at: string) => Promise<Reply>, first: string): AsyncIterable<Page> {
  const seen = new Set<string>()
  for (let at: string | undefined = first; at !== undefined && !seen.has(at);) {
    seen.add(at)
    const reply: Reply = await get(at)
    yield { at, status: reply.status, text: await reply.body.text() }
    at = nextOf(reply.headers, at)
  }
}

async function* pages(ask: Ask, purpose: string, first: string, member: string): AsyncIterable<string> {
  const get = async (at: string): Promise<Reply> =>
    (await ask(purpose, { method: 'GET', at }, [200, 404])).reply
  for await (const { at, status, text } of followed(get, first)) {
    if (status === 404) return
    const names = listIn(text, member)
    if (names === undefined || !names.every(name => typeof name === 'string'))
      throw new RegistryError(`no list of ${member} came from ${at}`, 'look whether this is a registry', {
        isGeneral: true,
      })
    yield* names
  }
}

function listIn(text: string, member: string): readonly unknown[] | undefined {
  try {
    const list = (JSON.parse(text) as { readonly [name: string]: unknown })[member]
    // A repository without tags has null here.
    return list === null ? [] : Array.isArray(list) ? list : undefined
  } catch {
    return undefined
  }
}

function nextOf(headers: Headers, now: string): string | undefined {
  const [, link] = /<([^>]+)>\s*;[^,]*\brel="?next\b/i.exec(headers.get('link') ?? '') ?? []
  const here = new URL(now, 'http://registry')
  // Only the path counts: behind something that speaks TLS for it, a registry names the wrong scheme and host.
  if (link !== undefined) {
    const { pathname, search } = new URL(link, here)
    return `${pathname}${search}`
  }
  const start = headers.get('x-next-page-start')
  if (start === null || start === '') return undefined
  here.searchParams.set('pageStart', start)
  return `${here.pathname}${here.search}`
}

/** Repositories as an API of the registry's own lists them: by namespace and name. */
async function* ownNames(ask: Ask, path: string): AsyncIterable<string> {
  const get = async (at: string): Promise<Reply> => (await ask(OWN_API, { method: 'GET', at }, [200])).reply
  for await (const { at, text } of followed(get, `${path}?pageSize=${String(PAGE)}`)) {
    const list = listIn(text, 'repositories')
    if (list === undefined)
      throw new RegistryError(
        `no list of repositories came from ${at}`,
        'look whether this is the registry',
        {
          isGeneral: true,
        },
      )
    for (const one of list) {
      const { namespace, name } = one as { readonly namespace?: string; readonly name?: string }
      if (namespace !== undefined && name !== undefined) yield `${namespace}/${name}`
    }
  }
}

async function documents(door: Door, path: string): ReturnType<Registry['own']> {
  const found: unknown[] = []
  const get = (at: string): Promise<Reply> => door.call(OWN_API, { method: 'GET', at })
  for await (const { status, text } of followed(get, path)) {
    if (status !== 200) return { code: status }
    try {
      found.push(JSON.parse(text))
    } catch {
      return { code: 0 }
    }
  }
  return { pages: found }
}

async function knows(ask: Ask, path: string, repository: string): Promise<boolean> {
  const { reply } = await ask(OWN_API, { method: 'GET', at: `${path}/${repository}` }, [200, 404])
  await reply.body.dump()
  return reply.status === 200
}

async function create(ask: Ask, path: string, repository: string): Promise<void> {
  if (await knows(ask, path, repository)) return
  const [namespace = '', ...rest] = repository.split('/')
  const made = await ask(
    OWN_API,
    {
      method: 'POST',
      at: `${path}/${namespace}`,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ name: rest.join('/'), visibility: 'private' }),
    },
    [200, 201],
  )
  await made.reply.body.dump()
}

function manifests(ask: Ask): Pick<Registry, 'digestOf' | 'manifest' | 'put'> {
  const accept = MANIFEST_TYPES.join(', ')
  const get = async (repository: string, reference: string): Promise<Manifest | null> => {
    const call: Call = { method: 'GET', at: `/v2/${repository}/manifests/${reference}`, headers: { accept } }
    const { reply } = await ask(`${repository} pull`, call, [200, 404])
    if (reply.status === 404) {
      await reply.body.dump()
      return null
    }
    const bytes = Buffer.from(await reply.body.arrayBuffer())
    const type = reply.headers.get('content-type')?.split(';')[0]?.trim() ?? ''
    return { bytes, type, digest: reply.headers.get('docker-content-digest') ?? digestOf(bytes) }
  }
  return {
    async digestOf(repository, reference) {
      const call: Call = {
        method: 'HEAD',
        at: `/v2/${repository}/manifests/${reference}`,
        headers: { accept },
      }
      const { reply } = await ask(`${repository} pull`, call, [200, 404])
      await reply.body.dump()
      if (reply.status === 404) return null
      return reply.headers.get('docker-content-digest') ?? (await get(repository, reference))?.digest ?? null
    },
    manifest: get,
    async put(repository, reference, { bytes, type, digest }) {
      const call: Call = {
        method: 'PUT',
        at: `/v2/${repository}/manifests/${reference}`,
        headers: { 'content-type': type },
        body: bytes,
        // Registry 2 refuses these kinds with 500, and waiting would cost a minute for each image.
        ...(adviceOnRefusal({ bytes }) !== undefined && { waitMs: 2000 }),
      }
      const { reply } = await ask(`${repository} push`, call, [201])
      await reply.body.dump()
      const now = reply.headers.get('docker-content-digest') ?? digest
      if (now !== digest)
        throw new RegistryError(
          `${repository} ${reference} became ${now}, and was ${digest}`,
          'the registry has converted it; it cannot be kept as it was',
        )
    },
  }
}

function blobs(ask: Ask): Pick<Registry, 'hasBlob' | 'blob' | 'takesPushes' | 'mount' | 'upload'> {
  const begin = async (repository: string, query: string): Promise<Reply> => {
    const call: Call = { method: 'POST', at: `/v2/${repository}/blobs/uploads/${query}` }
    const { reply } = await ask(`${repository} push`, call, [201, 202])
    await reply.body.dump()
    return reply
  }
  /** Where an upload goes on: its path alone, for the same reason as above. */
  const place = ({ headers }: Reply): URL => new URL(headers.get('location') ?? '', 'http://registry')
  /** An upload that was begun and that nobody needs. Whether the registry forgets it now or later is all the same. */
  const forget = async (repository: string, begun: Reply): Promise<void> => {
    const { pathname, search } = place(begun)
    const call: Call = { method: 'DELETE', at: `${pathname}${search}` }
    await ask(`${repository} push`, call, [204]).then(
      ({ reply }) => reply.body.dump(),
      () => undefined,
    )
  }
  return {
    async takesPushes(repository) {
      try {
        await forget(repository, await begin(repository, ''))
        return true
      } catch (error) {
        if (error instanceof RegistryError && error.status === 405) return false
        throw error
      }
    },
    async hasBlob(repository, digest) {
      const call: Call = { method: 'HEAD', at: `/v2/${repository}/blobs/${digest}` }
      const { reply } = await ask(`${repository} pull`, call, [200, 307, 404])
      await reply.body.dump()
      return reply.status !== 404
    },
    async blob(repository, digest) {
      let at = `/v2/${repository}/blobs/${digest}`
      // An object store may be asked in the registry's place, and that may send on once more.
      for (let hops = 0; hops < 5; hops++) {
        const { reply } = await ask(`${repository} pull`, { method: 'GET', at }, [200, 302, 307, 308, 404])
        if (reply.status === 200) {
          const bytes = Number(reply.headers.get('content-length') ?? Number.NaN)
          return { body: reply.body, ...(Number.isInteger(bytes) && { bytes }) }
        }
        await reply.body.dump()
        if (reply.status === 404) return null
        at = reply.headers.get('location') ?? ''
      }
      throw new RegistryError(`${digest} of ${repository} is sent from place to place`, 'its log says more')
    },
    async mount(repository, digest, from) {
      const reply = await begin(repository, `?mount=${digest}&from=${encodeURIComponent(from)}`)
      if (reply.status === 201) return true
      await forget(repository, reply)
      return false
    },
    async upload(repository, digest, body, bytes) {
      const at = place(await begin(repository, ''))
      at.searchParams.set('digest', digest)
      const headers = {
        'content-type': 'application/octet-stream',
        ...(bytes !== undefined && { 'content-length': String(bytes) }),
      }
      const call: Call = {
        method: 'PUT',
        at: `${at.pathname}${at.search}`,
        headers,
        body,
        withinMs: STORED_MS,
      }
      const { reply } = await ask(`${repository} push`, call, [201])
      await reply.body.dump()
    },
  }
}
