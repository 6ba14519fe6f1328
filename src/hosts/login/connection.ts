import net from 'node:net'
import type { Duplex } from 'node:stream'
import { randomBytes } from 'node:crypto'
import type ssh2 from 'ssh2'
import type { Host } from '../../plan/step.ts'
import { algorithms } from './algorithms.ts'
import { type Attempt, type Attempts, attemptsFor, authSequence } from './auth.ts'
import { type Handler, ignoreOtherHostKeys, pipelineExec, pipelineLogin } from './pipelined.ts'
import type { SshOptions } from './options.ts'
import { fingerprint, keyType } from './knownHosts.ts'
import { checkPin } from './pins.ts'
import { NoRoom } from '../protocol/pool.ts'
import type { Proxy } from './proxy.ts'
import { type Asked, explain, type Phase, tookTooLong } from './refusal.ts'
import { Unreachable } from '../session.ts'
import { openShell, type Shell, ShellLost } from '../protocol/shell.ts'
import { becomeRoot, bootCommand } from './sudo.ts'
import type { Distrust, Trust } from './trust.ts'
import type { Route } from './route.ts'

/** One authenticated SSH connection. */
export interface Connection {
  /** @throws NoRoom, ShellLost or Unreachable ('sudo') */
  shell(): Promise<Shell>
  /** A stream to somewhere as the host sees it (for a jump). */
  forward(address: string, port: number): Promise<Duplex>
  readonly closed: () => boolean
  /** Drops the connection without ceremony: an orderly end costs a round trip. */
  close(): void | Promise<void>
  /** The key that the host showed: 'ssh-ed25519 SHA256:…'. */
  readonly hostKey?: string
  /** A command that reaches %h:%p through it, where a program can (for a jump). */
  readonly proxyCommand?: string
}

/** What a connection is made with besides the host. */
export interface Means {
  readonly trust: Trust
  readonly home: string
  /** The stream to use in place of a TCP connection (a jump). */
  readonly through?: Duplex
  /** A program to use in place of a TCP connection. */
  readonly proxy?: Proxy
  /** It is on the way to others: no shell is asked for before somebody wants one, since many such hosts give none (MaxSessions 0). */
  readonly isPassed?: boolean
}

/**
 * Connects and logs in. Where that fails and encrypted keys were left out, the person is asked for their passphrases and it is
 * tried once more.
 * @param means called for each try: a stream can be used once
 * @throws Unreachable
 */
export async function connectOnce(
  host: Host,
  way: Route,
  options: SshOptions,
  means: () => Means | Promise<Means>,
): Promise<Connection> {
  const { default: lib } = await import('ssh2')
  const first = await means()
  const plain = await attemptsFor(host, way, options, first.home, lib, false)
  const refused = new Set<Attempt['method']>()
  try {
    return await logIn(host, way, options, first, plain, refused, !patient.has(host)).catch(
      async (error: unknown) => {
        if (!(error instanceof TooHasty)) throw error
        return logIn(host, way, options, await means(), plain, refused)
      },
    )
  } catch (error) {
    if (!(error instanceof Unreachable) || error.reason !== 'auth' || plain.locked === 0) throw error
    const unlocked = await attemptsFor(host, way, options, first.home, lib, true)
    return logIn(host, way, options, await means(), unlocked, refused)
  }
}

/** The server hung up, or said no more, on a signature that it had not asked for, or wants the cipher that was not offered in haste. */
class TooHasty extends Error {}

/** Hosts whose first shell was lost before it said a word: they are given time from then on. */
const patient = new WeakSet<Host>()

