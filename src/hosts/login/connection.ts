import net from 'node:net'
import { randomBytes } from 'node:crypto'
import type { Duplex } from 'node:stream'
import type { Host } from '../../plan/step.ts'
import { errorMessage, toError } from '../errors.ts'
import type { SshConnection } from '../protocol/link.ts'
import { ChannelRefused } from '../protocol/pool.ts'
import { openShell, type Shell, ShellLost } from '../protocol/shell.ts'
import { Unreachable } from '../session.ts'
import { selectSshAlgorithms } from './algorithms.ts'
import { type AuthAttempt, type AuthAttempts, listAuthAttempts, createAuthSequence } from './auth.ts'
import { fingerprint, parseSshKeyType } from './knownHosts.ts'
import type { SshOptions } from './options.ts'
import { checkPinnedHostKey } from './pins.ts'
import type { ProxyProcess } from './proxy.ts'
import {
  type ConnectAttempt,
  explainConnectError,
  type ConnectPhase,
  connectTimeoutError,
} from './refusal.ts'
import type { SshRoute } from './route.ts'
import { answerSudoPrompt, buildShellCommand } from './sudo.ts'
import type { HostKeyRejection, HostKeyStore } from './trust.ts'
import type ssh2 from 'ssh2'

export interface ConnectContext {
  readonly trust: HostKeyStore
  readonly home: string
  /** A tunnel through a jump host, used instead of a direct TCP connection. */
  readonly through?: Duplex
  /** A ProxyCommand process, used instead of a direct TCP connection. */
  readonly proxy?: ProxyProcess
  /** True for a jump host, on which no shell is opened in advance, because many jump hosts forbid shells. */
  readonly isJumpHost?: boolean
}

/**
 * Connects and logs in. If that fails and encrypted keys were skipped, asks for their passphrases and tries again.
 * @param createContext called once per try, because a tunnel can be used only once
 * @throws Unreachable
 */
export async function connectWithSsh2(
  host: Host,
  route: SshRoute,
  options: SshOptions,
  createContext: () => ConnectContext | Promise<ConnectContext>,
): Promise<SshConnection> {
  const { default: lib } = await import('ssh2')
  const context = await createContext()
  const unencrypted = await listAuthAttempts(host, route, options, context.home, lib, false)
  const refused = new Set<AuthAttempt['method']>()
  const target = { lib, host, route, options }
  try {
    return await logIn(target, context, unencrypted, refused)
  } catch (error) {
    if (!(error instanceof Unreachable) || error.reason !== 'auth' || unencrypted.locked === 0) throw error
    const withEncrypted = await listAuthAttempts(host, route, options, context.home, lib, true)
    return logIn(target, await createContext(), withEncrypted, refused)
  }
}

interface LoginTarget {
  readonly lib: typeof ssh2
  readonly host: Host
  readonly route: SshRoute
  readonly options: SshOptions
}

