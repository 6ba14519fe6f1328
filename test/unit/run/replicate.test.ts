import { gunzipSync, gzipSync } from 'node:zlib'
import { expect, it } from 'vitest'
import type { RunStoreAction } from '../../../src/hosts/agent/lease.ts'
import {
  chooseJournalCopyHosts,
  createJournalReplicator,
  downloadRunFile,
} from '../../../src/run/replicate.ts'
import type { Sessions } from '../../../src/run/runtime.ts'
import { applyRunStoreAction, ensureLeaseState } from '../../../src/simulator/lease.ts'

const sleep = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms).unref())

const packed = (text: string): string => `${gzipSync(text).toString('base64')}\n`

/** One host that keeps files, what is in them, and what it was asked. */
function host(kept: { readonly [path: string]: string } = {}): {
  readonly sessions: Sessions
  readonly kept: () => { readonly [path: string]: string }
  readonly asked: string[]
} {
  const custody = ensureLeaseState({ up: true, files: {}, jobs: {}, state: {} })
  Object.assign(custody.kept, kept)
  const asked: string[] = []
  const runStore = (act: RunStoreAction): Promise<Uint8Array | undefined> => {
    asked.push(act.verb)
    return Promise.resolve(applyRunStoreAction(custody, act))
  }
  const sessions = { to: () => Promise.resolve({ runStore } as never), closeAll: () => Promise.resolve() }
  const text = (file: string): string =>
    file
      .split('\n')
      .slice(0, -1)
      .map(line => gunzipSync(Buffer.from(line, 'base64')).toString())
      .join('')
  const now = () => Object.fromEntries(Object.entries(custody.kept).map(([path, file]) => [path, text(file)]))
  return { sessions, kept: now, asked }
}

it('of a new run no host is asked what it has', async () => {
  const { sessions, kept, asked } = host()
  const keeper = createJournalReplicator('R', ['h'], sessions, sleep, true)
  keeper.append('plan.json', '{}')
  keeper.append('journal.jsonl', 'one\n')
  await keeper.settle(1000)
  keeper.append('journal.jsonl', 'two\n')
  await keeper.settle(1000)
  expect(kept()).toEqual({ 'R/plan.json': '{}', 'R/journal.jsonl': 'one\ntwo\n' })
  expect(asked).toEqual(['put', 'put', 'put'])
})

it('what gathers goes along with an effect', async () => {
  const { sessions, kept } = host()
  const keeper = createJournalReplicator('R', ['h'], sessions, sleep, true)
  keeper.append('journal.jsonl', 'one\n')
  await sleep(600)
  keeper.append('journal.jsonl', 'seen\n')
  await sleep(50)
  expect(kept()).toEqual({ 'R/journal.jsonl': 'one\n' })
  keeper.append('journal.jsonl', 'intent\n', true)
  await sleep(50)
  expect(kept()).toEqual({ 'R/journal.jsonl': 'one\nseen\nintent\n' })
})

it('what a run says in plenty does not wait for its end', async () => {
  const { sessions, kept } = host()
  const keeper = createJournalReplicator('R', ['h'], sessions, sleep, true)
  keeper.append('journal.jsonl', 'one\n')
  await sleep(20)
  const much = 'x'.repeat(600_000)
  keeper.append('journal.jsonl', much)
  await sleep(100)
  // Less than a piece is left to gather.
  expect(much.length + 4 - (kept()['R/journal.jsonl']?.length ?? 0)).toBeLessThan(262_144)
  await keeper.settle(1000)
  expect(kept()['R/journal.jsonl']).toBe(`one\n${much}`)
})

it.each([
  ['what another run of that name left', packed('something else')],
  ['a beginning of ours, and more than was thought', packed('on')],
  ['a beginning of ours whose end was lost', packed('on') + packed('e, two').slice(0, 9)],
  ['what is no copy at all', 'something else\n'],
])('%s is found all the same', async (_, before) => {
  const { sessions, kept } = host({ 'R/journal.jsonl': before })
  const keeper = createJournalReplicator('R', ['h'], sessions, sleep, true)
  keeper.append('journal.jsonl', 'one, two and three\n')
  await keeper.settle(1000)
  expect(kept()).toEqual({ 'R/journal.jsonl': 'one, two and three\n' })
})

it('a resumed run reads the copy on the host, and sends only what is missing', async () => {
  const { sessions, kept, asked } = host({ 'R/journal.jsonl': packed('one\n') })
  const keeper = createJournalReplicator('R', ['h'], sessions, sleep)
  keeper.append('journal.jsonl', 'one\ntwo\n')
  await keeper.settle(1000)
  expect(kept()).toEqual({ 'R/journal.jsonl': 'one\ntwo\n' })
  expect(asked.slice(0, 2)).toEqual(['get', 'get'])
})

it('a truncated copy is read up to the cut, and an altered one is refused', async () => {
  const { sessions } = host({
    'R/cut.kept': packed('one\n') + packed('two\n').slice(0, 9),
    'R/altered.kept': packed('one\n').replace(/.{6}\n$/, 'AAAA==\n'),
  })
  expect((await downloadRunFile('h', 'R/cut.kept', sessions))?.toString()).toBe('one\n')
  await expect(downloadRunFile('h', 'R/altered.kept', sessions)).rejects.toThrow()
  expect(await downloadRunFile('h', 'R/none.kept', sessions)).toBeUndefined()
})

it('keeps the second copy of a journal in another site', () => {
  const hosts = ['east', 'east', 'west'].map((site, i) => ({ name: `h${i}`, site }))
  expect(chooseJournalCopyHosts(hosts)).toEqual(['h0', 'h2'])
})
