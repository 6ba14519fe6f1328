import { describe, expect, it } from 'vitest'
import type { Step } from '../../../src/plan/step.ts'
import { bad, commandStep, failingOn, go, planOf, type Played } from './scripted.ts'

const step = (name: string, host: string, needs: readonly string[], more: Partial<Step> = {}): Step => ({
  ...commandStep(name, host, needs),
  id: `step.command@${host}:${name}`,
  kind: 'step.command',
  section: 'Own steps',
  opaque: true,
  inDoubt: 'ask',
  mayFail: { group: 'all', hosts: 1 },
  ...more,
})
const hosts = ['a', 'b', 'c']

/** Two steps on each host, all of a host before the next one begins. */
const turns = (more: Partial<Step> = {}): readonly Step[] =>
  hosts.flatMap((host, i) => [
    step('one', host, i === 0 ? [] : [`step.command@${hosts[i - 1] ?? ''}:two`], more),
    step('two', host, [`step.command@${host}:one`], more),
  ])

const states = ({ run }: Played): Record<string, string> =>
  Object.fromEntries([...run.steps].map(([id, { state }]) => [id.replace('step.command@', ''), state]))

describe('hosts that may fail', () => {
  it('take no further steps, and the others go on; a resume does what is missing', async () => {
    const plan = planOf(...turns())
    const first = await go(plan, failingOn('a'))
    expect(states(first)).toEqual({
      'a:one': 'failed',
      'a:two': 'waiting',
      'b:one': 'done',
      'b:two': 'done',
      'c:one': 'done',
      'c:two': 'done',
    })
    expect(first.run.outcome).toBe('failed')
    const well = failingOn()
    const second = await go(plan, well, { past: first.events })
    expect(second.run.outcome).toBe('done')
    expect(
      ['a', 'b', 'c'].map(host => well.hosts[host]?.calls.filter(call => call.startsWith('exec')).length),
    ).toEqual([2, 0, 0])
  })

  it('are no more than may fail: then everything stops', async () => {
    expect(states(await go(planOf(...turns()), failingOn('a', 'b')))).toMatchObject({
      'a:one': 'failed',
      'b:one': 'failed',
      'c:one': 'waiting',
    })
    const none = turns({ mayFail: { group: 'all', hosts: 0 } })
    expect(states(await go(planOf(...none), failingOn('a')))).toMatchObject({ 'b:one': 'waiting' })
  })

  it('hold up what needs them: the only one to do something, and steps of products', async () => {
    const plan = planOf(
      step('only', 'a', []),
      step('next', 'b', ['step.command@a:only']),
      step('other', 'c', []),
      step('asks', 'c', ['step.command@c:other'], {
        requires: [{ fact: 'web.member', host: 'a', is: null }],
      }),
      step('product', 'd', ['step.command@c:other'], { kind: 'web.join' }),
    )
    expect(states(await go(plan, failingOn('a')))).toEqual({
      'a:only': 'failed',
      'b:next': 'waiting',
      'c:other': 'done',
      'c:asks': 'waiting',
      'd:product': 'waiting',
    })
  })

  it('do not hide that nobody knows how a command ended', async () => {
    const lost = failingOn()
    Object.assign(lost.hosts['a'] ?? {}, { exec: () => bad(undefined) })
    const played = await go(planOf(...turns()), lost)
    expect(states(played)).toMatchObject({ 'a:one': 'in-doubt', 'b:two': 'done', 'c:two': 'done' })
    expect(played.run.outcome).toBe('in-doubt')
  })
})
