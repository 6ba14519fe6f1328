import type { Sequence, SequenceStop } from '../hosts/sequence.ts'
import { type SimulatedSession, simulateSequence } from './sequence.ts'
import { type Connect, Unreachable } from '../hosts/session.ts'

export const faultKinds = ['refused', 'reply-lost', 'exit-1', 'killed-before', 'killed-after'] as const
/** A fault to inject. `at` is the zero-based index of the remote call, counted across all hosts. */
export interface Fault {
  readonly at: number
  readonly kind: (typeof faultKinds)[number]
}

export class ControllerKilled extends Error {
  override readonly name = 'Killed'
}

export interface CallCounter {
  count: number
  /** Indexes of the calls that were read-only queries. */
  readonly probes: Set<number>
  /** True once an injected fault has killed the simulated runbook process. */
  dead: boolean
}

const RESUME_HELP = 'resume when the host answers again'

const silentListener: Sequence['listener'] = {
  already: () => undefined,
  begun: () => undefined,
  line: () => undefined,
  ended: () => undefined,
  done: () => undefined,
}

export function injectFault(connect: Connect, calls: CallCounter, fault?: Fault): Connect {
  return async host => {
    const session: SimulatedSession = await connect(host)
    const failed = { code: 1, stdout: '', stderr: 'injected failure' }
    const inject = async <T>(call: () => Promise<T>, failedResult: T, isQuery = false): Promise<T> => {
      if (calls.dead) throw new ControllerKilled()
      if (isQuery) calls.probes.add(calls.count)
      const faultKind = calls.count++ === fault?.at ? fault.kind : undefined
      const lost = (): Unreachable =>
        new Unreachable(host.name, 'lost', `the connection to ${host.name} was lost`, RESUME_HELP)
      switch (faultKind) {
        case undefined:
          return call()
        case 'refused':
          throw lost()
        case 'reply-lost':
          await call()
          throw lost()
        case 'exit-1':
          return failedResult
        case 'killed-before':
          calls.dead = true
          throw new ControllerKilled()
        case 'killed-after':
          // Simulate a crash just after sending: runbook is dead, but the host still runs the command.
          void call().catch(() => undefined)
          calls.dead = true
          throw new ControllerKilled()
      }
    }
    const wrapSession = (isOutsideSequence: boolean): SimulatedSession => ({
      // A query inside a batch of steps ("sequence") does not count as read-only, because the rest of the batch changes the host.
      probe(lines, options) {
        const allFailed = lines.map(() => failed)
        return inject(() => session.probe(lines, options), allFailed, isOutsideSequence)
      },
      exec: (line, options) => inject(() => session.exec(line, options), failed),
      write: (path, content, mode) => inject(() => session.write(path, content, mode), failed),
      ...(session.read && {
        read: (...range) => inject(async () => session.read?.(...range), undefined, isOutsideSequence),
      }),
      ...(session.stream && {
        stream: (...call) => inject(async () => (await session.stream?.(...call)) ?? failed, failed),
      }),
      ...(session.take && {
        take: (path, from, bytes, mode) =>
          inject(async () => (await session.take?.(path, from, bytes, mode)) ?? failed, failed),
      }),
      ...(session.sequence !== undefined && { sequence: runSequence }),
      ...(session.recall && { recall: session.recall.bind(session) }),
      ...(session.appendToLog && { appendToLog: session.appendToLog }),
      close: () => session.close(),
    })
    /**
     * Runs a batch of steps ("sequence") with a separate remote call per check and command, so that a fault can hit any of them.
     */
    async function runSequence(sequence: Sequence): Promise<SequenceStop | undefined> {
      let finishedSteps = 0
      const listener = {
        ...sequence.listener,
        already(step, results) {
          finishedSteps = step + 1
          sequence.listener.already(step, results)
        },
        done(step, results) {
          finishedSteps = step + 1
          sequence.listener.done(step, results)
        },
      } satisfies Sequence['listener']
      try {
        return await simulateSequence(wrapSession(false), { ...sequence, listener })
      } catch (error) {
        // If the connection dropped or runbook was killed after sending the call, a real host would
        // still run the remaining steps.
        if (fault?.kind === 'reply-lost' || fault?.kind === 'killed-after')
          await simulateSequence(session, {
            name: sequence.name,
            steps: sequence.steps.slice(finishedSteps),
            listener: silentListener,
          }).catch(() => undefined)
        throw error
      }
    }
    return wrapSession(true)
  }
}

/**
 * A read-only query changes nothing, so a failure just after the query has the same effect as a failure just before it. Converts
 * the "after" fault to the "before" fault, so that the same case is not simulated twice.
 */
export function toEquivalentFaultBeforeQuery(fault: Fault, calls: Pick<CallCounter, 'probes'>): Fault {
  const hitsReadOnlyCall = calls.probes.has(fault.at)
  if (!hitsReadOnlyCall) return fault
  if (fault.kind === 'reply-lost') return { at: fault.at, kind: 'refused' }
  return fault.kind === 'killed-after' ? { at: fault.at, kind: 'killed-before' } : fault
}
