import { once } from 'node:events'
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net'
import type ssh2 from 'ssh2'
import type { Host, HostName } from '../plan/step.ts'
import type { Connect, Session } from '../hosts/session.ts'
import { buildShellCommand } from '../hosts/login/sudo.ts'
import { type Job, serveShell, type ShellOptions } from './shell.ts'

export interface ServeOptions extends ShellOptions {
  /** Maximum number of channels per connection, like sshd's MaxSessions. Defaults to 10. */
  readonly maxSessions?: number
  readonly banner?: string
  /** Returns the loopback address on which a host listens. Defaults to 127.0.0.1. */
  readonly address?: (host: HostName) => string
}

export interface SimulatorServers {
  readonly ports: { readonly [name: HostName]: number }
  /** The keys of all hosts, in known_hosts format. */
  readonly knownHosts: string
  /** The private key that all hosts accept, in OpenSSH format. */
  readonly clientKey: string
  /** Returns a copy of `host` whose address and port point to the loopback SSH server that simulates it. */
  at(host: Host): Host
  /** Drops the connections to one host, or to all hosts. Running jobs continue. */
  dropConnections(name?: HostName): void
  close(): Promise<void>
}

/** Starts an SSH server on loopback for each simulated host, to exercise the real SSH client. No shell is ever run. */
export async function serveSimulator(
  connect: Connect,
  hosts: readonly Host[],
  options: ServeOptions = {},
): Promise<SimulatorServers> {
  const { default: ssh2Module } = await import('ssh2')
  const client = ssh2Module.utils.generateKeyPairSync('ed25519')
  const allowed = parseKeyOrThrow(ssh2Module, client.public)
  const ports: { [name: HostName]: number } = {}
  const listeners: Server[] = []
  const sockets = new Map<HostName, Set<Socket>>()
  let knownHosts = ''
  const addressOf = options.address ?? (() => '127.0.0.1')

  for (const host of hosts) {
    const key = ssh2Module.utils.generateKeyPairSync('ed25519')
    const jobs = new Map<string, Job>()
    const open = new Set<Socket>()
    sockets.set(host.name, open)
    // Start a separate ssh2 server for each TCP connection, so that a single connection can be dropped.
    const listener = createServer({ noDelay: true }, socket => {
      open.add(socket)
      socket.on('close', () => open.delete(socket))
      const server = new ssh2Module.Server({
        hostKeys: [key.private],
        ...(options.banner === undefined ? {} : { banner: options.banner }),
      })
      server.on('error', () => undefined)
      server.on('connection', connection => {
        serveConnection(connection, host, connect(host), jobs, allowed, options, () => socket.destroy())
      })
      server.injectSocket(socket)
    })
    await once(listener.listen(0, addressOf(host.name)), 'listening')
    const port = (listener.address() as AddressInfo).port
    ports[host.name] = port
    listeners.push(listener)
    const publicKey = parseKeyOrThrow(ssh2Module, key.public)
    knownHosts += `[${addressOf(host.name)}]:${port} ${publicKey.type} ${publicKey.getPublicSSH().toString('base64')}\n`
  }

  const dropConnections = (name?: HostName): void => {
    for (const [host, open] of sockets) {
      if (name !== undefined && name !== host) continue
      for (const socket of open) socket.destroy()
    }
  }
  return {
    ports,
    knownHosts,
    clientKey: client.private,
    at: ({ name, user, roles, sudo, site }) => ({
      name,
      address: addressOf(name),
      port: ports[name] ?? 0,
      user,
      roles,
      sudo,
      ...(site === undefined ? {} : { site }),
    }),
    dropConnections,
    async close() {
      dropConnections()
      await Promise.all(listeners.map(listener => new Promise(resolve => listener.close(resolve))))
    },
  }
}

function parseKeyOrThrow(ssh2Module: typeof ssh2, key: string): ssh2.ParsedKey {
  const result = ssh2Module.utils.parseKey(key)
  if (result instanceof Error) throw result
  return result
}

function serveConnection(
  connection: ssh2.Connection,
  host: Host,
  session: Promise<Session>,
  jobs: Map<string, Job>,
  allowed: ssh2.ParsedKey,
  options: ServeOptions,
  drop: () => void,
): void {
  // Drop the connection if the simulated host is down.
  session.catch(drop)
  acceptOnlyKey(connection, host, allowed)
  let sessions = 0
  connection.on('error', () => undefined)
  connection.on('session', (accept, reject) => {
    if (sessions >= (options.maxSessions ?? 10)) {
      reject()
      return
    }
    sessions += 1
    const channelSession = accept()
    channelSession.on('close', () => (sessions -= 1))
    channelSession.on('exec', (acceptExec, rejectExec, { command }) => {
      if (command === buildShellCommand(host.sudo))
        serveShell(acceptExec(), host, session, jobs, options, drop)
      else rejectExec()
    })
  })
  connection.on('tcpip', (_accept, reject) => reject())
}

function acceptOnlyKey(connection: ssh2.Connection, host: Host, allowedKey: ssh2.ParsedKey): void {
  const isValid = (attempt: ssh2.AuthContext): boolean => {
    if (attempt.method !== 'publickey' || attempt.username !== host.user) return false
    const { key, signature, blob = Buffer.alloc(0), hashAlgo } = attempt
    if (!key.data.equals(allowedKey.getPublicSSH())) return false
    return signature === undefined || allowedKey.verify(blob, signature, hashAlgo)
  }
  connection.on('authentication', attempt =>
    isValid(attempt) ? attempt.accept() : attempt.reject(['publickey']),
  )
}