/** The first shell is asked for along with the login, or in its very event. */
async function logIn(
  host: Host,
  way: Route,
  options: SshOptions,
  { trust, through, proxy, isPassed = false }: Means,
  { attempts, unusable }: Attempts,
  refused: Set<Attempt['method']>,
  isHasty = false,
): Promise<Connection> {
  const { default: lib } = await import('ssh2')
  const password = typeof host.sudo === 'object' ? await options.secret(host.sudo.secret) : undefined
  const where = `${host.name} (${way.user}@${way.address}:${String(way.port)})`
  const auth = authSequence(attempts, refused)
  const offered = keyAlgorithms(host, way, trust)
  const given = through ?? proxy?.stream

  return new Promise((resolve, reject) => {
    const client = new lib.Client()
    const socket = given ?? (options.dial ?? dial(way))(way.address, way.port)
    let phase: Phase = given === undefined ? 'connect' : 'banner'
    let distrust: Distrust | undefined
    let unpinned: Unreachable | undefined
    let hostKey = ''
    let greeting = ''
    let timer = setTimeout(late, options.connectTimeoutSeconds * 1000)
    let closed = false
    let handler: Handler = auth.handler
    let hurried = false
    /** A channel that was asked for along with the login. */
    let early: Promise<Shell> | undefined
    const decide: Handler = (methods, partial, go) => handler(methods, partial, go)

    const asked = (): Asked => ({
      host: host.name,
      where,
      phase,
      connectTimeoutSeconds: options.connectTimeoutSeconds,
      distrust,
      tried: auth.tried,
      offered: auth.offered(),
      wantsMore: auth.wantsMore(),
      unusable,
      greeting,
    })
    function fail(
      error: Unreachable,
      wasHasty = hurried && phase === 'auth' && error.reason !== 'auth',
    ): void {
      clearTimeout(timer)
      client.destroy()
      socket.destroy()
      if (wasHasty) {
        reject(new TooHasty())
        return
      }
      if (proxy === undefined || phase !== 'banner' || error.reason === 'hostkey') {
        reject(error)
        return
      }
      void proxy.failure().then(how => {
        const what = `${where}: the ProxyCommand failed: ${how ?? error.message}`
        reject(new Unreachable(host.name, 'connect', what, `Try "ssh ${way.address}" on this machine.`))
      })
    }
    function next(to: Phase): void {
      phase = to
      clearTimeout(timer)
      if (to !== 'ready') timer = setTimeout(late, options.connectTimeoutSeconds * 1000)
    }
    function late(): void {
      fail(tookTooLong(asked()))
    }

    if (phase === 'connect') {
      socket.once('connect', () => {
        next('banner')
      })
    }
    client.on('handshake', () => {
      if (phase !== 'banner') return
      next('auth')
      ignoreOtherHostKeys(client)
      const ahead = pipelineExec(client)
      const first = isHasty
        ? pipelineLogin(client, auth, {
            onSent() {
              if (isPassed) return
              early = openChannel()
              early.catch(() => undefined)
              ahead.ask(bootCommand(host.sudo))
            },
            onRefused() {
              early = undefined
              ahead.forget()
            },
          })
        : undefined
      if (first === undefined) return
      hurried = true
      handler = first
    })
    client.on('error', error => {
      if (error.level === 'agent' || phase === 'ready') return
      const why = distrust === undefined && unpinned !== undefined ? unpinned : explain(error, asked())
      if (isHasty && / cipher$/.test(error.message)) fail(why, true)
      else fail(why)
    })
    client.on('close', () => {
      closed = true
      if (phase !== 'ready') fail(explain(new Error('the server closed the connection'), asked()))
      else
        early?.then(
          shell => shell.greeted() || patient.add(host),
          () => patient.add(host),
        )
    })
    client.on('ready', () => {
      next('ready')
      let first = early ?? (isPassed ? undefined : openChannel())
      first?.catch(() => undefined)
      resolve({
        shell() {
          const shell = first ?? openChannel()
          first = undefined
          return shell
        },
        forward: (to, port) =>
          new Promise((give, refuse) => {
            client.forwardOut('127.0.0.1', 0, to, port, (error, stream) => {
              if (error === undefined) give(stream)
              else refuse(error)
            })
          }),
        hostKey,
        closed: () => closed,
        close() {
          closed = true
          client.destroy()
          socket.destroy()
        },
      })
    })

    function openChannel(): Promise<Shell> {
      return new Promise((give, refuse) => {
        if (closed) {
          refuse(new ShellLost(false, ''))
          return
        }
        const onClose = (): void => {
          refuse(new ShellLost(false, ''))
        }
        client.once('close', onClose)
        // On a connection that has just gone `exec` throws.
        const open = (run: () => void): void => {
          try {
            run()
          } catch {
            onClose()
          }
        }
        open(() =>
          client.exec(bootCommand(host.sudo), (error, channel) => {
            client.removeListener('close', onClose)
            if (error !== undefined) {
              const reason = (error as { reason?: unknown }).reason
              refuse(
                typeof reason === 'number' ? new NoRoom(error.message) : new ShellLost(false, error.message),
              )
              return
            }
            becomeRoot({ ...host, user: way.user }, channel, password).then(
              () => {
                give(openShell(channel, randomBytes(16).toString('hex'), options.env))
              },
              (why: unknown) => {
                channel.destroy()
                refuse(why instanceof Error ? why : new Error(String(why)))
              },
            )
          }),
        )
      })
    }

    client.connect({
      sock: socket,
      username: way.user,
      readyTimeout: 0,
      keepaliveInterval: 10_000,
      keepaliveCountMax: 3,
      algorithms: algorithms(offered, options.pins?.[host.name]?.split(' ')[0], isHasty),
      hostVerifier: (key: Buffer) => {
        hostKey = `${keyType(key)} ${fingerprint(key)}`
        distrust = trust.check(way, key)
        unpinned = checkPin(host.name, where, hostKey, options.pins)
        return distrust === undefined && unpinned === undefined
      },
      authHandler: decide as unknown as ssh2.AuthHandlerMiddleware,
    })
    // Not before `connect`, whose own listener has to be there when it flows.
    socket.once('data', (chunk: Buffer) => (greeting = chunk.toString('latin1', 0, 200)))
  })
}

function keyAlgorithms(host: Host, way: Route, trust: Trust): readonly string[] {
  try {
    return trust.algorithms(way)
  } catch (error) {
    const what = `${host.name}: the known host keys cannot be read: ${error instanceof Error ? error.message : String(error)}`
    throw new Unreachable(host.name, 'hostkey', what, 'Make the file readable, or take it out of the list.')
  }
}

/**
 * For so long the first address of a name is tried before its next. Node's quarter of a second gives a host up that is far away, or whose first
 * packet was lost: that is sent again after one second, and after three.
 */
const ADDRESS_MS = 4000

function dial({ family, bindAddress }: Route): (address: string, port: number) => net.Socket {
  return (address, port) =>
    gathering(
      net.connect({
        host: address,
        port,
        noDelay: true,
        autoSelectFamilyAttemptTimeout: ADDRESS_MS,
        ...(family !== undefined && { family }),
        ...(bindAddress !== undefined && { localAddress: bindAddress }),
      }),
    )
}

/** Sends in one piece what is written in one go: ssh2 writes each packet in three, and each would wake the host. */
function gathering(socket: net.Socket): net.Socket {
  const write = socket.write.bind(socket) as (...given: readonly unknown[]) => boolean
  return Object.assign(socket, {
    write(...given: readonly unknown[]): boolean {
      if (socket.writableCorked === 0) {
        socket.cork()
        process.nextTick(() => {
          socket.uncork()
        })
      }
      return write(...given)
    },
  })
}
