import { expect, it } from 'vitest'
import { runPhase } from '../../../../src/drills/engine/phase.ts'
import { createDrillMonitor } from '../../../../src/drills/engine/watch.ts'
import { openSessions } from '../../../../src/run/runtime.ts'
import { toyPlan } from '../../../support/toy.ts'
import { scripted, setting } from '../../run/scripted.ts'

/** Watches the members a, b and c, of which b and c are down from this second on. */
function watch(downFromSecond: number) {
  const isEarly = (): boolean => runtime.clock.now() < Date.UTC(2026, 0, 1, 0, 0, downFromSecond)
  const member = (stays: boolean) => scripted({ show: () => ({ joined: true, up: stays || isEarly() }) })
  const { runtime } = setting({ a: member(true), b: member(false), c: member(false) })
  const drill = { canaries: { everySeconds: {} }, phases: [], abortWhen: [{ canary: 'pull', forSeconds: 9 }] }
  const sessions = openSessions(runtime.hosts, runtime.connect)
  const context = { ...toyPlan(['a', 'b', 'c']), drill, runtime, sessions, record: () => 0, faults: () => [] }
  return { runtime, monitor: createDrillMonitor(context as never) }
}

it.each([
  ['has no majority', 0, 'not healthy after 3 s'],
  ['loses its majority during the soak', 5, 'has failed again'],
])('a verification fails if the cluster %s', async (_, downFromSecond, message) => {
  const { runtime, monitor } = watch(downFromSecond)
  const phase = { kind: 'verify', groups: 'majority', withinSeconds: 3, soakSeconds: 10 }
  const context = { setup: { runtime }, monitor, signal: new AbortController().signal }
  void runtime.clock.sleep(6000).then(monitor.refresh)
  await expect(runPhase(phase as never, context as never)).rejects.toThrow(message)
})

it('an abort rule counts only an unbroken outage', () => {
  const { monitor } = watch(0)
  monitor.trackEvent({ kind: 'fault', state: 'on' } as never, 0)
  for (const [i, ok] of [false, true, false, false].entries())
    monitor.trackEvent({ kind: 'canary', service: 'pull', ok } as never, i * 1000)
  expect([10_999, 11_000].map(ms => monitor.findTriggeredAbortRule(ms) !== undefined)).toEqual([false, true])
})
