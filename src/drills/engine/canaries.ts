import type { Canaries, CanaryRequest, CanaryResult, ClientCanary, Drill, Service } from '../../plan/drill.ts'
import { Fenced } from '../../hosts/agent/lease.ts'
import { Unreachable } from '../../hosts/session.ts'
import { resolveCommandPlaceholders } from '../../run/bind.ts'
import type { DrillEvent } from '../../run/drillEvent.ts'
import type { DrillState } from './state.ts'
import type { Sessions, Runtime } from '../../run/runtime.ts'

/** Context for the test clients ("canaries") that use the registry and an application throughout a drill. */
export interface CanaryContext {
  readonly id: string
  readonly drill: Drill
  /** Undefined on a cluster without a registry. */
  readonly canaries: Canaries | undefined
  readonly urlCanary: CanaryRequest | undefined
  readonly clientCanary?: ClientCanary | undefined
  readonly runtime: Runtime
  readonly sessions: Sessions
  readonly record: (event: DrillEvent) => void
  readonly maxSleepMs: number
}

export interface RunningCanaries {
  /** Digest of the image that the test client pulls. Undefined until the first push succeeds. */
  readonly digest: () => string | undefined
  readonly stop: () => Promise<void>
}

/**
 * Sends one test request to the registry. Returns undefined if the result is unknown, for example because the host that
 * sends it is unreachable.
 * @param job unique name for a write request, which keeps a resumed drill from writing twice
 */
export async function runCanaryOnce(
  line: CanaryRequest,
  { runtime, sessions }: Pick<CanaryContext, 'runtime' | 'sessions'>,
  job?: string,
): Promise<CanaryResult | undefined> {
  try {
    const session = await sessions.to(line.host)
    const bound = await resolveCommandPlaceholders(line.command, runtime, () => Promise.resolve(undefined))
    const timeoutMs = line.timeoutSeconds * 1000
    const exit =
      job === undefined
        ? (await session.probe([bound], { timeoutMs }))[0]
        : await session.exec(bound, { job, timeoutMs, onLine: () => undefined })
    return exit?.code === undefined
      ? undefined
      : line.read({ ...exit, stderr: runtime.redact.text(exit.stderr) })
  } catch (error) {
    if (error instanceof Unreachable || error instanceof Fenced) return undefined
    throw error
  }
}

/** Starts one loop of test requests per service. Unexpected errors are passed to `fail`. */
export function startCanaries(
  context: CanaryContext,
  before: DrillState,
  fail: (error: unknown) => void,
): RunningCanaries {
  const { id, drill, canaries, urlCanary, runtime, record, maxSleepMs } = context
  const { clock } = runtime
  let stopped = false
  const isStopped = (): boolean => stopped
  let digest = before.written.find(write => write.service === 'push')?.digest
  const buildRequest = (service: Service, tag: string): CanaryRequest | undefined => {
    if (service === 'url') return urlCanary
    if (service === 'read' || service === 'write') return context.clientCanary?.(service, tag)
    if (service !== 'pull') return canaries?.[service](tag)
    return digest === undefined ? undefined : canaries?.pull(digest)
  }
  const loop = async (service: Service, everySeconds: number): Promise<void> => {
    let seq = before.next[service]
    let nextMs = clock.now()
    while (!isStopped()) {
      const startedMs = clock.now()
      const tag = `drill-${id}-${seq}`.toLowerCase()
      const isWrite = ['push', 'metadata', 'write'].includes(service)
      const line = buildRequest(service, tag)
      if (line !== undefined) {
        const writeJob = isWrite ? `${id}.canary-${service}.${seq}` : undefined
        const result = await runCanaryOnce(line, context, writeJob)
        if (isStopped()) return
        if (service === 'push' && result?.ok === true) digest ??= result.digest
        record({
          kind: 'canary',
          service,
          seq,
          startedAt: new Date(startedMs).toISOString(),
          ok: result?.ok ?? null,
          ...(isWrite && { tag }),
          ...(result?.digest !== undefined && { digest: result.digest }),
          ...(result === undefined && { detail: `${drill.canaries.from} could not be asked` }),
          ...(result?.detail !== undefined && { detail: result.detail }),
        })
        seq += 1
      }
      // If a request took longer than the interval, start the next one immediately.
      nextMs = Math.max(nextMs + everySeconds * 1000, clock.now())
      // Sleep in short slices so that a stop request takes effect quickly.
      while (!isStopped() && clock.now() < nextMs)
        await clock.sleep(Math.min(nextMs - clock.now(), maxSleepMs))
    }
  }
  const { everySeconds } = drill.canaries
  const loops = (['push', 'pull', 'metadata', 'url', 'read', 'write'] as const).flatMap(service => {
    const intervalSeconds = everySeconds[service]
    return intervalSeconds === undefined ? [] : [loop(service, intervalSeconds).catch(fail)]
  })
  return {
    digest: () => digest,
    stop: async () => {
      stopped = true
      await Promise.all(loops)
    },
  }
}
