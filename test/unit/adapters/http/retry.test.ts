import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { sendWithRetries } from '../../../../src/adapters/http/retry.ts'

/** What the server does with each request in turn; afterwards all is well. */
let answers: ((request: IncomingMessage, response: ServerResponse) => void)[] = []
let asked = 0
let waits: number[] = []
let server: Server
let url = ''
const clock = {
  now: () => 1_000_000,
  sleep: (ms: number) => {
    waits.push(ms)
    return Promise.resolve()
  },
}
beforeEach(async () => {
  answers = []
  asked = 0
  waits = []
  server = createServer((request, response) => {
    asked++
    const answer = answers.shift()
    if (answer === undefined) response.end('well')
    else answer(request, response)
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  url = `http://127.0.0.1:${String((server.address() as AddressInfo).port)}/`
})
afterEach(() => {
  server.close()
  server.closeAllConnections()
})

const says =
  (status: number, headers: { readonly [name: string]: string } = {}) =>
  (_: IncomingMessage, response: ServerResponse) =>
    void response.writeHead(status, headers).end()
const drops = (request: IncomingMessage): void => void request.socket.destroy()
const send = (isRepeatable: boolean, waitMs = 60_000) =>
  sendWithRetries(clock, { isRepeatable, waitMs }, () => fetch(url, { method: 'POST' }))

describe('a call', () => {
  it('waits as long as it is asked to, whatever it does: it was not carried out', async () => {
    answers = [says(429, { 'retry-after': '7' }), says(403, { 'retry-after': '9' })]
    expect((await send(false)).status).toBe(200)
    expect(waits).toEqual([7000, 9000])
  })

  it('waits until the limit of GitHub counts anew', async () => {
    answers = [says(403, { 'x-ratelimit-remaining': '0', 'x-ratelimit-reset': '1030' })]
    expect((await send(false)).status).toBe(200)
    expect(waits).toEqual([30_000])
  })

  it('does not wait longer than it may', async () => {
    answers = [says(429, { 'retry-after': '3600' })]
    expect((await send(true)).status).toBe(429)
    expect(waits).toEqual([])
  })

  it('is sent again after a fault or a lost connection, with longer waits, if that does no harm', async () => {
    answers = [says(502), drops, says(503), says(500)]
    expect((await send(true)).status).toBe(200)
    expect(waits).toHaveLength(4)
    expect(waits[3]).toBeGreaterThan((waits[0] ?? 0) * 3)
  })

  it('is sent once if it may have been carried out and would be so twice', async () => {
    answers = [says(502)]
    expect((await send(false)).status).toBe(502)
    answers = [drops]
    await expect(send(false)).rejects.toThrow('fetch failed')
    expect(asked).toBe(2)
  })

  it('is not sent again where it was refused, and ends', async () => {
    answers = [says(403), says(501), says(404)]
    for (const status of [403, 501, 404]) expect((await send(true)).status).toBe(status)
    answers = Array.from({ length: 100 }, () => says(503))
    expect((await send(true)).status).toBe(503)
    expect(waits.reduce((sum, ms) => sum + ms, 0)).toBeLessThanOrEqual(60_000)
  })
})

it('waits for a server that starts anew, for nothing was sent', async () => {
  const { port } = server.address() as AddressInfo
  await new Promise(resolve => server.close(resolve))
  const started = {
    ...clock,
    sleep: () => new Promise<void>(resolve => server.listen(port, '127.0.0.1', resolve)),
  }
  const answer = await sendWithRetries(started, { isRepeatable: false, waitMs: 60_000 }, () => fetch(url))
  expect(await answer.text()).toBe('well')
})
