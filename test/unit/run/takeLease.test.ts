import { expect, it, vi } from 'vitest'
import { type Holder, deriveLeaseStateFromStatus } from '../../../src/run/leaseState.ts'
import type { HostLeaseState } from '../../../src/simulator/simulation.ts'
import type { LeaseAction } from '../../../src/hosts/agent/lease.ts'
import type { Sessions } from '../../../src/run/runtime.ts'
import { type TakeLeaseOptions, takeLease } from '../../../src/run/takeLease.ts'
import { applyLeaseAction } from '../../../src/simulator/lease.ts'
import { createVirtualClock } from '../../../src/simulator/clock.ts'

type StoredLease = HostLeaseState['leases'][number]

const NOW_SECONDS = 10_000_000
const holder = (run: string, more: Partial<Holder> = {}): Holder => ({
  state: 'held',
  run,
  plan: run,
  name: run,
  who: run,
  from: run,
  process: { table: '', pid: 1 },
  since: 'then',
  ...more,
})
const heldBy = (run: string, ageSeconds = 10, more = {}): StoredLease => ({
  nonce: run,
  record: JSON.stringify(holder(run, more)),
  beatSeconds: NOW_SECONDS - ageSeconds,
})
const ended = (how: string, lease: StoredLease): StoredLease => ({
  ...lease,
  ended: JSON.stringify({ how, at: '', who: '' }),
})

/** Lets run `mine` lock h1 and h2. `beforeTake` acts on a host just before the run asks for its lock. */
function prepare(leases: { readonly [host: string]: StoredLease[] } = {}) {
  const clock = createVirtualClock(NOW_SECONDS * 1000)
  const createHost = (name: string): HostLeaseState => ({ leases: leases[name] ?? [], audit: [], kept: {} })
  const hosts = { h1: createHost('h1'), h2: createHost('h2') }
  const send = (host: keyof typeof hosts, action: LeaseAction) =>
    applyLeaseAction(hosts[host], action, Math.floor(clock.now() / 1000))
  const to = (host: keyof typeof hosts) =>
    Promise.resolve({
      lease(action: LeaseAction) {
        site.requests.push(`${action.verb} ${host}`)
        return Promise.resolve((action.verb === 'take' && site.beforeTake(host)) || send(host, action))
      },
    })
  const site = {
    hosts,
    clock,
    requests: [] as string[],
    beforeTake: (_host: string): object | undefined => undefined,
    read: (host: keyof typeof hosts) => deriveLeaseStateFromStatus(host, send(host, { verb: 'look' })),
    snapshot: (...names: (keyof typeof hosts)[]) => ({
      atMs: 0,
      leases: new Map(names.map(host => [host, send(host, { verb: 'look' })])),
    }),
    take: (options: Partial<TakeLeaseOptions> = {}, own = holder('mine')) =>
      takeLease(['h2', 'h1'], { to } as unknown as Sessions, own, {
        nonce: 'now',
        continues: ['mine', 'undone'],
        hasProcessExited: () => false,
        waitSeconds: 0,
        onWait: () => undefined,
        clock,
        ...options,
      }),
  }
  return site
}

it.each<[string, StoredLease, string[]]>([
  ['it has left locked', ended('left', heldBy('mine')), ['h1']],
  ['it has released', ended('released', heldBy('mine')), []],
  ['another run has left locked', ended('left', heldBy('undone')), []],
  ['it has locked 29 days ago', heldBy('mine', 29 * 86_400), ['h1']],
  ['it has locked 30 days ago', heldBy('mine', 30 * 86_400), []],
])('a resume trusts the records of its jobs, or not, on a host that %s', async (_, lease, trusted) => {
  const taken = await prepare({ h1: [lease] }).take()
  expect('lease' in taken && [...taken.lease.continued]).toEqual(trusted)
})

const frozen = (more = {}) => heldBy('freeze', 100, { state: 'frozen', ...more })
const listDeeds = ({ audit }: HostLeaseState) => audit.map(line => (JSON.parse(line) as { did: string }).did)
const BACKUP = heldBy('other', 0, { backup: true })

it.each<[string, number, StoredLease, Partial<TakeLeaseOptions>]>([
  ['a run', 5, heldBy('other', 0), {}],
  ['a run whose process has exited', 5, heldBy('other'), { hasProcessExited: () => true }],
  ['a backup', 5, BACKUP, { signal: new AbortController().signal }],
  ['a backup whose process has exited', 0, BACKUP, { hasProcessExited: () => true }],
  ['an interrupted run', 0, ended('left', heldBy('other')), {}],
  ['a run, after Ctrl-C,', 0, heldBy('other'), { signal: AbortSignal.abort() }],
  ['a freeze', 5, frozen(), {}],
  ['a freeze that allows something else', 5, frozen(), { mayBypassFreeze: () => false }],
])(
  '%s is waited for %i of 5 seconds, and no host is locked meanwhile',
  async (_, seconds, lease, options) => {
    const site = prepare({ h2: [lease] })
    const taken = await site.take({ waitSeconds: 5, before: site.snapshot('h1', 'h2'), ...options })
    expect(taken).toMatchObject({ blocked: { host: 'h2' } })
    expect(site.clock.now() / 1000 - NOW_SECONDS).toBe(seconds)
    expect(site.requests.filter(request => request.endsWith('h1'))).toEqual(
      Array(seconds ? 4 : 1).fill('look h1'),
    )
  },
)

