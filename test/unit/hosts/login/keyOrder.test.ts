import type { AddressInfo } from 'node:net'
import ssh2 from 'ssh2'
import { afterEach, expect, test } from 'vitest'
import { fingerprint } from '../../../../src/hosts/login/knownHosts.ts'
import { connectSsh } from '../../../../src/hosts/login/ssh.ts'
import { toy } from '../toySession.ts'
import { failure } from '../simulatorServers.ts'

const pair = (type: 'ed25519' | 'ecdsa' = 'ed25519'): string =>
  type === 'ed25519'
    ? ssh2.utils.generateKeyPairSync('ed25519').private
    : ssh2.utils.generateKeyPairSync('ecdsa', { bits: 256 }).private
const parsed = (key: string): ssh2.ParsedKey => ssh2.utils.parseKey(key) as ssh2.ParsedKey
const hostKey = pair()
const right = pair()

const open: { close(): unknown }[] = []
afterEach(async () => {
  for (const one of open.splice(0).reverse()) await one.close()
})

/** A server that lets `right` in. Answers how its login requests looked, over all connections, and how to log in there. */
async function serve(more: Partial<ssh2.ServerConfig> = {}): Promise<{
  readonly seen: string[]
  readonly logIn: (keys: readonly string[]) => ReturnType<ReturnType<typeof connectSsh>>
}> {
  const seen: string[] = []
  const server = new ssh2.Server({ hostKeys: [hostKey], ...more }, client => {
    client.on('error', () => undefined)
    client.on('authentication', context => {
      const isKey = context.method === 'publickey'
      const isSigned = isKey && context.signature !== undefined
      seen.push(`${context.method}${isSigned ? ' signed' : ''}`)
      if (!isKey || !context.key.data.equals(parsed(right).getPublicSSH())) context.reject(['publickey'])
      else if (
        !isSigned ||
        parsed(right).verify(context.blob ?? Buffer.alloc(0), context.signature ?? Buffer.alloc(0))
      )
        context.accept()
      else context.reject(['publickey'])
    })
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  open.push(server)
  const { port } = server.address() as AddressInfo
  const key = parsed(hostKey).getPublicSSH()
  const connect = (privateKeys: readonly string[]) =>
    connectSsh({
      knownHostsFiles: [],
      knownHosts: `[127.0.0.1]:${port} ssh-ed25519 ${key.toString('base64')}\n`,
      connectTimeoutSeconds: 3,
      host: () => undefined,
      secret: () => '',
      agent: false,
      privateKeys,
    })
  return {
    seen,
    async logIn(keys) {
      const session = await connect(keys)({ ...toy, address: '127.0.0.1', port })
      open.push(session)
      expect(await session.hostKey?.()).toBe(`ssh-ed25519 ${fingerprint(key)}`)
      return session
    },
  }
}

test('logs in to a server that accepts only chacha20-poly1305', async () => {
  const { seen, logIn } = await serve({
    hostKeys: [hostKey],
    algorithms: { cipher: ['chacha20-poly1305@openssh.com'] },
  })
  await logIn([right])
  expect(seen).toEqual(['publickey', 'publickey signed'])
})

test('where the first key is refused the others are tried in their order', async () => {
  const { seen, logIn } = await serve()
  await logIn([pair('ecdsa'), pair(), right])
  expect(seen).toEqual(['publickey', 'publickey', 'publickey', 'publickey signed'])
})

test('where no key fits all are named that were tried', async () => {
  const { logIn } = await serve()
  const error = await failure(logIn([pair(), pair()]))
  expect(error.reason).toBe('auth')
  expect(error.message.match(/given key/g)).toHaveLength(2)
})
