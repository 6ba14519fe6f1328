import type { Fence } from './agent/lease.ts'
import type { Session } from './session.ts'

export interface EffectGuard {
  /** Awaited before each operation that changes the host. */
  readonly before?: () => Promise<void>
  /** If set, the host rejects changes unless this lease is still current. */
  readonly fence?: Fence
}

/** Session methods that only read from the host or store run records. */
type UnguardedMethod = 'probe' | 'hold' | 'lease' | 'keep' | 'audit' | 'hostKey' | 'read' | 'close'
/** All other session methods. Adding a method to `Session` causes a compile error until the method is classified. */
type GuardedMethods = { readonly [name in Exclude<keyof Session, UnguardedMethod>]: unknown }

/** Wraps a session so that every method that changes the host applies the guard. */
export function guardEffects(session: Session, { before, fence }: EffectGuard): Session {
  const guarded = async <Answer>(act: () => Promise<Answer>): Promise<Answer> => {
    await before?.()
    return act()
  }
  const fenceOption = fence && { fence }
  const effects = {
    exec: (line, options) => guarded(() => session.exec(line, { ...options, ...fenceOption })),
    write: (path, content, mode, callerFence) =>
      guarded(() => session.write(path, content, mode, fence ?? callerFence)),
    batch: session.batch && (steps => guarded(async () => session.batch?.({ ...steps, ...fenceOption }))),
    take:
      session.take &&
      ((path, from, bytes, mode, callerFence) =>
        guarded(
          () =>
            session.take?.(path, from, bytes, mode, fence ?? callerFence) ??
            Promise.reject(new Error('it takes no files')),
        )),
  } satisfies GuardedMethods & { readonly [name in keyof GuardedMethods]: Session[name] | undefined }
  const { batch: batched, take: taken, ...always } = effects
  return { ...session, ...always, ...(batched && { batch: batched }), ...(taken && { take: taken }) }
}