it.each<[('h1' | 'h2')[], boolean, string]>([
  [['h1', 'h2'], true, 'take h1,take h2'],
  [['h1'], false, 'look h1,look h2,take h1,take h2'],
])('after a look at %j, the hosts count as untouched: %s', async (seen, untouched, requests) => {
  const site = prepare()
  expect(await site.take({ before: site.snapshot(...seen) })).toMatchObject({ untouched })
  expect(site.requests.join()).toBe(requests)
  expect(listDeeds(site.hosts.h1)).toEqual(['began'])
})

it('a host on which another run came and went is locked, but not untouched', async () => {
  const site = prepare()
  const before = site.snapshot('h1', 'h2')
  site.hosts.h2.leases.push(ended('released', heldBy('now')))
  expect(await site.take({ before })).toMatchObject({ untouched: false })
  expect(site.requests).toEqual(['take h1', 'take h2', 'take h2'])
})

it.each<[string, number, StoredLease]>([
  ['has just come', 2, heldBy('other', 2)],
  ['has been there for long', 0, heldBy('other', 3)],
  ['is a freeze', 0, heldBy('other', 0, { state: 'frozen' })],
])('a competitor that %s gets %i seconds to step back', async (_, seconds, competitor) => {
  const site = prepare()
  const before = site.snapshot('h1', 'h2')
  site.hosts.h1.leases.push(competitor)
  const onUnsure = vi.fn()
  expect(await site.take({ before, onUnsure })).toMatchObject({ blocked: { host: 'h1' } })
  expect(site.clock.now() / 1000 - NOW_SECONDS).toBe(seconds)
  expect(listDeeds(site.hosts.h2)).toEqual(['began', 'stepped back'])
  expect(onUnsure).not.toHaveBeenCalled()
})

it.each<[string, string, StoredLease[]]>([
  ['steps back', 'lease', [ended('withdrawn', heldBy('other'))]],
  ['is followed by another', 'lease', [heldBy('other'), ended('released', heldBy('third'))]],
  ['does its run', 'blocked', [ended('released', heldBy('other'))]],
])('a collision with a competitor that %s ends in: %s', async (_, outcome, later) => {
  const site = prepare()
  const before = site.snapshot('h1', 'h2')
  site.hosts.h1.leases.push(heldBy('other', 0))
  void site.clock.sleep(250).then(() => site.hosts.h1.leases.splice(0, 1, ...later))
  expect(await site.take({ before })).toHaveProperty(outcome)
})

it('after a collision, hosts are locked in turn, and none after a refusal', async () => {
  const site = prepare()
  const { leases } = site.hosts.h1
  site.beforeTake = (host): undefined => {
    if (host === 'h1') leases.push(heldBy('other', 0))
  }
  void site.clock.sleep(250).then(() => (leases[0] = ended('withdrawn', heldBy('other'))))
  await site.take()
  expect(site.requests.filter(request => request.startsWith('take'))).toEqual([
    'take h1',
    'take h2',
    'take h1',
  ])
})

it.each<[string, () => object, string[][]]>([
  ['gone', () => Promise.reject(new Error('gone')), [['h2']]],
  ['h2 cannot write its lock file: full', () => ({ writeError: 'full' }), []],
])(
  '"%s" gives the other locks back, and names the hosts that may stay locked',
  async (error, answer, unsure) => {
    const site = prepare()
    site.beforeTake = host => (host === 'h2' ? answer() : undefined)
    const onUnsure = vi.fn()
    await expect(site.take({ onUnsure })).rejects.toThrow(error)
    expect([site.read('h1').state, onUnsure.mock.calls.flat()]).toEqual(['free', unsure])
  },
)

it.each<[string, StoredLease, Partial<TakeLeaseOptions>, object]>([
  ['a freeze', frozen({ ttlSeconds: 300 }), {}, { state: 'frozen', leftSeconds: 200 }],
  ['a freeze that was to be lifted', frozen(), { thaws: true }, { state: 'frozen' }],
  [
    'a run in a freeze',
    ended('left', heldBy('mine', 0, { frozen: holder('freeze', { state: 'frozen' }) })),
    {},
    { state: 'interrupted' },
  ],
])('%s is back after a failed attempt', async (_, lease, options, after) => {
  const site = prepare({ h1: [lease] })
  site.beforeTake = host => (host === 'h2' ? Promise.reject(new Error('gone')) : undefined)
  await expect(site.take({ mayBypassFreeze: () => true, ...options })).rejects.toThrow('gone')
  expect(site.read('h1')).toMatchObject(after)
})

it('a new freeze is audited as one, and revives none that has ended', async () => {
  const site = prepare({ h1: [ended('broken', heldBy('other', 0, { frozen: holder('freeze') }))] })
  await site.take({}, holder('', { state: 'frozen' }))
  expect([listDeeds(site.hosts.h1), site.read('h1').holder?.frozen]).toEqual([['froze'], undefined])
})