async function logIn(
  target: LoginTarget,
  { trust, through, proxy, isJumpHost = false }: ConnectContext,
  { attempts, unusable }: AuthAttempts,
  refused: Set<AuthAttempt['method']>,
): Promise<SshConnection> {
  const { lib, host, route, options } = target
  const { connectTimeoutSeconds } = options
  const sudoPassword = typeof host.sudo === 'object' ? await options.secret(host.sudo.secret) : undefined
  const where = `${host.name} (${route.user}@${route.address}:${route.port})`
  const auth = createAuthSequence(attempts, refused)
  const knownAlgorithms = readKnownKeyAlgorithms(host, route, trust)
  const tunnel = through ?? proxy?.stream

  return new Promise((resolve, reject) => {
    const client = new lib.Client()
    const socket = tunnel ?? options.dial?.(route.address, route.port) ?? connectTcp(route)
    let phase: ConnectPhase
    let timer: NodeJS.Timeout | undefined
    let distrust: HostKeyRejection | undefined
    let pinError: Unreachable | undefined
    let hostKey = ''
    let greeting = ''
    let notice = ''

    const attempt = (): ConnectAttempt => ({
      ...{ host: host.name, where, phase, connectTimeoutSeconds, distrust, unusable, greeting, notice },
      ...{ tried: auth.tried, offered: auth.offered(), wantsMore: auth.wantsMore() },
    })
    const fail = (error: Unreachable): void => {
      clearTimeout(timer)
      client.destroy()
      socket.destroy()
      if (proxy === undefined || phase !== 'banner' || error.reason === 'hostkey') reject(error)
      else void createProxyCommandError(target, where, proxy, error).then(reject)
    }
    const enterPhase = (next: ConnectPhase): void => {
      phase = next
      clearTimeout(timer)
      if (next !== 'ready')
        timer = setTimeout(() => fail(connectTimeoutError(attempt())), connectTimeoutSeconds * 1000)
    }

    enterPhase(tunnel === undefined ? 'connect' : 'banner')
    if (tunnel === undefined) socket.once('connect', () => enterPhase('banner'))
    const shortenTcpTimeout = (): void => {
      const { tcpTimeoutSeconds = Infinity, silentAddresses } = options
      const seconds = silentAddresses?.delete(where) ? tcpTimeoutSeconds / 2 : tcpTimeoutSeconds
      if (phase !== 'connect' || seconds >= connectTimeoutSeconds) return
      clearTimeout(timer)
      const giveUp = (): void => {
        if (phase !== 'connect') return
        silentAddresses?.add(where)
        fail(connectTimeoutError({ ...attempt(), connectTimeoutSeconds: seconds }))
      }
      // If the event loop was blocked, the timer fires before a pending 'connect' event. `setImmediate` lets that event go first.
      timer = setTimeout(() => setImmediate(giveUp), seconds * 1000)
    }
    if (net.isIP(route.address)) shortenTcpTimeout()
    else socket.once('lookup', () => shortenTcpTimeout())
    client.on('handshake', () => {
      if (phase === 'banner') enterPhase('auth')
    })
    // Send a dummy request, which saves 40 ms per login. sshd waits for the TCP ACK of its host key list before it opens a
    // channel. Linux delays that ACK until it has data to send, and ssh2 sends none if the host has just one key.
    client.on('hostkeys', () => socket.writable && client.unforwardIn('localhost', 0))
    client.on('banner', text => (notice += text))
    client.on('error', error => {
      if (error.level === 'agent' || phase === 'ready') return
      fail(
        distrust === undefined && pinError !== undefined ? pinError : explainConnectError(error, attempt()),
      )
    })
    client.on('close', () => {
      if (phase !== 'ready')
        fail(explainConnectError(new Error('the server closed the connection'), attempt()))
    })
    client.on('ready', () => {
      enterPhase('ready')
      const openNewShell = (): Promise<Shell> => openClientShell(client, target, sudoPassword)
      resolve({ ...wrapClient(client, socket, openNewShell, isJumpHost), hostKey })
    })
    client.connect({
      sock: socket,
      username: route.user,
      readyTimeout: 0,
      keepaliveInterval: 10_000,
      keepaliveCountMax: 3,
      algorithms: selectSshAlgorithms(knownAlgorithms, options.pins?.[host.name]?.split(' ')[0]),
      hostVerifier: (key: Buffer) => {
        hostKey = `${parseSshKeyType(key)} ${fingerprint(key)}`
        distrust = trust.check(route, key)
        pinError = checkPinnedHostKey(host.name, where, hostKey, options.pins)
        return distrust === undefined && pinError === undefined
      },
      authHandler: auth.handler as unknown as ssh2.AuthHandlerMiddleware,
    })
    // Attach this listener after ssh2's own. Otherwise the socket would start flowing and ssh2 would miss data.
    socket.once('data', (chunk: Buffer) => (greeting = chunk.toString('latin1', 0, 200)))
  })
}

async function createProxyCommandError(
  { host, route }: LoginTarget,
  hostLabel: string,
  proxy: ProxyProcess,
  cause: Error,
): Promise<Unreachable> {
  const message = `${hostLabel}: the ProxyCommand failed: ${(await proxy.failure()) ?? cause.message}`
  return new Unreachable(host.name, 'connect', message, `Try "ssh ${route.address}" on this machine.`)
}

