import { type Batch, runBatchSequentially } from '../hosts/protocol/batch.ts'
import { type Connect, type Session, type ByteSource, Unreachable } from '../hosts/session.ts'

export const faultKinds = ['refused', 'reply-lost', 'exit-1', 'killed-before', 'killed-after'] as const
/** A fault to inject. `at` is the zero-based index of the remote call, counted across all hosts. */
export interface Fault {
  readonly at: number
  readonly kind: (typeof faultKinds)[number]
}

/** Thrown to simulate that the controller process was killed. */
export class ControllerKilled extends Error {
  override readonly name = 'Killed'
}

export interface CallCounter {
  count: number
  /** Indexes of the calls that were read-only queries. */
  readonly probes: Set<number>
  /** True once the controller has been killed. */
  dead: boolean
}

const silentListener: Batch['listener'] = {
  already: () => undefined,
  begun: () => undefined,
  line: () => undefined,
  ended: () => undefined,
  done: () => undefined,
}

/** Wraps `connect` so that remote calls are counted and the call selected by `fault` fails. */
export function injectFault(connect: Connect, calls: CallCounter, fault?: Fault): Connect {
  const callWithFault = async <T>(
    host: string,
    call: () => Promise<T>,
    failed: T,
    probe = false,
  ): Promise<T> => {
    if (calls.dead) throw new ControllerKilled()
    if (probe) calls.probes.add(calls.count)
    const faultKind = calls.count++ === fault?.at ? fault.kind : undefined
    const lost = (): Unreachable =>
      new Unreachable(
        host,
        'lost',
        `the connection to ${host} was lost`,
        'resume when the host answers again',
      )
    switch (faultKind) {
      case undefined:
        return call()
      case 'refused':
        throw lost()
      case 'reply-lost':
        await call()
        throw lost()
      case 'exit-1':
        return failed
      case 'killed-before':
        calls.dead = true
        throw new ControllerKilled()
      case 'killed-after':
        // The host still runs the command, although the controller is dead.
        void call().catch(() => undefined)
        calls.dead = true
        throw new ControllerKilled()
    }
  }
  return async host => {
    const session = await connect(host)
    const failed = { code: 1, stdout: '', stderr: 'injected failure' }
    /**
     * Wraps a session to count its calls.
     * Queries inside a batch do not count as read-only, because the host continues the batch after them.
     */
    const wrapSession = (isOutsideBatch: boolean): Session => ({
      probe: (lines, options) =>
        callWithFault(
          host.name,
          () => session.probe(lines, options),
          lines.map(() => failed),
          isOutsideBatch,
        ),
      exec: (line, options) => callWithFault(host.name, () => session.exec(line, options), failed),
      write: (path, content, mode) =>
        callWithFault(host.name, () => session.write(path, content, mode), failed),
      ...(session.read !== undefined && {
        read: (path: string, from: number, blocks: number) =>
          callWithFault(host.name, async () => session.read?.(path, from, blocks), undefined, isOutsideBatch),
      }),
      ...(session.take !== undefined && {
        take: (path: string, from: number, bytes: Uint8Array | ByteSource, mode: string) =>
          callWithFault(
            host.name,
            async () => (await session.take?.(path, from, bytes, mode)) ?? failed,
            failed,
          ),
      }),
      ...(session.batch !== undefined && { batch: runBatch }),
      close: () => session.close(),
    })
    /** Runs a batch step by step, so that each check and effect counts as a separate call. */
    async function runBatch(batch: Batch): Promise<Awaited<ReturnType<typeof runBatchSequentially>>> {
      let finishedSteps = 0
      const listener = {
        ...batch.listener,
        already(step, results, lost) {
          finishedSteps = step + 1
          batch.listener.already(step, results, lost)
        },
        done(step, results) {
          finishedSteps = step + 1
          batch.listener.done(step, results)
        },
      } satisfies Batch['listener']
      try {
        return await runBatchSequentially(wrapSession(false), { ...batch, listener })
      } catch (error) {
        // If only the reply was lost, the host still runs the rest of the batch.
        if (fault?.kind === 'reply-lost' || fault?.kind === 'killed-after')
          await runBatchSequentially(session, {
            steps: batch.steps.slice(finishedSteps),
            listener: silentListener,
          }).catch(() => undefined)
        throw error
      }
    }
    return wrapSession(true)
  }
}

/** Maps equivalent faults to one fault. For a read-only query, a lost reply is the same as a lost request. */
export function canonicalFault(fault: Fault, calls: Pick<CallCounter, 'probes'>): Fault {
  if (!calls.probes.has(fault.at)) return fault
  if (fault.kind === 'reply-lost') return { at: fault.at, kind: 'refused' }
  return fault.kind === 'killed-after' ? { at: fault.at, kind: 'killed-before' } : fault
}
