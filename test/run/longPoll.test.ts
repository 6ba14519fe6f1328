import { expect, it } from 'vitest'
import type { Session } from '../../src/hosts/session.ts'
import type { Fact } from '../../src/plan/fact.ts'
import type { World } from '../../src/run/world.ts'
import { join, member, toyFacts } from '../toy.ts'
import { go, planOf, scripted, setting } from './scripted.ts'

const wakeable: Fact = { ...member, probe: args => ({ ...member.probe(args), wake: ['web', 'watch'] }) }

type Outcome = Awaited<ReturnType<NonNullable<Session['hold']>>>

/** Runs a step whose goal comes true after `trueAtMs`. Returns how late that was noticed, and the numbers of requests. */
async function waitFor(
  trueAtMs: number,
  hold: (leftMs: number, limitMs: number, world: World) => Promise<Outcome>,
) {
  const script = scripted()
  const { world, hosts } = setting({ a: script }, { facts: new Map([...toyFacts, [member.name, wakeable]]) })
  const dueMs = world.clock.now() + trueAtMs
  let [polls, holds, lateMs] = [0, 0, Number.NaN]
  script.show = () => {
    polls += 1
    lateMs = world.clock.now() - dueMs
    return lateMs < 0 ? null : { joined: true, version: '1', up: true }
  }
  const connect: World['connect'] = async host => ({
    ...(await world.connect(host)),
    hold: (_, limitMs) => {
      holds += 1
      return hold(dueMs - world.clock.now(), limitMs, world)
    },
  })
  const { run } = await go(planOf({ ...join('a', []), withinSeconds: 120 }), {
    world: { ...world, connect },
    hosts,
  })
  expect(run.outcome).toBe('done')
  return { polls, holds, lateMs }
}

const cannotHold = (): Promise<Outcome> => Promise.resolve('failed')

it.each([700, 9_300, 41_000])('notices a change after %i ms within half a second', async trueAtMs => {
  const { lateMs } = await waitFor(trueAtMs, async (leftMs, limitMs, { clock }) => {
    await clock.sleep(Math.min(leftMs, limitMs))
    return leftMs <= limitMs ? 'ended' : 'expired'
  })
  expect(lateMs).toBeLessThan(500)
})

it.each([cannotHold, () => Promise.reject(new Error('lost'))])(
  'polls, after one try, on a host that cannot hold an answer',
  async hold => {
    const { holds, lateMs } = await waitFor(41_000, hold)
    expect(holds).toBe(1)
    expect(lateMs).toBeGreaterThan(500)
  },
)

it('polls at most four times a second during a burst of events', async () => {
  const { polls } = await waitFor(10_000, () => Promise.resolve('ended'))
  expect(polls).toBeGreaterThan(30)
  expect(polls).toBeLessThanOrEqual(43)
})
