import { randomBytes } from 'node:crypto'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { expect, it } from 'vitest'
import type { FileUpload, Step } from '../../../src/plan/step.ts'
import type { Bytes } from '../../../src/run/store.ts'
import { runTransferOp } from '../../../src/run/transfer.ts'
import { BLOCK_BYTES as BLOCK } from '../../../src/hosts/protocol/calls.ts'
import type { StepContext, UntimedEvent } from '../../../src/run/stepContext.ts'

it('gives a large file its whole time though the clock is put forward meanwhile', async () => {
  let wallMs = 0
  const happened: UntimedEvent['kind'][] = []
  const context = {
    runtime: {
      clock: { now: () => wallMs, passedMs: () => 0, sleep: () => Promise.resolve() },
      redact: { text: (text: string) => text },
      stream: () => Readable.from([]),
    },
    sessions: {
      to: () =>
        Promise.resolve({
          take: () => {
            wallMs += 3_600_000
            return Promise.resolve({ code: 0, stdout: '', stderr: '' })
          },
        }),
    },
    record: ({ kind }: UntimedEvent) => void happened.push(kind),
    unlessBroken: <T>(doing: Promise<T>) => doing,
  } as unknown as StepContext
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
    const context = {
      runtime: {
        clock: { now: () => 0, passedMs: () => 0, sleep: () => Promise.resolve() },
        redact: { text: (text: string) => text },
        stream: () => Readable.from([]),
      },
      sessions: {
        to: () =>
          Promise.resolve({
            read: () =>
              Promise.resolve(there === undefined ? undefined : { size: there, bytes: new Uint8Array() }),
            take: (_: string, from: number, { length }: { readonly length: number }) => {
              taken.push([from, length])
              return Promise.resolve({ code: 0, stdout: '', stderr: '' })
            },
          }),
      },
      record: () => undefined,
      unlessBroken: <T>(doing: Promise<T>) => doing,
    } as unknown as StepContext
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
  const context = {
    runtime: {
      clock: { now: () => 0 },
      redact: { text: (text: string) => text },
      openStore: () => ({ put }),
    },
    sessions: { to: () => Promise.resolve({ read }) },
    record: () => undefined,
    unlessBroken: <T>(doing: Promise<T>) => doing,
  } as unknown as StepContext
  const op = { keep: '/spool/swarm.tar', as: 'swarm.tar', store: { directory: 'sets' }, timeoutSeconds: 600 }
  await runTransferOp({ id: 'keep', host: 'h1' } as Step, op, 0, context)
  expect(stored.get('swarm.tar')?.equals(file)).toBe(true)
  expect(piecesPerTrip).toEqual([1, 4, 4, 4])
})
