import { type Shell, ShellLost } from './shell.ts'
import { toError } from '../errors.ts'

/** The server refused to open another channel on this connection (sshd's MaxSessions). */
export class ChannelRefused extends Error {
  override readonly name = 'NoRoom'
}

export interface ShellPool {
  /**
   * Runs the task on a free shell, waiting if all shells are busy.
   * @param brief true if the task sends one message that is answered immediately, so other tasks can share the shell
   * @throws ShellLost, or the error from opening a shell
   */
  use<T>(task: (shell: Shell) => Promise<T>, brief?: boolean): Promise<T>
  /** Returns the maximum number of shells that this connection is known to allow. */
  limit(): number
  idle(): number
  close(): void
}

interface Waiter {
  readonly brief: boolean
  /** True once the task has waited long enough to justify opening another shell. */
  isOverdue: boolean
  readonly resolve: (shell: Shell) => void
  readonly reject: (error: Error) => void
}

/** Opening a shell costs the host about ten processes, so short tasks wait this long for an existing shell. */
const BRIEF_TASK_WAIT_MS = 2000

/**
 * Maximum number of shells per SSH connection.
 * sshd allows 10 by default, but also counts sessions that are still closing, so this limit leaves a margin.
 */
export const MAX_SHELLS = 8

/** Opens shells on demand, up to `maxShells`, and keeps them open. Lowers the limit if the server refuses a channel. */
export function createShellPool(open: () => Promise<Shell>, maxShells = MAX_SHELLS): ShellPool {
  /** Idle shells, with the most recently used shell last. */
  const free: Shell[] = []
  const all = new Set<Shell>()
  const waiters: Waiter[] = []
  let opening = 0
  let limit = maxShells

  /** Each long task needs its own shell, while all brief tasks can share one. */
  const shellsNeeded = (): number => {
    const long = waiters.filter(({ brief }) => !brief).length
    const urgent = all.size === 0 ? waiters : waiters.filter(({ isOverdue }) => isOverdue)
    return Math.max(long, Math.min(1, urgent.length))
  }

  const dispatch = (): void => {
    for (const shell of all) if (shell.closed()) all.delete(shell)
    while (waiters.length > 0) {
      const shell = free.pop()
      if (shell === undefined) break
      if (shell.closed()) continue
      const waiter = waiters.shift()
      if (waiter?.brief === true) free.push(shell)
      waiter?.resolve(shell)
    }
    while (shellsNeeded() > opening && all.size + opening < limit) {
      opening += 1
      open().then(
        shell => {
          opening -= 1
          all.add(shell)
          // Put the new shell last in line (shells are taken from the array's end), because it may still be starting
          // up.
          free.unshift(shell)
          dispatch()
        },
        (error: unknown) => {
          opening -= 1
          if (error instanceof ChannelRefused && all.size + opening > 0)
            limit = Math.max(1, all.size + opening)
          else {
            const cause = error instanceof ChannelRefused ? new ShellLost(false, error.message) : error
            waiters.shift()?.reject(toError(cause))
          }
          dispatch()
        },
      )
    }
  }

  return {
    async use(task, brief = false) {
      const shell = await new Promise<Shell>((resolve, reject) => {
        const waiter: Waiter = { brief, resolve, reject, isOverdue: !brief }
        waiters.push(waiter)
        dispatch()
        if (!brief || !waiters.includes(waiter)) return
        setTimeout(() => {
          waiter.isOverdue = true
          if (waiters.includes(waiter)) dispatch()
        }, BRIEF_TASK_WAIT_MS).unref()
      })
      try {
        return await task(shell)
      } finally {
        if (!brief && !shell.closed()) free.push(shell)
        dispatch()
      }
    },
    limit: () => limit,
    idle: () => free.filter(shell => !shell.closed()).length,
    close() {
      for (const shell of all) shell.close()
      for (const waiter of waiters.splice(0)) waiter.reject(new ShellLost(true, ''))
    },
  }
}
