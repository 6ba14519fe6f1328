import type { Connect, Session } from '../hosts/session.ts'
import type { CallCounter } from './faults.ts'
import { PROBE_TIMEOUT_RESULT, TIMEOUT_RESULT } from './connect.ts'

/** A fault that makes the remote call with index `at` time out. */
export interface TimeoutFault {
  readonly at: number
  readonly kind: 'timed-out'
}

/**
 * Wraps `connect` so that the remote call selected by `fault` times out, unless that call is a file transfer.
 * A slow command is stopped halfway. A fast command completes, but is still reported as timed out.
 */
export function injectTimeout(connect: Connect, calls: CallCounter, fault: TimeoutFault): Connect {
  const isDue = (): boolean => calls.count++ === fault.at
  return async host => {
    const session = await connect(host)
    return {
      async probe(lines, options) {
        calls.probes.add(calls.count)
        return isDue() ? lines.map(() => PROBE_TIMEOUT_RESULT) : session.probe(lines, options)
      },
      async exec(line, options) {
        if (!isDue()) return session.exec(line, options)
        const exit = await session.exec(line, { ...options, timeoutMs: 1 })
        return exit.timedOut === true ? exit : TIMEOUT_RESULT
      },
      write(...file) {
        calls.count += 1
        return session.write(...file)
      },
      ...(session.read && {
        read(...piece: Parameters<NonNullable<Session['read']>>) {
          calls.probes.add(calls.count)
          calls.count += 1
          return session.read?.(...piece) ?? Promise.resolve(undefined)
        },
      }),
      ...(session.stream && {
        stream: async (...call: Parameters<NonNullable<Session['stream']>>) =>
          (isDue() ? undefined : await session.stream?.(...call)) ?? TIMEOUT_RESULT,
      }),
      ...(session.take && {
        take(...piece: Parameters<NonNullable<Session['take']>>) {
          calls.count += 1
          return session.take?.(...piece) ?? Promise.resolve(TIMEOUT_RESULT)
        },
      }),
      close: () => session.close(),
    } satisfies Session
  }
}
