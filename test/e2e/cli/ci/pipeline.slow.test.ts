// `ci review` and `ci apply`, in the situations that the enumeration of orders does not have.
import { gzipSync } from 'node:zlib'
import { expect, it, onTestFinished } from 'vitest'
import { decodeJournalCopy } from '../../../../src/run/replicate.ts'
import {
  createMemory,
  play,
  type PullEvent,
  reviewAndJudge,
} from '../../../simulation/pullRequests/events.ts'
import { exploreOrders } from '../../../simulation/pullRequests/explore.ts'
import { createWorld, type PullName, PULLS } from '../../../simulation/pullRequests/world.ts'
import type { StandInForge } from './pullRequest.ts'
import { environments } from './standIn.ts'

/** Opens two pull requests, and plays the events, none of which may break a promise. */
async function open(events: readonly PullEvent[], forge: StandInForge = 'github') {
  const world = await createWorld(forge)
  onTestFinished(() => world.close())
  const memory = createMemory()
  for (const name of PULLS) expect(await reviewAndJudge(world, memory, name)).toEqual([])
  for (const event of events) expect(await play(event, world, memory)).toEqual([])
  const read = (name: PullName, kind: string): string => world.listComments(name, kind).at(-1)?.text ?? ''
  const push = (name: PullName, files: Record<string, string>) =>
    world.pulls[name].push(world.commitOn(world.headOf(name), files))
  return { ...world, read, push }
}

const FAILED_RUN: readonly PullEvent[] = ['approve a', 'fail', 'merge a']

it('keeps its promises in every order of up to three events', async () => {
  expect(await exploreOrders('github', 3)).toMatchObject({ faults: [], played: 84 })
}, 120_000)

it.each(['github', 'gitlab', 'bitbucket', 'azure'] as const)(
  'at %s, a review outlasts an update, and a failed run continues',
  async forge => {
    const world = await open(['approve a', 'update a', 'fail', 'merge a', 're-run a', 're-run a'], forge)
    expect(world.listComments('a', 'outcome').map(({ text }) => text.split('\n')[1])).toEqual([
      '**site.yml: failed after 1 change**',
      '**site.yml: applied, with 2 changes**',
    ])
  },
)

it('names the failed step, and marks what that run has left in the next plan', async () => {
  const world = await open([...FAILED_RUN, 'update b'])
  expect(world.read('a', 'outcome')).toMatch(/- Load a on h1: exit code 1[^]*Next:.* run this job again/)
  expect(world.read('b', 'status')).toMatch(
    /Not from this pull request.*\n\n- Load a on h1\n\n.*has not finished/,
  )
})

it("posts the check on a merge queue's commit, which passes only with the approved plan", async () => {
  const world = await open(['approve a', 'approve b'])
  async function enqueue(name: PullName, ahead: string) {
    const commit = world.merge(ahead, world.headOf(name))
    const env = {
      ...environments.github(world.pulls[name].url, commit),
      GITHUB_EVENT_NAME: 'merge_group',
      GITHUB_REF: `refs/heads/gh-readonly-queue/main/pr-7-${ahead}`,
    }
    await world.runJob('ci review site.yml', commit, env)
    expect(world.pulls[name].checks.at(-1)).toMatchObject({
      name: 'runbook review site.yml',
      head_sha: commit,
    })
    return commit
  }
  const approvedPlan = world.read('b', 'plan')
  const first = await enqueue('a', world.state.main)
  await enqueue('b', first)
  expect(PULLS.map(world.isCheckGreen)).toEqual([true, false])
  expect(world.read('b', 'plan')).toBe(approvedPlan)
  expect(world.read('b', 'status')).toContain('comes from the merge queue')
  world.state.main = world.pulls.a.history.mergedAs = first
  expect((await world.apply('a')).code).toBe(0)
})

it('continues no run whose review was withdrawn', async () => {
  const world = await open(FAILED_RUN)
  world.pulls.a.review('ann', 'withdrawn')
  expect([(await world.apply('a')).code, world.state.loads]).toEqual([19, []])
})