function wrapClient(
  client: ssh2.Client,
  socket: Duplex,
  openNewShell: () => Promise<Shell>,
  isJumpHost: boolean,
): SshConnection {
  let isClosed = false
  client.on('close', () => (isClosed = true))
  let firstShell = isJumpHost ? undefined : openNewShell()
  firstShell?.catch(() => undefined)
  return {
    shell() {
      const shell = firstShell ?? (isClosed ? Promise.reject(new ShellLost(false, '')) : openNewShell())
      firstShell = undefined
      return shell
    },
    forward: (address, port) =>
      new Promise((resolve, reject) => {
        client.forwardOut('127.0.0.1', 0, address, port, (error, stream) => {
          if (error === undefined) resolve(dropUnsentOnDestroy(stream))
          else reject(error)
        })
      }),
    closed: () => isClosed,
    close() {
      isClosed = true
      client.destroy()
      socket.destroy()
    },
  }
}

function openClientShell(
  client: ssh2.Client,
  { host, route, options }: LoginTarget,
  sudoPassword: string | undefined,
): Promise<Shell> {
  return new Promise((resolve, reject) => {
    const onClose = (): void => reject(new ShellLost(false, ''))
    const onChannel = (error: Error | undefined, channel: ssh2.ClientChannel): void => {
      client.removeListener('close', onClose)
      if (error !== undefined) {
        const isRefused = typeof (error as { reason?: unknown }).reason === 'number'
        reject(isRefused ? new ChannelRefused(error.message) : new ShellLost(false, error.message))
        return
      }
      dropUnsentOnDestroy(channel)
      answerSudoPrompt({ ...host, user: route.user }, channel, sudoPassword).then(
        () => resolve(openShell(channel, randomBytes(16).toString('hex'), options)),
        (cause: unknown) => {
          channel.destroy()
          reject(toError(cause))
        },
      )
    }
    client.once('close', onClose)
    try {
      client.exec(buildShellCommand(host.sudo), onChannel)
    } catch {
      // ssh2's exec() throws if the connection has just closed. Handle that like a normal close.
      onClose()
    }
  })
}

/**
 * Makes `destroy` discard a channel's unsent data, which ssh2 would keep sending. We destroy a channel after giving up on the
 * host, so the host must not receive more commands if it wakes up later.
 */
function dropUnsentOnDestroy(channel: ssh2.ClientChannel): ssh2.ClientChannel {
  const destroy = channel.destroy.bind(channel)
  return Object.assign(channel, {
    destroy() {
      if (channel.writableLength > 0) channel.close()
      return destroy()
    },
  })
}

function readKnownKeyAlgorithms(host: Host, route: SshRoute, hostKeyStore: HostKeyStore): readonly string[] {
  try {
    return hostKeyStore.algorithms(route)
  } catch (error) {
    const message = `${host.name}: the known host keys cannot be read: ${errorMessage(error)}`
    const help = 'Make the file readable, or remove it from the list of known_hosts files.'
    throw new Unreachable(host.name, 'hostkey', message, help)
  }
}

/** Timeout per IP address of a host. Node's default of 250 ms is too short for distant hosts and lost packets. */
const ADDRESS_ATTEMPT_TIMEOUT_MS = 4000

function connectTcp({ address, port, family, bindAddress }: SshRoute): net.Socket {
  const socket = net.connect({
    host: address,
    port,
    noDelay: true,
    autoSelectFamilyAttemptTimeout: ADDRESS_ATTEMPT_TIMEOUT_MS,
    ...(family !== undefined && { family }),
    ...(bindAddress !== undefined && { localAddress: bindAddress }),
  })
  return coalesceWrites(socket)
}

/** Merges all writes of one tick into one TCP segment, because ssh2 writes each packet in three parts. */
function coalesceWrites(socket: net.Socket): net.Socket {
  const write = socket.write.bind(socket) as (...args: readonly unknown[]) => boolean
  return Object.assign(socket, {
    write(...args: readonly unknown[]): boolean {
      if (socket.writableCorked === 0) {
        socket.cork()
        process.nextTick(() => socket.uncork())
      }
      return write(...args)
    },
  })
}
