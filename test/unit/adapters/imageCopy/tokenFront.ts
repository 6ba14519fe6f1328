import { randomBytes, sign } from 'node:crypto'
import { readFileSync } from 'node:fs'
import {
  createServer,
  type IncomingMessage,
  request,
  type RequestListener,
  type Server,
  type ServerResponse,
} from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { text as readText } from 'node:stream/consumers'
import type { AddressInfo } from 'node:net'

const files = new URL('../../../../playbooks/files/', import.meta.url)
const read = (name: string): string => readFileSync(new URL(name, files), 'utf8')

/** The sections that make a registry believe the tokens of this front. */
export const tokenAuth = (front: string): object => ({
  auth: {
    token: {
      realm: `${front}/auth/token`,
      service: 'front',
      issuer: 'front',
      rootcertbundle: new URL('registry-ca.pem', files).pathname,
    },
  },
})

interface Place {
  readonly address?: string
  readonly port?: number
  readonly tls?: { readonly cert: string; readonly key: string }
}

/**
 * What stands in front of a registry that wants tokens: gives them out by name and password, lists repositories by an API of its own, a page at
 * a time, and passes everything else on.
 */
export class TokenFront {
  /** Requests by method and path, as they came. */
  readonly seen: string[] = []
  /** Answers in the registry's place, where it wants to. */
  instead: (message: IncomingMessage, response: ServerResponse) => boolean = () => false
  /** Its own list of repositories; a push to any other is refused. */
  readonly repositories: string[] = []
  /** Allows pushes to any repository. */
  createsOnPush = false
  private server: Server | undefined
  private scheme = 'http'

  get url(): string {
    return `${this.scheme}://${this.member}`
  }
  get member(): string {
    const { address, port } = this.server?.address() as AddressInfo
    return `${address}:${String(port)}`
  }

  async start({ address = '127.0.0.1', port = 0, tls }: Place = {}): Promise<void> {
    const listener: RequestListener = (message, response) => {
      this.seen.push(`${message.method ?? ''} ${message.url ?? ''}`)
      if (this.instead(message, response)) return
      const { pathname, searchParams } = new URL(message.url ?? '/', 'http://front')
      if (pathname === '/auth/token') void this.token(message, response, searchParams)
      else if (pathname.startsWith('/api/')) this.api(message, response, pathname, searchParams)
      else this.pass(message, response)
    }
    const server = tls ? createTlsServer(tls, listener) : createServer(listener)
    this.server = server
    if (tls) this.scheme = 'https'
    await new Promise<void>((resolve, reject) => server.once('error', reject).listen(port, address, resolve))
  }
  /** Where the registry is. */
  registryPort = 0

  done(): void {
    this.server?.closeAllConnections()
    this.server?.close()
  }

  /** Takes the password by basic authentication, or as a refresh token in a form. */
  private async token(
    message: IncomingMessage,
    response: ServerResponse,
    query: URLSearchParams,
  ): Promise<void> {
    const form = message.method === 'POST' ? new URLSearchParams(await readText(message)) : undefined
    const scopes = (form ?? query).getAll('scope').flatMap(scope => scope.split(' '))
    if (form ? form.get('refresh_token') !== 'pass word' : !isKnown(message)) {
      json(response, 401, { errors: [{ code: 'UNAUTHORIZED', message: 'incorrect username or password' }] })
      return
    }
    const access = scopes.map(scope => {
      const [type = '', name = '', actions = ''] = scope.split(':')
      const isListed = this.createsOnPush || this.repositories.includes(name)
      return { type, name, actions: isListed ? actions.split(',') : [] }
    })
    const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')
    const now = Math.floor(Date.now() / 1000)
    const x5c = [read('registry-cert.pem').replaceAll(/-----[^-]+-----|\s/g, '')]
    const times = { exp: now + 300, nbf: now - 60, iat: now }
    const text = `${part({ typ: 'JWT', alg: 'RS256', x5c })}.${part({ iss: 'front', sub: 'admin', aud: 'front', jti: randomBytes(8).toString('hex'), ...times, access })}`
    const signature = sign('sha256', Buffer.from(text), read('registry-key.pem')).toString('base64url')
    json(response, 200, { token: `${text}.${signature}`, expires_in: 300 })
  }

  private api(
    message: IncomingMessage,
    response: ServerResponse,
    path: string,
    search: URLSearchParams,
  ): void {
    if (!isKnown(message)) {
      response.setHeader('www-authenticate', 'Basic realm="front"')
      json(response, 401, {})
      return
    }
    const [, rest = ''] = /^\/api\/v0\/repositories\/?(.*)$/.exec(path) ?? []
    if (message.method === 'POST') {
      const parts: Buffer[] = []
      message.on('data', (piece: Buffer) => parts.push(piece))
      message.on('end', () => {
        const { name } = JSON.parse(Buffer.concat(parts).toString()) as { readonly name: string }
        this.repositories.push(`${rest}/${name}`)
        json(response, 201, {})
      })
      return
    }
    if (rest !== '') {
      json(response, this.repositories.includes(rest) ? 200 : 404, {})
      return
    }
    // Pages of two, by the header that one product has.
    const start = Number(search.get('pageStart') ?? 0)
    if (start + 2 < this.repositories.length) response.setHeader('x-next-page-start', String(start + 2))
    const repositories = this.repositories.slice(start, start + 2).map(full => {
      const [namespace, ...name] = full.split('/')
      return { namespace, name: name.join('/') }
    })
    json(response, 200, { repositories })
  }

  private pass(message: IncomingMessage, response: ServerResponse): void {
    const { method, url: path, headers } = message
    const asked = request({ host: '127.0.0.1', port: this.registryPort, method, path, headers }, from => {
      response.writeHead(from.statusCode ?? 502, from.headers)
      from.pipe(response)
    })
    asked.once('error', () => response.destroy())
    message.once('error', () => asked.destroy())
    message.pipe(asked)
  }
}

export function isKnown({ headers }: IncomingMessage): boolean {
  return headers.authorization === `Basic ${Buffer.from('admin:pass word').toString('base64')}`
}

export function json(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { 'content-type': 'application/json' })
  response.end(JSON.stringify(body))
}
