import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createProxyFetch, findProxy } from '../../../../src/adapters/http/proxy.ts'

describe('the way to an address', () => {
  const env = {
    https_proxy: 'http://proxy:3128',
    HTTP_PROXY: 'plain:8080',
    no_proxy: 'localhost,.corp.example, 10.0.0.0/8 store:9000,fd00::/8,::1,*.inside.example',
  }
  it.each([
    ['https://api.github.com/x', 'http://proxy:3128'],
    ['http://s3.example/x', 'http://plain:8080'],
    ['https://gitlab.corp.example/x', undefined],
    ['https://corp.example/x', undefined],
    ['https://notcorp.example/x', 'http://proxy:3128'],
    ['https://a.inside.example/x', undefined],
    ['http://10.1.2.3:9000/x', undefined],
    ['http://11.1.2.3:9000/x', 'http://plain:8080'],
    ['http://store:9000/x', undefined],
    ['http://store:9001/x', 'http://plain:8080'],
    ['http://[::1]:9000/x', undefined],
    ['http://[fd00::7]/x', undefined],
    ['http://[fe80::7]/x', 'http://plain:8080'],
  ])('%s: %s', (url, proxy) => {
    expect(findProxy(new URL(url), env)).toBe(proxy)
  })

  it('is direct when no proxy is set for its scheme, or NO_PROXY is *', () => {
    const url = new URL('https://api.github.com')
    expect(findProxy(url, {})).toBeUndefined()
    expect(findProxy(url, { http_proxy: 'http://proxy' })).toBeUndefined()
    expect(findProxy(url, { https_proxy: 'http://proxy', NO_PROXY: '*' })).toBeUndefined()
  })
})

describe('through a proxy', () => {
  const seen: string[] = []
  let server: Server
  let proxy = ''
  beforeAll(async () => {
    server = createServer((request, response) => {
      seen.push(
        `${request.method ?? ''} ${request.url ?? ''} ${request.headers['proxy-authorization'] ?? ''}`,
      )
      response.end('from afar')
    })
    server.on('connect', (request, socket) => {
      seen.push(`CONNECT ${request.url ?? ''}`)
      socket.end('HTTP/1.1 403 Forbidden\r\n\r\n')
    })
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    proxy = `127.0.0.1:${String((server.address() as AddressInfo).port)}`
  })
  afterAll(() => {
    server.close()
    server.closeAllConnections()
  })

  it('http is asked for as it is, with the name and password of the address', async () => {
    const fetch = createProxyFetch({ http_proxy: `http://me:geheim@${proxy}` })
    const answer = await fetch('http://store.invalid/bucket', { method: 'GET' })
    expect(await answer.text()).toBe('from afar')
    const basic = Buffer.from('me:geheim').toString('base64')
    expect(seen).toContain(`GET http://store.invalid/bucket Basic ${basic}`)
  })

  it('https goes in a tunnel, and a refusal says no password', async () => {
    const fetch = createProxyFetch({ https_proxy: `http://me:geheim@${proxy}` })
    const failed: unknown = await fetch('https://forge.invalid/api', { method: 'GET' }).catch(
      (error: unknown) => error,
    )
    expect(seen).toContain('CONNECT forge.invalid:443')
    expect(failed).toBeInstanceOf(Error)
    expect(JSON.stringify(failed) + String(failed) + String((failed as Error).cause)).not.toContain('geheim')
  })
})
