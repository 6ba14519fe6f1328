import { expect, it } from 'vitest'
import type { Session } from '../../../src/hosts/session.ts'
import type { Fact } from '../../../src/plan/fact.ts'
import { MAX_POLL_PAUSE_MS } from '../../../src/run/longPoll.ts'
import type { Runtime } from '../../../src/run/runtime.ts'
import { join, member, toyFacts } from '../../support/toy.ts'
import { go, planOf, scripted, setting } from './scripted.ts'

const wakeable: Fact = { ...member, probe: args => ({ ...member.probe(args), wake: ['web', 'watch'] }) }

type Outcome = Awaited<ReturnType<NonNullable<Session['hold']>>>

/** Runs a step whose goal comes true after `trueAtMs`. Returns how late that was noticed, and the numbers of requests. */
async function waitFor(
  trueAtMs: number,
  hold: (leftMs: number, limitMs: number, runtime: Runtime) => Promise<Outcome>,
  fact = wakeable,
  pollMs = 0,
) {
  const script = scripted()
  const { runtime, hosts } = setting({ a: script }, { facts: new Map([...toyFacts, [member.name, fact]]) })
  const dueMs = runtime.clock.now() + trueAtMs
  let [polls, holds, lateMs] = [0, 0, Number.NaN]
  script.show = () => {
    polls += 1
    lateMs = runtime.clock.now() - dueMs
    return lateMs < 0 ? null : { joined: true, version: '1', up: true }
  }
  const connect: Runtime['connect'] = async host => {
    const session = await runtime.connect(host)
    return {
      ...session,
      probe: (...args) => runtime.clock.sleep(pollMs).then(() => session.probe(...args)),
      hold: (_, limitMs) => {
        holds += 1
        return hold(dueMs - runtime.clock.now(), limitMs, runtime)
      },
    }
  }
  const { run } = await go(planOf({ ...join('a', []), withinSeconds: 120 }), {
    runtime: { ...runtime, connect, maxPollPauseMs: MAX_POLL_PAUSE_MS },
    hosts,
  })
  expect(run.outcome).toBe('done')
  return { polls, holds, lateMs }
}

const cannotHold = (): Promise<Outcome> => Promise.resolve('failed')

const noEvent = (_: number, limitMs: number, { clock }: Runtime): Promise<Outcome> =>
  clock.sleep(limitMs).then(() => 'expired')
const TIMES_MS = [700, 9_300, 41_000, 97_010]

it.each(TIMES_MS)('is woken by a change after %i ms, and polls little meanwhile', async trueAtMs => {
  const { lateMs, polls } = await waitFor(trueAtMs, async (leftMs, limitMs, { clock }) => {
    await clock.sleep(Math.min(leftMs, limitMs))
    return leftMs <= limitMs ? 'ended' : 'expired'
  })
  expect(lateMs).toBeLessThan(500)
  expect(polls).toBeLessThan(70)
})

it.each<[string, Fact, Parameters<typeof waitFor>[1]]>([
  ['the query has no events', member, noEvent],
  [
    'the events miss this change',
    { ...wakeable, probe: args => ({ ...wakeable.probe(args), isWakePartial: true }) },
    noEvent,
  ],
  ['the host cannot hold an answer', wakeable, cannotHold],
  [
    'the event stream breaks',
    wakeable,
    async (leftMs, limitMs, { clock }) => {
      await clock.sleep(Math.max(0, Math.min(leftMs - 100, limitMs)))
      return leftMs - 100 <= limitMs ? 'failed' : 'expired'
    },
  ],
])('notices a change within half a second if %s', async (_, fact, hold) => {
  for (const trueAtMs of TIMES_MS) expect((await waitFor(trueAtMs, hold, fact, 90)).lateMs).toBeLessThan(500)
})

it('leaves a host half of its time if the query is slow', async () => {
  const { polls } = await waitFor(100_000, noEvent, member, 1000)
  expect(polls).toBeLessThan(56)
})

it('polls a query less and less often if each poll is a login', async () => {
  const { polls } = await waitFor(100_000, noEvent, { ...member, costly: true })
  expect(polls).toBeLessThan(45)
})

it.each([cannotHold, () => Promise.reject(new Error('lost'))])(
  'polls, after one try, on a host that cannot hold an answer',
  async hold => {
    expect((await waitFor(41_000, hold)).holds).toBe(1)
  },
)

it('polls at most four times a second during a burst of events', async () => {
  const { polls } = await waitFor(10_000, () => Promise.resolve('ended'))
  expect(polls).toBeGreaterThan(30)
  expect(polls).toBeLessThanOrEqual(43)
})
