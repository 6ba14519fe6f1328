import { createHash, randomBytes } from 'node:crypto'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { expect, it } from 'vitest'
import type { FileUpload, Step, Transfer } from '../../../src/plan/step.ts'
import type { Session } from '../../../src/hosts/session.ts'
import { exit } from '../../../src/os/exit.ts'
import { type Bytes, type Store, StoreError } from '../../../src/run/store.ts'
import { runTransferOp } from '../../../src/run/transfer.ts'
import { BLOCK_BYTES as BLOCK } from '../../../src/hosts/protocol/calls.ts'
import type { StepContext, UntimedEvent } from '../../../src/run/stepContext.ts'

const createContext = (runtime: object, session: object, more = {}) =>
  ({
    runtime: { redact: { text: (text: string) => text }, ...runtime },
    sessions: { to: () => Promise.resolve(session) },
    record: () => undefined,
    unlessBroken: <T>(doing: Promise<T>) => doing,
    ...more,
  }) as unknown as StepContext

const createSender = (now: () => number) => ({
  clock: { now, passedMs: () => 0, sleep: () => Promise.resolve() },
  stream: () => Readable.from([]),
})

it('gives a large file its whole time though the clock is put forward meanwhile', async () => {
  let wallMs = 0
  const happened: UntimedEvent['kind'][] = []
  const take = () => {
    wallMs += 3_600_000
    return Promise.resolve(exit(0))
  }
  const record = ({ kind }: UntimedEvent) => void happened.push(kind)
  const runtime = createSender(() => wallMs)
  const context = createContext(runtime, { take }, { record })
  const op: FileUpload = {
    send: 'image',
    sha256: '',
    bytes: 100 * 1024 * 1024,
    to: '/srv/image',
    mode: '0644',
    timeoutSeconds: 600,
  }
  await runTransferOp({ id: 'send', host: 'h1' } as Step, op, 0, context)
  expect(happened).toEqual(['op-started', 'op-ended'])
})

it('sends only the rest of a file whose beginning came before the line broke, and all of one that it cannot be', async () => {
  const sent = async (there: number | undefined): Promise<readonly (readonly [number, number])[]> => {
    const taken: (readonly [number, number])[] = []
    const read = () =>
      Promise.resolve(there === undefined ? undefined : { size: there, bytes: new Uint8Array() })
    const take = (_: string, from: number, { length }: { readonly length: number }) => {
      taken.push([from, length])
      return Promise.resolve(exit(0))
    }
    const runtime = createSender(() => 0)
    const context = createContext(runtime, { read, take })
    const op: FileUpload = {
      ...{ send: 'image', sha256: '', bytes: 10 * BLOCK + 1, to: '/srv/image', mode: '0600' },
      ...{ timeoutSeconds: 600, continues: true },
    }
    await runTransferOp({ id: 'send', host: 'h1' } as Step, op, 0, context)
    return taken
  }
  expect(await sent(undefined)).toEqual([[0, 10 * BLOCK + 1]])
  expect(await sent(7 * BLOCK + 5)).toEqual([[7, 3 * BLOCK + 1]])
  expect(await sent(10 * BLOCK + 1)).toEqual([[10, 1]])
  expect(await sent(11 * BLOCK)).toEqual([[0, 10 * BLOCK + 1]])
})

it('downloads four pieces in each round trip, and stores them in order however they arrive', async () => {
  const file = randomBytes(12 * 1024 * 1024 + 5)
  const answers: (() => void)[] = []
  const piecesPerTrip: number[] = []
  const answerBackwards = (): void => {
    piecesPerTrip.push(answers.length)
    for (const answer of answers.splice(0).toReversed()) answer()
  }
  const read = async (_: string, from: number, blocks: number) => {
    if (answers.length === 0) setImmediate(answerBackwards)
    await new Promise<void>(resolve => answers.push(resolve))
    return { size: file.length, bytes: file.subarray(from * BLOCK, (from + blocks) * BLOCK) }
  }
  const stored = new Map<string, Buffer>()
  const put = async (name: string, bytes: Bytes) => {
    stored.set(name, await buffer(bytes))
    return { bytes: 0, sha256: '' }
  }
  const context = createContext({ clock: { now: () => 0 }, openStore: () => ({ put }) }, { read })
  const op = { keep: '/spool/swarm.tar', as: 'swarm.tar', store: { directory: 'sets' }, timeoutSeconds: 600 }
  await runTransferOp({ id: 'keep', host: 'h1' } as Step, op, 0, context)
  expect(stored.get('swarm.tar')?.equals(file)).toBe(true)
  expect(piecesPerTrip).toEqual([1, 4, 4, 4])
})

