import type { CanaryRequest, CanaryResult, Service } from '../../plan/drill.ts'
import { Fenced } from '../../hosts/agent/lease.ts'
import { Unreachable } from '../../hosts/session.ts'
import { resolveCommandPlaceholders } from '../../run/bind.ts'
import type { DrillContext, PhaseContext } from './context.ts'
import { type DrillState, listRestoredBackups } from './state.ts'

/** Context for the test clients ("canaries") that use the registry and an application throughout a drill. */
export type CanaryContext = DrillContext & Pick<PhaseContext, 'record'>

/**
 * Sends one test request to the registry. Returns undefined if the result is unknown, for example because the host that
 * sends it is unreachable.
 * @param job unique name for a write request, which keeps a resumed drill from writing twice
 */
export async function runCanaryOnce(
  request: CanaryRequest,
  { runtime, sessions }: Pick<CanaryContext, 'runtime' | 'sessions'>,
  job?: string,
): Promise<CanaryResult | undefined> {
  try {
    const session = await sessions.to(request.host)
    const bound = await resolveCommandPlaceholders(request.command, runtime, () => Promise.resolve(undefined))
    const timeoutMs = request.timeoutSeconds * 1000
    const exit =
      job === undefined
        ? (await session.probe([bound], { timeoutMs }))[0]
        : await session.exec(bound, { job, timeoutMs, onLine: () => undefined })
    return exit?.code === undefined
      ? undefined
      : request.read({ ...exit, stderr: runtime.redact.text(exit.stderr) })
  } catch (error) {
    if (error instanceof Unreachable || error instanceof Fenced) return undefined
    throw error
  }
}

/** Starts one loop of test requests per service, and returns the function that stops them. Unexpected errors go to `fail`. */
export function startCanaries(
  context: CanaryContext & Pick<PhaseContext, 'events'>,
  before: DrillState,
  fail: (error: unknown) => void,
): () => Promise<void> {
  const { id, drill, canaries, urlCanary, runtime, record, maxSleepMs } = context
  const { clock } = runtime
  let stopped = false
  const isStopped = (): boolean => stopped
  // The pull test downloads the image from the drill's first successful test push.
  let digest = before.written.find(write => write.service === 'push')?.digest
  let newestDigest = digest
  /**
   * Recreates the test clients' data after a restore. A backup made before the drill lacks the drill's test image and repository.
   */
  const replaceLostTestData = async (failed: Service, seq: number): Promise<void> => {
    if (!canaries || listRestoredBackups(context.events, 'registry').length === 0) return
    if (failed === 'pull') digest = newestDigest
    if (failed === 'push') await runCanaryOnce(canaries.prepare, context, `${id}.canary-prepare-again.${seq}`)
  }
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
      const request = buildRequest(service, tag)
      if (request !== undefined) {
        const writeJob = isWrite ? `${id}.canary-${service}.${seq}` : undefined
        const result = await runCanaryOnce(request, context, writeJob)
        if (isStopped()) return
        if (service === 'push' && result?.ok === true) newestDigest = result.digest
        digest ??= newestDigest
        record({
          kind: 'canary',
          service,
          seq,
          startedAt: new Date(startedMs).toISOString(),
          ok: result?.ok ?? null,
          ...(isWrite && { tag }),
          ...(result?.digest !== undefined && { digest: result.digest }),
          ...(result === undefined && { detail: `${drill.canaries.from} could not be queried` }),
          ...(result?.detail !== undefined && { detail: result.detail }),
        })
        if (result?.ok === false) await replaceLostTestData(service, seq)
        seq += 1
      }
      // If a request took longer than the interval, start the next one immediately.
      nextMs = Math.max(nextMs + everySeconds * 1000, clock.now())
      // Sleep in short intervals, so that the loop ends quickly when the test clients are stopped.
      while (!isStopped() && clock.now() < nextMs)
        await clock.sleep(Math.min(nextMs - clock.now(), maxSleepMs))
    }
  }
  const { everySeconds } = drill.canaries
  const loops = (['push', 'pull', 'metadata', 'url', 'read', 'write'] as const).flatMap(service => {
    const intervalSeconds = everySeconds[service]
    return intervalSeconds === undefined ? [] : [loop(service, intervalSeconds).catch(fail)]
  })
  return async () => {
    stopped = true
    await Promise.all(loops)
  }
}
