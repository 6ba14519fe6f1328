import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { Unreachable } from '../../../src/hosts/session.ts'
import type { HostName } from '../../../src/plan/step.ts'
import { endLease, type Lease } from '../../../src/run/lease.ts'
import { takeLease } from '../../../src/run/takeLease.ts'
import {
  type Holder,
  type HostLease,
  deriveLeaseStateFromStatus,
  readLeases,
} from '../../../src/run/leaseState.ts'
import type { Clock, Sessions } from '../../../src/run/runtime.ts'
import { createVirtualClock } from '../../../src/simulator/clock.ts'
import { applyLeaseAction } from '../../../src/simulator/lease.ts'
import type { HostLeaseState } from '../../../src/simulator/simulation.ts'

const all = ['h1', 'h2', 'h3', 'h4'] as const

/** Hosts that know leases and nothing else, each so far away on each way. */
function hosts(clock: Clock): {
  readonly custody: ReadonlyMap<HostName, HostLeaseState>
  readonly from: (delaysMs: readonly number[]) => Sessions
} {
  const custody = new Map<HostName, HostLeaseState>(
    all.map(name => [name, { leases: [], audit: [], kept: {} }]),
  )
  return {
    custody,
    from(delaysMs) {
      let sent = 0
      const delay = (): number => delaysMs[sent++ % delaysMs.length] ?? 0
      return {
        to: name =>
          Promise.resolve({
            async lease(act: Parameters<typeof applyLeaseAction>[1]) {
              await clock.sleep(delay())
              const own = custody.get(name)
              if (own === undefined) throw new Error(name)
              const observed = applyLeaseAction(own, act, Math.floor(clock.now() / 1000))
              await clock.sleep(delay())
              return observed
            },
          } as never),
        closeAll: () => Promise.resolve(),
      }
    },
  }
}

function holder(run: string): Holder {
  const process = { table: '', pid: 1 }
  return { state: 'held', run, plan: run, name: run, who: run, from: run, process, since: run }
}

/** What a run leaves that is not over. */
function leftBy(run: string): HostLeaseState['leases'][number] {
  const ended = JSON.stringify({ how: 'left', at: '', who: run })
  return { nonce: run, record: JSON.stringify(holder(run)), beatSeconds: 1, ended }
}

async function reach(
  run: string,
  wanted: readonly HostName[],
  sessions: Sessions,
  clock: Clock,
): Promise<HostLease | undefined> {
  const taken = await takeLease(wanted, sessions, holder(run), {
    nonce: run,
    continues: ['old'],
    hasProcessExited: () => false,
    waitSeconds: 0,
    onWait: () => undefined,
    clock,
  })
  return 'blocked' in taken ? taken.blocked : undefined
}

it('of runs that reach for overlapping hosts at once at least one gets all of its own, and no host has two', async () => {
  const run = fc.record({
    hosts: fc.subarray([...all], { minLength: 1 }),
    startMs: fc.integer({ min: 0, max: 100 }),
    delaysMs: fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1, maxLength: 8 }),
  })
  await fc.assert(
    fc.property(fc.array(run, { minLength: 2, maxLength: 5 }), fc.boolean(), async (runs, isResumed) => {
      const clock = createVirtualClock(1_000_000)
      const { custody, from } = hosts(clock)
      if (isResumed) for (const { leases } of custody.values()) leases.push(leftBy('old'))
      const ends = await Promise.all(
        runs.map(async ({ hosts: wanted, startMs, delaysMs }, i) => {
          await clock.sleep(startMs)
          return reach(`r${String(i)}`, wanted, from(delaysMs), clock)
        }),
      )
      const winners = runs.flatMap((one, i) =>
        ends[i] === undefined ? [{ ...one, nonce: `r${String(i)}` }] : [],
      )
      expect(winners.length).toBeGreaterThan(0)
      const holding = [...custody].flatMap(([name, { leases }]) => {
        const newest = leases.at(-1)
        return newest === undefined || newest.ended !== undefined ? [] : [`${name} ${newest.nonce}`]
      })
      expect(holding.sort()).toEqual(
        winners.flatMap(({ hosts: wanted, nonce }) => wanted.map(name => `${name} ${nonce}`)).sort(),
      )
    }),
    { numRuns: 1000 },
  )
})

