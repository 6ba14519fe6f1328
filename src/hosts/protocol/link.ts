import type { Duplex } from 'node:stream'
import { DroppedBeforeBanner, Unreachable } from '../session.ts'
import { type ShellPool, createShellPool } from './pool.ts'
import { type Shell, ShellLost } from './shell.ts'

/** A connection to a host that reconnects automatically. */
export interface HostLink {
  /** Returns the current connection, connecting first if needed. @throws Unreachable */
  connection(): Promise<SshConnection>
  /**
   * Runs the task on a remote shell, and retries it after a lost connection, so the task must be idempotent.
   * Calling `progress()` resets the retry limit.
   * @param brief true for a quick task, which may share a shell with other tasks
   */
  use<T>(
    task: (shell: Shell, pool: ShellPool, progress: () => void) => Promise<T>,
    brief?: boolean,
  ): Promise<T>
  idle(): number
  close(): void | Promise<void>
}

interface PooledConnection {
  readonly connection: SshConnection
  readonly pool: ShellPool
}

/** A request is retried at least this many times after lost connections, even past the reconnect timeout. */
const MIN_RETRIES_AFTER_LOSS = 5
/** Maximum attempts at the first connection, which a busy sshd may drop (MaxStartups). About 12 seconds in all. */
const MAX_FIRST_CONNECT_TRIES = 8

export function createHostLink(
  name: string,
  connect: () => Promise<SshConnection>,
  options: { readonly reconnectSeconds: number; readonly refused: (output: string) => Unreachable },
): HostLink {
  let current: PooledConnection | undefined
  let connecting: Promise<PooledConnection> | undefined
  let hasConnected = false
  /** True once a remote shell has worked on this host. Later shell failures are then assumed to be temporary. */
  let hasAnswered = false
  let closed = false

  const connectWithRetry = async (): Promise<PooledConnection> => {
    const deadline = performance.now() + options.reconnectSeconds * 1000
    for (let tries = 1; ; tries++) {
      try {
        const connection = await connect()
        hasConnected = true
        current = { connection, pool: createShellPool(() => connection.shell()) }
        if (closed) await current.connection.close()
        return current
      } catch (error) {
        if (!(error instanceof Unreachable)) throw error
        const isTransient =
          error instanceof DroppedBeforeBanner ||
          (hasConnected && (error.reason === 'connect' || error.reason === 'timeout'))
        const isOutOfTries = !hasConnected && tries >= MAX_FIRST_CONNECT_TRIES
        if (!isTransient || closed || performance.now() > deadline || isOutOfTries) {
          if (!hasConnected || error.reason === 'hostkey' || error.reason === 'auth') throw error
          throw new Unreachable(
            name,
            'lost',
            `the connection to ${name} was lost and could not be made again within ${options.reconnectSeconds} s: ${error.message}`,
            'Commands already started on the host keep running. When the host is reachable again, resume the run to pick them up.',
          )
        }
        await sleepWithJitter(Math.min(5000, 100 * 2 ** tries))
      }
    }
  }

  const getConnection = (): Promise<PooledConnection> => {
    if (closed)
      return Promise.reject(
        new Unreachable(name, 'lost', `the session with ${name} was closed`, 'Connect again.'),
      )
    if (current !== undefined && !current.connection.closed()) return Promise.resolve(current)
    connecting ??= connectWithRetry().finally(() => {
      connecting = undefined
    })
    return connecting
  }

  return {
    connection: async () => (await getConnection()).connection,
    async use(task, brief) {
      let losses = 0
      let lastProgressMs = performance.now()
      const resetRetries = (): void => {
        losses = 0
        lastProgressMs = performance.now()
      }
      for (;;) {
        const { connection, pool } = await getConnection()
        try {
          const answer = await pool.use(shell => task(shell, pool, resetRetries), brief)
          hasAnswered = true
          return answer
        } catch (error) {
          if (!(error instanceof ShellLost)) throw error
          losses += 1
          hasAnswered ||= error.greeted
          const isPastDeadline = performance.now() - lastProgressMs > options.reconnectSeconds * 1000
          // Give up if the remote shell repeatedly fails to start.
          // But if a shell has worked on this host before, the host is probably just overloaded, so keep trying until the
          // deadline.
          const isRefused = !error.greeted && !connection.closed()
          if (isRefused && losses > 1 && (!hasAnswered || isPastDeadline)) throw options.refused(error.noise)
          if (!hasAnswered && losses > 1 && isPastDeadline)
            throw options.refused(error.noise === '' ? 'it prints nothing after the login' : error.noise)
          if (losses > MIN_RETRIES_AFTER_LOSS && isPastDeadline) {
            const message = `${name}: the connection was lost ${losses} times in a row`
            throw new Unreachable(
              name,
              'lost',
              message,
              'Check the network to this host, then resume the run.',
            )
          }
          await sleepWithJitter(Math.min(2000, 50 * 2 ** losses))
        }
      }
    },
    idle: () => (current === undefined || current.connection.closed() ? 0 : current.pool.idle()),
    close() {
      closed = true
      current?.pool.close()
      return current?.connection.close()
    },
  }
}

/** Sleeps for 50 to 100 % of `ms`, so that many clients do not retry at the same moment. */
function sleepWithJitter(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms * (0.5 + Math.random() / 2)))
}

export interface SshConnection {
  /** Opens a remote shell. @throws ChannelRefused, ShellLost or Unreachable ('sudo') */
  shell(): Promise<Shell>
  forward(address: string, port: number): Promise<Duplex>
  readonly closed: () => boolean
  /** Drops the SSH connection immediately, because an orderly shutdown would cost a round trip. */
  close(): void | Promise<void>
  /** The key that the host presented, in the form 'ssh-ed25519 SHA256:…'. */
  readonly hostKey?: string
  /** An OpenSSH ProxyCommand for using this host as a jump host. Set only when the system's `ssh` is the client. */
  readonly proxyCommand?: string
}
