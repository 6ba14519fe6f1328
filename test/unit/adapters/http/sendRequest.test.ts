// The rules about addresses are tested as functions, with a resolver that answers by itself. Nothing connects to such an address.
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo, LookupFunction } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import {
  createRequestSender,
  explainWhyUrlIsRefused,
  refuseLinkLocalNames,
} from '../../../../src/adapters/http/sendRequest.ts'

it.each([
  '169.254.169.254',
  '2852039166',
  '0xa9.0xfe.1.1',
  '[fe80::1]',
  '[::ffff:169.254.169.254]',
  '[64:ff9b::a9fe:a9fe]',
  '[fd00:ec2:0::254]',
  '100.100.100.200',
])('judges %s to be link-local or a metadata address', server => {
  expect(explainWhyUrlIsRefused(`http://${server}/x`)).toMatch(/link-local or metadata/)
})

it('judges other addresses to be fine, and other schemes and logins not', () => {
  const fine = [
    'http://127.0.0.1:1/',
    'https://10.0.0.1',
    'https://[2001:db8::1]/a@b',
    'https://example.com?a',
  ]
  expect(fine.map(explainWhyUrlIsRefused)).toEqual(fine.map(() => undefined))
  for (const url of [
    'file:///etc/passwd',
    'https://a:b@example.com/',
    'https://example.com/a b',
    'example.com',
  ])
    expect(explainWhyUrlIsRefused(url)).toMatch(/a URL has/)
})

it('gives a connection no address of a name of which any is link-local', () => {
  const ask = (found: Parameters<Parameters<LookupFunction>[2]>[1]) => {
    let answer: unknown
    const lookup = refuseLinkLocalNames((_name, _options, callback) => callback(null, found, 4))
    lookup('api.example.com', {}, (error, addresses) => (answer = error?.message ?? addresses))
    return answer
  }
  const fine = { address: '192.0.2.1', family: 4 }
  expect(ask([fine])).toEqual([fine])
  expect(ask([fine, { address: 'fe80::1%eth0', family: 6 }])).toMatch(/api.example.com is a link-local/)
  expect(ask('169.254.0.1')).toMatch(/link-local/)
})

async function listen(listener: RequestListener): Promise<number> {
  const server = createServer(listener)
  await new Promise<void>(resolve => void server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}

const send = (url: string, more = {}, env = {}) =>
  createRequestSender(env)({ method: 'POST', url, headers: {}, statuses: [], timeoutSeconds: 20, ...more })

it('tells a request that never left from one without a complete answer', async () => {
  const port = await listen((request, response) => {
    if (request.url === '/large') response.end('x'.repeat(2 ** 21))
    if (request.url === '/drop') request.socket.destroy()
  })
  const base = `127.0.0.1:${port}`
  expect(await send(`http://${base}/large`)).toEqual({
    wasSent: true,
    problem: 'the answer is larger than 1048576 bytes',
  })
  expect(await send(`http://${base}/drop`)).toMatchObject({ wasSent: true })
  expect(await send(`http://${base}/hang`, { timeoutSeconds: 0.5 })).toMatchObject({
    problem: 'timed out after 0.5 s',
  })
  expect(await send(`https://${base}/`)).toMatchObject({ wasSent: false })
  expect(await send(`http://${base}/`, { headers: { A: 'b\r\nC: d' } })).toMatchObject({ wasSent: false })
})

it('uses the proxy of the environment', async () => {
  const proxy = await listen((request, response) => response.end(`proxied ${request.url}`))
  const url = `http://127.0.0.1:${await listen((_, response) => response.end('direct'))}/a`
  const env = { http_proxy: `127.0.0.1:${proxy}` }
  expect(await send(url, {}, env)).toEqual({ status: 200, body: `proxied ${url}` })
})