it('a second controller learns at once who holds the lease', async () => {
  const clock = createVirtualClock(1_000_000)
  const { from } = hosts(clock)
  expect(await reach('r1', ['h1', 'h2'], from([1]), clock)).toBeUndefined()
  const startedMs = clock.now()
  expect(await reach('r2', ['h2', 'h3'], from([1]), clock)).toMatchObject({ host: 'h2', state: 'held' })
  expect(clock.now() - startedMs).toBeLessThan(100)
})

it('a resume takes over the fresh lock of its run only if the process that holds it has exited', async () => {
  const clock = createVirtualClock(1_000_000)
  const sessions = hosts(clock).from([1])
  await reach('old', ['h1'], sessions, clock)
  const options = { nonce: 'again', continues: ['old'], waitSeconds: 0, onWait: () => undefined, clock }
  const resume = (hasExited: boolean) =>
    takeLease(['h1'], sessions, holder('old'), { ...options, hasProcessExited: () => hasExited })
  expect(await resume(false)).toMatchObject({ blocked: { host: 'h1', state: 'held' } })
  expect(await resume(true)).toHaveProperty('lease')
})

it('a run that is not over keeps others off also when it could not be resumed, since a host was lost just then', async () => {
  const clock = createVirtualClock(1_000_000)
  const { custody, from } = hosts(clock)
  for (const name of ['h1', 'h2']) custody.get(name)?.leases.push(leftBy('r1'))
  const sessions = from([1])
  const isLost: Sessions = {
    ...sessions,
    async to(name) {
      const session = await sessions.to(name)
      return {
        ...session,
        lease: act =>
          name === 'h2' && act.verb === 'take'
            ? Promise.reject(new Unreachable('h2', 'lost', 'h2 is gone', ''))
            : (session.lease?.(act) ?? Promise.reject(new Error('no lease'))),
      }
    },
  }
  for (const run of ['r1', 'r2']) {
    const options = {
      continues: ['r1'],
      waitSeconds: 0,
      hasProcessExited: () => false,
      onWait: () => undefined,
      clock,
    }
    await expect(takeLease(['h1', 'h2'], isLost, holder(run), { ...options, nonce: run })).rejects.toThrow(
      'h2 is gone',
    )
    expect((await readLeases(['h1'], sessions)).leases).toMatchObject([
      { state: 'interrupted', holder: { run: 'r1' } },
    ])
  }
  expect(await reach('r3', ['h1'], sessions, clock)).toMatchObject({ state: 'interrupted' })
  expect(await reach('r3', ['h3'], sessions, clock)).toBeUndefined()
})

it('who saw free hosts, and reads a plan for long, is kept off by a run that came meanwhile and is not over', async () => {
  const clock = createVirtualClock(1_000_000)
  const { custody, from } = hosts(clock)
  const sessions = from([1])
  const atMs = clock.now()
  const session = await sessions.to('h1')
  const observed = await session.lease?.({ verb: 'look' })
  custody.get('h1')?.leases.push(leftBy('r1'))
  const taken = await takeLease(['h1'], sessions, holder('r2'), {
    nonce: 'r2',
    continues: [],
    hasProcessExited: () => false,
    waitSeconds: 0,
    onWait: () => undefined,
    clock,
    ...(observed && { before: { atMs, leases: new Map([['h1', observed]]) } }),
  })
  expect(taken).toMatchObject({ blocked: { host: 'h1', state: 'interrupted', holder: { run: 'r1' } } })
})

