import { createSign, randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { TokenServerSpec } from '../../../../src/playbook/topology.ts'

const files = new URL('../../../../playbooks/files/', import.meta.url)

/** A token server as the distribution specification has it, with one account that may do everything. */
export interface TokenServer {
  readonly spec: TokenServerSpec
  /** Whom it gave tokens, and for what. */
  readonly given: readonly string[]
  done(): Promise<unknown>
}

/**
 * @param password of the user 'runbook'
 * @param address of this machine, on which it listens
 */
export async function startTokenServer(password: string, address = '127.0.0.1'): Promise<TokenServer> {
  const given: string[] = []
  const server = createServer((request, response) => {
    const { searchParams: asked } = new URL(request.url ?? '', 'http://localhost')
    const [, basic = ''] = /^Basic (.*)$/.exec(request.headers.authorization ?? '') ?? []
    if (Buffer.from(basic, 'base64').toString() !== `runbook:${password}`) {
      response.writeHead(401).end()
      return
    }
    const scopes = asked.getAll('scope')
    given.push(scopes.join(' '))
    const token = tokenFor(asked.get('service') ?? '', scopes)
    response.writeHead(200, { 'content-type': 'application/json' })
    response.end(JSON.stringify({ id_token: 'other', access_token: token, token, expires_in: 300 }))
  })
  await new Promise<void>(resolve => server.listen(0, address, resolve))
  const { port } = server.address() as AddressInfo
  return {
    spec: {
      realm: `http://${address}:${String(port)}/token`,
      service: 'registry.example.com',
      issuer: 'auth.example.com',
      rootCertBundle: { file: 'files/registry-ca.pem', sha256: '' },
      account: { username: 'runbook', password: { secret: 'env:TOKEN_PASSWORD' } },
    },
    given,
    done: () => new Promise(resolve => server.close(resolve)),
  }
}

/** Signed with the key of the example's certificate, which comes along. */
function tokenFor(service: string, scopes: readonly string[]): string {
  const [, certificate = ''] =
    /BEGIN CERTIFICATE-----([^-]+)/.exec(readFileSync(new URL('registry-cert.pem', files), 'utf8')) ?? []
  const now = Math.floor(Date.now() / 1000)
  const parts = [
    { typ: 'JWT', alg: 'RS256', x5c: [certificate.replaceAll(/\s/g, '')] },
    {
      ...{ iss: 'auth.example.com', sub: 'runbook', aud: service, jti: randomUUID() },
      ...{ iat: now, nbf: now - 10, exp: now + 300 },
      access: scopes.map(scope => {
        const [type, name, actions = ''] = scope.split(':')
        return { type, name, actions: actions.split(',') }
      }),
    },
  ].map(part => Buffer.from(JSON.stringify(part)).toString('base64url'))
  const signed = createSign('RSA-SHA256').update(parts.join('.'))
  return `${parts.join('.')}.${signed.sign(readFileSync(new URL('registry-key.pem', files)), 'base64url')}`
}