/** A store with one archive, a host with one file, and a clock on which each look takes 13 hours. */
function createTransferStage(archive: Buffer, recorded = archive) {
  const sha256 = createHash('sha256').update(recorded).digest('hex')
  const texts = new Map([
    ['set/a.tar.record.json', JSON.stringify({ format: 'runbook.kept/1', bytes: recorded.length, sha256 })],
  ])
  const state = {
    onHost: Buffer.alloc(0),
    largest: 0,
    downloads: 0,
    passedMs: 0,
    expected: 0 as number | undefined,
  }
  const store: Pick<Store, 'get' | 'put' | 'text'> = {
    text: name => Promise.resolve(texts.get(name)),
    get: () =>
      Readable.from([archive.subarray(0, 9), archive.subarray(9)]).once('end', () => state.downloads++),
    async put(name, bytes, expected) {
      texts.set(name, String(await buffer(bytes)))
      state.expected ||= await expected?.()
      return { bytes: 0, sha256: '' }
    },
  }
  const session: Pick<Session, 'read' | 'take' | 'stream' | 'probe'> = {
    read: () => Promise.resolve({ size: state.onHost.length, bytes: state.onHost }),
    take(_, from, bytes) {
      state.onHost = Buffer.concat([state.onHost.subarray(0, from * BLOCK), bytes as Uint8Array])
      state.largest = Math.max(state.largest, state.onHost.length)
      return Promise.resolve(exit(0))
    },
    stream: (_, output) => Promise.resolve(exit(Number(!output.write('data')))),
    probe: () =>
      Promise.resolve([
        exit(
          0,
          'Filesystem 1024-blocks Used Available Capacity Mounted on\n/dev/sdb 3000000000 2000000000 1000000000 67% /data\n',
        ),
      ]),
  }
  const clock = { now: () => 0, passedMs: () => (state.passedMs += 13 * 3_600_000) }
  const stop = new AbortController().signal
  const context = createContext({ clock, openStore: () => store }, session, { stop })
  const run = (op: object) =>
    runTransferOp(
      { id: 's', host: 'h1' } as Step,
      { store: { directory: 'sets' }, timeoutSeconds: 43_200, ...op } as Transfer,
      0,
      context,
    )
  const fetch = (more = {}) => run({ fetch: 'set/a.tar', to: '/spool/a.tar', mode: '0600', sha256, ...more })
  return { state, texts, store, session, run, fetch }
}

it('does not end a download or an upload that moves, however long it takes', async () => {
  const { state, texts, run, fetch } = createTransferStage(Buffer.from('a long archive'))
  await fetch()
  await run({ keep: '/spool/a.tar', as: 'set/b.tar' })
  expect([String(state.onHost), texts.get('set/b.tar')]).toEqual(['a long archive', 'a long archive'])
})

it("provides for twice the host's data when it stores the output of a command", async () => {
  const { state, run } = createTransferStage(Buffer.alloc(0))
  await run({ capture: { argv: ['dump'] }, as: 'set/b.dump' })
  expect(state.expected).toBe(4_096_000_000_000)
})

it('reuses a downloaded file only while the host has all of it', async () => {
  const { state, fetch } = createTransferStage(Buffer.from('a long archive'))
  await fetch()
  await fetch({ reuses: true })
  expect(state.downloads).toBe(1)
  state.onHost = state.onHost.subarray(0, 5)
  await fetch({ reuses: true })
  expect([state.downloads, String(state.onHost)]).toEqual([2, 'a long archive'])
})

it('never gives a host all of a corrupt file, and notes the damage in the set', async () => {
  const size = 16 * 1024 * 1024
  const { state, texts, fetch } = createTransferStage(Buffer.alloc(size, 1), Buffer.alloc(size))
  await expect(fetch()).rejects.toMatchObject({ failure: { archive: 'corrupt', refused: true } })
  expect([state.largest, state.onHost.length]).toEqual([size / 2, 0])
  expect(texts.get('set/damage.json')).toContain('"a.tar": "set/a.tar is corrupt')
})

it('does not overwrite a note of damage that cannot be read', async () => {
  const { texts, store, fetch } = createTransferStage(Buffer.from('a torn archive'), Buffer.alloc(14))
  store.text = name =>
    name === 'set/damage.json'
      ? Promise.reject(new StoreError('timed out', ''))
      : Promise.resolve(texts.get(name))
  await expect(fetch()).rejects.toMatchObject({ failure: { archive: 'corrupt' } })
  expect(texts.has('set/damage.json')).toBe(false)
})

it('replaces a file of the same size that lies on the host, unless it may reuse it', async () => {
  const { state, fetch } = createTransferStage(Buffer.from('a long archive'))
  state.onHost = Buffer.from('an old archive')
  await fetch()
  expect(String(state.onHost)).toBe('a long archive')
})

it('notes no damage if the set was replaced since the plan, or the host takes no file', async () => {
  const { texts, session, fetch } = createTransferStage(Buffer.from('a long archive'))
  await expect
    .soft(fetch({ sha256: 'a'.repeat(64) }))
    .rejects.toMatchObject({ failure: { help: 'make a new plan' } })
  session.take = () => Promise.resolve(exit(1))
  await expect.soft(fetch()).rejects.toMatchObject({ failure: { why: 'interrupted' } })
  expect(texts.has('set/damage.json')).toBe(false)
})

it('stores no file of which the host gives only the beginning', async () => {
  const { texts, session, run } = createTransferStage(Buffer.alloc(0))
  session.read = () => Promise.resolve({ size: 9, bytes: Buffer.alloc(5) })
  await expect(run({ keep: '/spool/a.tar', as: 'set/b.tar' })).rejects.toMatchObject({
    failure: { detail: expect.stringContaining('ended before its full size was read') as string },
  })
  expect(texts.has('set/b.tar.record.json')).toBe(false)
})
