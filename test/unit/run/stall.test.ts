import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { openStore } from '../../../src/adapters/stores/open.ts'
import { Unreachable } from '../../../src/hosts/session.ts'
import { WORKING_LINE } from '../../../src/plan/progressLines.ts'
import { withStallLimit } from '../../../src/run/stall.ts'
import { type Bytes, type Store, type StoreWatcher, streamText } from '../../../src/run/store.ts'

const LIMIT_SECONDS = 1
const CUT_OFF = {
  message: 'the transfer of a was stopped: nothing was read or sent for 1 s',
  mayBeDone: false,
}
const never = new Promise<never>(() => undefined)

/** Uploads the bytes, while their command writes `line` to standard error ten times a second. */
function upload(open: (watcher: StoreWatcher) => Store, bytes: Bytes, line = '', log: string[] = []) {
  return withStallLimit(
    LIMIT_SECONDS,
    open,
    text => log.push(text),
    async ({ store, onErrorLine }) => {
      const timer = setInterval(() => onErrorLine?.(line), 100)
      await store.put('a', bytes).finally(() => clearInterval(timer))
    },
  )
}

const storeThat = (put: (bytes: Bytes) => Promise<unknown>) => () =>
  ({ put: (_: string, bytes: Bytes) => put(bytes) }) as unknown as Store

async function* printLate(): Bytes {
  await sleep(LIMIT_SECONDS * 1500)
  yield Buffer.from('dump')
}

describe('an upload with a stall limit', () => {
  it('waits for a silent command that works', async () => {
    await expect(upload(storeThat(buffer), printLate(), WORKING_LINE)).resolves.toBeUndefined()
  })

  it("ends a command that only reports its store's errors, and shows each once", async () => {
    const log: string[] = []
    await expect(upload(storeThat(buffer), printLate(), 'store error: refused', log)).rejects.toMatchObject(
      CUT_OFF,
    )
    expect(log).toEqual(['store error: refused'])
  })

  it('ends although its command works, if the store hangs', async () => {
    const hanging = storeThat(bytes =>
      bytes[Symbol.asyncIterator]()
        .next()
        .then(() => never),
    )
    await expect(upload(hanging, streamText('dump'), WORKING_LINE)).rejects.toMatchObject(CUT_OFF)
  })

  it("leaves no doubt if the store's host is lost", async () => {
    const lost = storeThat(() => Promise.reject(new Unreachable('nas', 'lost', 'nas is lost', '')))
    await expect(upload(lost, streamText('dump'))).rejects.toMatchObject({ mayBeDone: false })
  })
})

describe('an upload to a bucket with a stall limit', () => {
  async function serve(listener: RequestListener) {
    const server = createServer(listener).listen(0, '127.0.0.1')
    onTestFinished(() => server.close().closeAllConnections())
    await once(server, 'listening')
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const s3 = {
      endpoint,
      region: 'r',
      bucket: 'b',
      prefix: '',
      accessKey: { secret: 'a' },
      secretKey: { secret: 's' },
    }
    return (watcher: StoreWatcher) =>
      openStore({ s3 }, { folder: '/', secret: name => name, sessions: undefined as never, watcher })
  }

  it('shows its errors, and gives up', async () => {
    const log: string[] = []
    const failing = await serve((request, response) =>
      request.resume().on('end', () => response.writeHead(500).end()),
    )
    await expect(upload(failing, streamText('x'.repeat(1e6)), '', log)).rejects.toMatchObject(CUT_OFF)
    expect(log).toEqual(['store error: the bucket answers with 500'])
  })

  it('goes on while one slow request takes longer than the limit', async () => {
    // The kernel's buffers hide the last megabytes, so those are taken at once.
    const slow = await serve((request, response) => {
      let bytes = 0
      request
        .on('end', () => response.end())
        .on('data', (piece: Buffer) => {
          if ((bytes += piece.length) > 4e6) return
          request.pause()
          setTimeout(() => request.resume(), piece.length / 2000)
        })
    })
    await expect(upload(slow, streamText('x'.repeat(8e6)))).resolves.toBeUndefined()
  })
})