it.each([
  ['run', '"sha256"', '"sha257"', 19],
  ['plan', 'loaded-a', 'loaded-z', 19],
])('sends no command of a copy whose %s was changed on the host', async (part, from, to, code) => {
  const world = await open(FAILED_RUN)
  const { kept = {} } = world.state.simulation.hosts['h1']?.custody ?? {}
  const path = Object.keys(kept).findLast(name => name.endsWith(`/${part}.kept`)) ?? ''
  const text = decodeJournalCopy(Buffer.from(kept[path] ?? '')).toString()
  expect(text).toContain(from)
  kept[path] = `${gzipSync(text.replaceAll(from, to)).toString('base64')}\n`
  expect([(await world.apply('a')).code, world.state.loads]).toEqual([code, []])
})

it('withdraws the plan after a push that breaks the playbook, or has a conflict', async () => {
  const world = await open(['approve a', 'merge a'])
  world.push('b', { a: 'other\n' })
  expect((await world.review('b')).code).toBe(10)
  expect(world.read('b', 'status')).toContain('has conflicts with main')
  expect(world.read('b', 'plan')).toContain('is withdrawn')
  world.push('b', { a: 'a1\n', 'site.yml': 'runbook: 9\n' })
  expect([(await world.review('b')).code, world.isCheckGreen('b')]).toEqual([10, false])
  expect(world.read('b', 'status')).toContain('cannot be used')
  expect(world.git('status', '--porcelain', '--untracked-files=no')).toBe('')
})

it('keeps the plan and its reviews while a host does not answer', async () => {
  const world = await open(['approve a'])
  const host = world.state.simulation.hosts['h1'] ?? expect.unreachable()
  host.up = false
  expect([(await world.review('a')).code, world.isCheckGreen('a')]).toEqual([11, false])
  host.up = true
  await world.review('a')
  expect(world.isCheckGreen('a')).toBe(true)
})

it('is red while the hosts are frozen, and if the pull request makes the rules stricter', async () => {
  const world = await open(['approve a', 'approve b'])
  const rules = {
    people: { ann: { github: 'ann' }, bob: { github: 'bob' } },
    approvals: { changes: { count: 2, of: ['ann', 'bob'] } },
  }
  world.push('a', { 'approvals.yml': JSON.stringify(rules) })
  await world.review('a')
  expect(world.read('a', 'status')).toContain('waits for approvals: changes: 1 of 2')
  await world.runJob('lock freeze site.yml --reason audit', world.state.main, {})
  await world.review('b')
  expect(world.read('b', 'status')).toMatch(/the hosts are locked[^]*audit/)
})

it('posts nothing for an earlier push, and an offline plan leaves the approved one alone', async () => {
  const world = await open(['approve a'])
  const [earlier, { url, comments }] = [world.headOf('a'), world.pulls.a]
  const before = JSON.stringify(comments)
  world.push('a', { README: 'text' })
  expect(
    (await world.runJob('ci review site.yml', earlier, environments.github(url, earlier))).log,
  ).toContain('nothing to review')
  const env = environments.github(url, world.headOf('a'))
  await world.runJob('plan site.yml --offline --out plan.json', world.headOf('a'), env)
  expect((await world.runJob('ci comment plan.json', world.headOf('a'), env)).code).toBe(0)
  expect(JSON.stringify(comments)).toBe(before)
})

it('applies no open pull request, and keeps its exit code if the outcome cannot be posted', async () => {
  const world = await open(['approve a'])
  const { pulls, state, headOf } = world
  await world.runJob('ci apply site.yml', headOf('a'), environments.github(pulls.a.url, headOf('a')))
  expect(world.readHost('a')).toBe('a0')
  state.main = pulls.a.history.mergedAs = world.merge(state.main, headOf('a'))
  pulls.a.moods.readOnly = true
  const { code, log } = await world.apply('a')
  expect([code, world.readHost('a'), log]).toEqual([
    0,
    'a1',
    expect.stringContaining('could not post to the pull request'),
  ])
})