/** Locks h1 for a run that is new or resumed, and that a change freeze allows. */
async function lock(run: Holder, sessions: Sessions, clock: Clock): Promise<Lease> {
  const taken = await takeLease(['h1'], sessions, run, {
    nonce: `${run.run} at ${String(clock.now())}`,
    continues: [run.run],
    hasProcessExited: () => false,
    mayBypassFreeze: () => true,
    waitSeconds: 0,
    onWait: () => undefined,
    clock,
  })
  if ('blocked' in taken) throw new Error(`h1 is ${taken.blocked.state}`)
  return taken.lease
}

const freeze: Holder = { ...holder(''), state: 'frozen', reason: 'audit', ttlSeconds: 3600 }

it('a change freeze comes back after a run that it allowed was interrupted and resumed', async () => {
  const clock = createVirtualClock(1_000_000)
  const sessions = hosts(clock).from([1])
  await lock(freeze, sessions, clock)
  await (await lock(holder('r1'), sessions, clock)).end({ how: 'left', at: '', who: 'r1' }, {})
  await (await lock(holder('r1'), sessions, clock)).end({ how: 'released', at: '', who: 'r1' }, {})
  const { leases } = await readLeases(['h1'], sessions)
  expect(leases).toMatchObject([{ state: 'frozen', holder: { reason: 'audit' } }])
})

it('a resume trusts the records of its jobs only if no later lock could hide a reboot', async () => {
  const listTrusted = async (...later: HostLeaseState['leases']): Promise<readonly HostName[]> => {
    const clock = createVirtualClock(1_000_000)
    const { custody, from } = hosts(clock)
    custody.get('h1')?.leases.push(leftBy('r1'), ...later)
    return [...(await lock(holder('r1'), from([1]), clock)).continued]
  }
  const withdrawn = JSON.stringify({ how: 'withdrawn', at: '', who: 'r2', before: holder('r1') })
  expect(await listTrusted()).toEqual(['h1'])
  expect(await listTrusted({ ...leftBy('r2'), ended: withdrawn })).toEqual([])
})

const shortFreeze = { state: 'frozen', ttlSeconds: 60 }

it.each<[string, HostLease['state'], object, object]>([
  ['a lock with a heartbeat 90 s ago', 'held', { state: 'held' }, { ageSeconds: 90 }],
  ['a lock with an older heartbeat', 'interrupted', { state: 'held' }, { ageSeconds: 91 }],
  ['a lock from before a reboot', 'interrupted', { state: 'held' }, { upSeconds: 1 }],
  ['a freeze in its last second', 'frozen', shortFreeze, { ageSeconds: 60 }],
  ['a freeze past its time', 'free', shortFreeze, { ageSeconds: 61 }],
  ['a freeze of unknown age', 'frozen', shortFreeze, {}],
  ['a freeze from before a recent reboot', 'frozen', shortFreeze, { upSeconds: 1 }],
  ['a freeze that is shorter than the uptime', 'free', shortFreeze, { upSeconds: 61 }],
])('a host with %s is %s', (_, state, record, times) => {
  const status = {
    epoch: 1,
    nonce: '',
    record: JSON.stringify({ ...holder('r1'), ...record }),
    ageSeconds: undefined,
    ...times,
  }
  expect(deriveLeaseStateFromStatus('h1', status).state).toBe(state)
})

it('a run learns from its heartbeat, and again at its end, that its lock was broken', async () => {
  const clock = createVirtualClock(1_000_000)
  const sessions = hosts(clock).from([1])
  const lease = await lock(holder('r1'), sessions, clock)
  expect(await lease.beat()).toBeUndefined()
  await endLease({ host: 'h1', state: 'held', epoch: 1 }, sessions, { how: 'broken', at: '', who: 'r2' }, {})
  expect(await lease.beat()).toBe('h1')
  expect((await lease.end({ how: 'released', at: '', who: 'r1' }, {})).lost).toEqual(['h1'])
})
