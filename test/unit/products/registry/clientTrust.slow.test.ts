import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import type { RequestListener } from 'node:http'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { quote } from '../../../../src/plan/quote.ts'
import { clientPullFact } from '../../../../src/products/acceptance/clientTest.ts'
import { clientPullScript } from '../../../../src/products/acceptance/scripts.ts'
import { clientFact, clientScript } from '../../../../src/products/registry/client.ts'
import { makeUpCertificate } from '../../../../src/workflow/sandbox/certificate.ts'
import { bench } from '../../procedures/sh.ts'

const ADDRESS = '127.0.0.2'
const LOGIN = 'user = "alice:secret"\n'
const BLOB = '{}'
const digestOf = (text: string) => `sha256:${createHash('sha256').update(text).digest('hex')}`
const MANIFEST = JSON.stringify({ config: { digest: digestOf(BLOB) } })
const own = makeUpCertificate(['registry.example.com', ADDRESS], 'own')
const other = makeUpCertificate(['registry.example.com', ADDRESS], 'other')
const sh = bench()
afterAll(() => sh.done())

/** Starts a server, and returns the `Authorization` headers that it gets. */
async function serve(certificate: typeof own, answer: RequestListener, address = ADDRESS) {
  const logins: string[] = []
  const server = createServer(certificate, (request, response) => {
    if (request.headers.authorization) logins.push(request.headers.authorization)
    answer(request, response.setHeader('connection', 'close'))
  })
  await once(server.listen(0, address), 'listening')
  onTestFinished(() => void server.close())
  return { server, logins, port: (server.address() as AddressInfo).port }
}

/** Starts a registry that redirects its blobs to an object store with an unknown certificate. */
async function serveRegistry(certificate: typeof own, onToken?: () => void) {
  const store = await serve(other, (_, response) => response.end(BLOB), '127.0.0.3')
  const registry = await serve(certificate, ({ url = '', headers }, response) => {
    const challenge = `Bearer realm="https://${headers.host}/auth/token",service="dtr"`
    if (url.startsWith('/auth/token')) {
      onToken?.()
      response.end('{"token":"token"}')
    } else if (!headers.authorization) response.writeHead(401, { 'WWW-Authenticate': challenge }).end()
    else if (url.includes('/blobs/'))
      response.writeHead(307, { Location: `https://127.0.0.3:${store.port}/blob` }).end()
    else response.writeHead(200, { 'Docker-Content-Digest': digestOf(MANIFEST) }).end(MANIFEST)
  })
  return { ...registry, loginsAtStore: store.logins }
}

function writeFile(name: string, text: string): string {
  writeFileSync(join(sh.dir, name), text)
  return join(sh.dir, name)
}

describe("the open registry's test", () => {
  async function pull(
    port: number,
    { authority = '', loaded = '', system = '', name = 'registry.example.com' },
  ) {
    const script = clientScript.replace('/run/docker-registry/cert.pem', writeFile('loaded.pem', loaded))
    const hostTrust = system && `export CURL_CA_BUNDLE=${writeFile('system.pem', system)}`
    const args = [`https://${ADDRESS}:${port}`, name, digestOf(MANIFEST), digestOf(BLOB), 'no']
    const exit = await sh.run(`RB_AUTHORITY=${quote(authority)}\n${hostTrust}\n${script}`, args, LOGIN)
    return clientFact.parse({ ...exit, code: exit.code ?? undefined }, {})?.pull
  }

  it.each([
    ["the playbook's CA", { authority: own.cert }],
    ["the member's own certificate", { authority: other.cert, loaded: own.cert }],
    ["the host's CAs", { authority: other.cert, system: own.cert }],
  ])('trusts %s, and gives an object store no login', async (_, trust) => {
    const { port, logins, loginsAtStore } = await serveRegistry(own)
    expect([await pull(port, trust), logins.length, loginsAtStore]).toEqual(['ok', 2, []])
  })

  it.each([
    ['another issuer', other, {}],
    ['another name', own, { name: 'images.example.com' }],
  ])('sends no login to a certificate of %s', async (_, certificate, more) => {
    const { port, logins } = await serveRegistry(certificate)
    expect(await pull(port, { authority: own.cert, loaded: own.cert, ...more })).toContain(
      'no login was sent',
    )
    expect(logins).toEqual([])
  })
})

describe("DTR's test", () => {
  async function pull(port: number) {
    const script = clientPullScript.replace(
      '/etc/docker/certs.d/$registry/ca.crt',
      writeFile('ca.crt', own.cert),
    )
    const exit = await sh.run(
      script,
      [`${ADDRESS}:${port}`, String(port), 'admin/check', 'proof', 'pull'],
      LOGIN,
    )
    return clientPullFact.parse({ ...exit, code: exit.code ?? undefined }, {})
  }

  it('pulls from an object store with an unknown certificate, which gets no token', async () => {
    const { port, loginsAtStore } = await serveRegistry(own)
    expect([await pull(port), loginsAtStore]).toEqual([{ pulled: 'whole' }, []])
  })

  it('sends no token to another server that answers after the login', async () => {
    const { port, server, logins } = await serveRegistry(own, () => server.setSecureContext(other))
    expect(await pull(port)).toMatchObject({ why: 'the certificate is not trusted', isLocal: true })
    expect(logins).not.toContain('Bearer token')
  })
})
