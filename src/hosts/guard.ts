import type { Fence } from './agent/lease.ts'
import type { Session } from './session.ts'

export interface EffectGuard {
  /** A hook that runs, and must finish, before each operation that changes the host. */
  readonly before?: () => Promise<void>
  /** The run's lock on the host. If set, the host rejects changes once another run has taken the lock. */
  readonly fence?: Fence
}

/**
 * Session methods that may be called without holding the host's lock. They read from the host, manage runbook's own files and
 * connections, or stop a job.
 */
type UnguardedMethod =
  | 'probe'
  | 'hold'
  | 'recall'
  | 'lease'
  | 'runStore'
  | 'audit'
  | 'hostKey'
  | 'read'
  | 'close'
/**
 * The session methods that change the host.
 * Derived from `Session`, so that a new method causes a compile error until it is either guarded or listed as unguarded.
 */
type GuardedMethods = { readonly [name in Exclude<keyof Session, UnguardedMethod>]: unknown }

export function guardEffects(session: Session, { before, fence }: EffectGuard): Session {
  const guarded = async <Answer>(act: () => Promise<Answer>): Promise<Answer> => {
    await before?.()
    return act()
  }
  const fenceOption = fence && { fence }
  const sendSequence = session.sequence?.bind(session)
  const writeChunk = session.take?.bind(session)
  const streamOutput = session.stream?.bind(session)
  const attachToCommand = session.attach?.bind(session)
  const { exec, write, sequence, take, stream, attach } = {
    exec: (line, options) => guarded(() => session.exec(line, { ...options, ...fenceOption })),
    write: (path, content, mode, callerFence) =>
      guarded(() => session.write(path, content, mode, fence ?? callerFence)),
    sequence: sendSequence && (steps => guarded(async () => sendSequence({ ...steps, ...fenceOption }))),
    take:
      writeChunk &&
      ((path, from, bytes, mode, callerFence) =>
        guarded(() => writeChunk(path, from, bytes, mode, fence ?? callerFence))),
    stream: streamOutput && ((...call) => guarded(() => streamOutput(...call))),
    attach: attachToCommand && ((...call) => guarded(() => attachToCommand(...call))),
  } satisfies GuardedMethods & { readonly [name in keyof GuardedMethods]: Session[name] | undefined }
  return {
    ...session,
    exec,
    write,
    ...(sequence && { sequence }),
    ...(take && { take }),
    ...(stream && { stream }),
    ...(attach && { attach }),
  }
}
