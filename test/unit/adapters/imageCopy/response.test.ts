import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { connectToRegistry } from '../../../../src/adapters/imageCopy/connection.ts'
import { createSteadyClock } from '../../../../src/adapters/terminal/steadyClock.ts'

const PIECE = Buffer.alloc(65_536)

/** Returns a function that sends GET to a server with this listener, over one connection. */
async function serve(listener: RequestListener, signal = new AbortController().signal) {
  const server = createServer(listener)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const member = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const options = { clock: createSteadyClock(), maxConnections: 1, waitMs: 0, signal }
  const { call, close } = await connectToRegistry({ url: `http://${member}`, members: [member] }, options)
  onTestFinished(async () => {
    await close()
    server.close().closeAllConnections()
  })
  return (at = '/') => call({ method: 'GET', at })
}

it('pauses a body that nobody reads, and frees the connection when it is discarded', async () => {
  let sentBytes = 0
  const get = await serve(({ url }, response) => {
    if (url === '/short') return void response.end('\uFEFFshort')
    const send = (): void => {
      do sentBytes += PIECE.length
      while (response.write(PIECE))
    }
    response.on('drain', send)
    send()
  })
  const { body } = await get()
  for (let before = 0; before !== sentBytes;) {
    expect(sentBytes).toBeLessThan(64e6)
    before = sentBytes
    await sleep(200)
  }
  await body.dump()
  expect(await (await get('/short')).body.text()).toBe('short')
})

it('gives what has arrived before the error of a broken connection', async () => {
  const get = await serve(({ socket }, response) => {
    response.writeEarlyHints({ link: '</x>; rel=preload' })
    response.writeHead(200, { 'content-length': 100 }).write('half', () => socket.end())
  })
  const { status, body } = await get()
  await sleep(100)
  expect([status, String(await body.read())]).toEqual([200, 'half'])
  await expect(body.read()).rejects.toThrow('closed')
})

it('ends open and later requests at a stop', async () => {
  const stop = new AbortController()
  const get = await serve((_, response) => response.write('x'), stop.signal)
  const open = [(await get()).body.text(), get()]
  stop.abort()
  const results = await Promise.allSettled([...open, get()])
  expect(results.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected'])
})
