import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { dirname } from 'node:path'
import type { Target } from './wire.ts'
import { bodyOf, call, sleep } from './wire.ts'

/** A change of the document: the value at a path, or nothing there any more. */
export interface Write {
  readonly path: readonly string[]
  readonly value?: unknown
}

/** One store's view of the cluster. */
export interface StoreStatus {
  readonly id: string
  readonly version: number
  /** Whether a majority answers, so that reads and writes are possible. */
  readonly quorum: boolean
  readonly primary?: string
  readonly members: readonly MemberStatus[]
}

export interface MemberStatus {
  readonly id: string
  /** RethinkDB's words. */
  readonly state: 'ready' | 'backfilling' | 'disconnected' | 'waiting_for_quorum'
  readonly connected: boolean
  readonly since: string
}

/** What a product's store is besides the replication. */
export interface Place {
  /** Our own id among the members. */
  readonly own: string
  readonly file: string
  targetOf(id: string): Target
  /** Serves the requests of members and clients. */
  listen(answer: RequestListener): void
  /** Called with the document at the start and whenever a new one is taken over. */
  taken?(data: unknown): void
  /** The document as it is when `own` goes on alone. */
  alone?(data: unknown): unknown
  /** What else is changed when a member goes. */
  gone?(id: string): readonly Write[]
}

/** The document with its number and the replicas that keep it. */
interface Copy {
  readonly version: number
  readonly members: readonly string[]
  readonly data: unknown
}

interface Seen {
  readonly version: number
  readonly at: number
  readonly since: string
}

/** RethinkDB's own time limit for a heartbeat: a member that is silent for longer counts as gone. */
const freshMs = 10_000

// One store a process.
let place: Place
let own = ''
let record: Copy = { version: 0, members: [], data: undefined }
const peers = new Map<string, Seen>()
let queue: Promise<unknown> = Promise.resolve()

class NoQuorum extends Error {
  constructor() {
    super('cannot perform the operation: the majority of replicas cannot be reached')
  }
}

/**
 * Stands for a RethinkDB: a document kept by all replicas. A write is done when a majority has it; one replica at a time, the
 * smallest id that answers, gives the numbers. Not RethinkDB and no Raft: enough for what the bootstrapper and the health
 * endpoints show, see the lab's README.
 */
export function replicated(at: Place): void {
  place = at
  own = at.own
  if (existsSync(at.file)) record = JSON.parse(readFileSync(at.file, 'utf8')) as Copy
  at.taken?.(record.data)
  at.listen((message, response) => {
    answer(message, response).catch((error: unknown) => {
      response.writeHead(error instanceof NoQuorum ? 503 : 500, { 'content-type': 'application/json' })
      response.end(JSON.stringify({ message: error instanceof Error ? error.message : String(error) }))
    })
  })
  process.once('SIGTERM', () => process.exit(0))
  void watchPeers()
}

async function answer(message: IncomingMessage, response: ServerResponse): Promise<void> {
  const body = message.method === 'POST' ? (JSON.parse(await bodyOf(message)) as unknown) : undefined
  const say = (value: unknown, status = 200): void => {
    response.writeHead(status, { 'content-type': 'application/json' })
    response.end(JSON.stringify(value))
  }
  switch (message.url) {
    case '/version':
      say({ version: record.version })
      return
    case '/record':
      say(record)
      return
    case '/status':
      say(status())
      return
    case '/read':
      say(await read())
      return
    case '/write':
      say(await throughPrimary('/write', body, () => change(record.members, body as readonly Write[])))
      return
    case '/members': {
      const { add, remove } = body as { readonly add?: string; readonly remove?: string }
      say(
        await throughPrimary('/members', body, () => {
          const kept = record.members.filter(id => id !== remove && id !== add)
          const gone = remove === undefined ? [] : (place.gone?.(remove) ?? [])
          return change([...kept, ...(add === undefined ? [] : [add])].sort(), gone)
        }),
      )
      return
    }
    case '/load':
      accept(body as Copy)
      say({})
      return
    case '/force':
      accept({
        version: record.version + 1000,
        members: [own],
        data: place.alone?.(record.data) ?? record.data,
      })
      say({})
      return
    case '/replicate': {
      const given = body as Copy
      if (given.version <= record.version) say({ version: record.version }, 409)
      else {
        accept(given)
        say({})
      }
      return
    }
    default:
      say({ message: 'not found' }, 404)
  }
}

function accept(given: Copy): void {
  record = given
  mkdirSync(dirname(place.file), { recursive: true })
  writeFileSync(`${place.file}.new`, JSON.stringify(record))
  renameSync(`${place.file}.new`, place.file)
  for (const id of peers.keys()) if (!record.members.includes(id)) peers.delete(id)
  place.taken?.(record.data)
}

const others = (): readonly string[] => record.members.filter(id => id !== own)
const majority = (members: readonly string[]): number => Math.floor(members.length / 2) + 1

const asking = new Map<string, Promise<boolean>>()

/** One question at a time to each: those to a dead replica would pile up and hold up the look-ups of the others. */
function askVersion(id: string): Promise<boolean> {
  const asked = asking.get(id) ?? ask(id).finally(() => asking.delete(id))
  asking.set(id, asked)
  return asked
}

async function ask(id: string): Promise<boolean> {
  const found = await call(place.targetOf(id), '/version', { timeoutMs: 2500 }).catch(() => undefined)
  if (found?.status !== 200) return false
  const { version } = JSON.parse(found.text) as { readonly version: number }
  const before = peers.get(id)
  const since =
    before !== undefined && Date.now() - before.at < freshMs ? before.since : new Date().toISOString()
  peers.set(id, { version, at: Date.now(), since })
  return true
}

/** Who has answered lately, ourselves included when we are a member; in the order in which they lead. */
function there(): readonly string[] {
  const now = Date.now()
  return record.members.filter(id => id === own || now - (peers.get(id)?.at ?? 0) < freshMs).sort()
}

/** Ends when so many of the works have ended well, or all have ended. */
function enough(works: readonly Promise<boolean>[], wanted: number): Promise<number> {
  return new Promise(resolve => {
    let [good, ended] = [0, 0]
    const settle = (well: boolean): void => {
      ended++
      if (well) good++
      if (good >= wanted || ended === works.length) resolve(good)
    }
    for (const work of works) void work.then(settle)
    if (works.length === 0 || wanted <= 0) resolve(good)
  })
}

/** Fetches the newest document when a peer has one. */
async function catchUp(): Promise<void> {
  const ahead = others()
    .map(id => ({ id, version: peers.get(id)?.version ?? 0 }))
    .filter(peer => peer.version > record.version)
    .sort((left, right) => right.version - left.version)
  const [best] = ahead
  if (best === undefined) return
  const found = await call(place.targetOf(best.id), '/record', { timeoutMs: 3000 }).catch(() => undefined)
  if (found?.status !== 200) return
  const given = JSON.parse(found.text) as Copy
  if (given.version > record.version) accept(given)
}

async function watchPeers(): Promise<void> {
  for (;;) {
    await Promise.race([Promise.all(others().map(askVersion)), sleep(1000)])
    await catchUp()
    await sleep(2000)
  }
}

/** Makes sure that a majority answers now and that we have its newest document. @throws NoQuorum */
async function quorum(): Promise<readonly string[]> {
  const mine = record.members.includes(own) ? 1 : 0
  const needed = majority(record.members) - mine
  if (record.members.length === 0 || (await enough(others().map(askVersion), needed)) < needed)
    throw new NoQuorum()
  await catchUp()
  return there()
}

async function read(): Promise<unknown> {
  await quorum()
  return record.data
}

async function throughPrimary(path: string, body: unknown, here: () => Promise<object>): Promise<object> {
  const [primary] = await quorum()
  if (primary === own || primary === undefined) return serially(here)
  const answered = await call(place.targetOf(primary), path, { body, timeoutMs: 6000 })
  if (answered.status !== 200) throw answered.status === 503 ? new NoQuorum() : new Error(answered.text)
  const { version } = JSON.parse(answered.text) as { readonly version: number }
  if (version > record.version) {
    peers.set(primary, {
      version,
      at: Date.now(),
      since: peers.get(primary)?.since ?? new Date().toISOString(),
    })
    await catchUp()
  }
  return JSON.parse(answered.text) as object
}

function serially<T>(work: () => Promise<T>): Promise<T> {
  const next = queue.then(work, work)
  queue = next.catch(() => undefined)
  return next
}

async function change(members: readonly string[], writes: readonly Write[]): Promise<object> {
  await quorum()
  const next: Copy = { version: record.version + 1, members, data: applied(record.data, writes) }
  const everybody = [...new Set([...members, ...record.members])].filter(id => id !== own)
  const sent = everybody.map(async id => {
    const found = await call(place.targetOf(id), '/replicate', { body: next, timeoutMs: 3000 }).catch(
      () => undefined,
    )
    return found?.status === 200 && members.includes(id)
  })
  const mine = members.includes(own) ? 1 : 0
  const needed = majority(members) - mine
  if ((await enough(sent, needed)) < needed) throw new NoQuorum()
  accept(next)
  return { version: next.version }
}

function applied(data: unknown, writes: readonly Write[]): unknown {
  const copy = structuredClone(data ?? {}) as Record<string, unknown>
  for (const { path, value } of writes) {
    let place = copy
    for (const name of path.slice(0, -1)) place = (place[name] ??= {}) as Record<string, unknown>
    const last = path.at(-1) ?? ''
    if (value === undefined) Reflect.deleteProperty(place, last)
    else place[last] = value
  }
  return copy
}

function status(): StoreStatus {
  const now = Date.now()
  const alive = there()
  const most = record.members.length > 0 && alive.length >= majority(record.members)
  const newest = Math.max(record.version, ...[...peers.values()].map(peer => peer.version))
  const started = new Date(now - process.uptime() * 1000).toISOString()
  const members = record.members.map((id): MemberStatus => {
    const observed = id === own ? { version: record.version, at: now, since: started } : peers.get(id)
    const connected = alive.includes(id)
    const behind = newest - (observed?.version ?? 0) > 20
    const words = most ? (behind ? 'backfilling' : 'ready') : 'waiting_for_quorum'
    return { id, state: connected ? words : 'disconnected', connected, since: observed?.since ?? started }
  })
  const primary = most ? alive[0] : undefined
  return {
    id: own,
    version: record.version,
    quorum: most,
    members,
    ...(primary === undefined ? {} : { primary }),
  }
}
